//! Turns the URL of a store into a path of rclone.
use quorate_sdk::Failure;

/// For each scheme, the backend that is used if rclone.conf has no remote named like the scheme.
const SCHEMES: [(&str, &str); 3] = [
    ("s3", ":s3,provider=AWS,env_auth=true"),
    ("gs", ":gcs,bucket_policy_only=true,env_auth=true"),
    ("azure", ":azureblob,env_auth=true"),
];
const MAX_BYTES: usize = 500;
const FORMS: &str =
    "s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azure://CONTAINER/PREFIX, file:///DIR or REMOTE:PATH";

/// The location of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoreUrl {
    /// `REMOTE:PATH`, or an absolute path.
    pub(crate) path: String,
    /// Replaces `REMOTE` on a node that has no such remote; empty if nothing does.
    pub(crate) default_backend: &'static str,
    /// The data centers that back up to this store; empty for all.
    pub(crate) data_centers: Vec<String>,
}

impl StoreUrl {
    /// Parses `URL` or `DC=URL,DC=URL`. Returns at least one store, ordered by path.
    pub(crate) fn parse_all(value: &str) -> Result<Vec<Self>, Failure> {
        if value.split_once('=').is_none_or(|(name, _)| name.contains([':', ','])) {
            return Ok(vec![Self::parse(value)?]);
        }
        let invalid = |why: &str| Failure::usage(format!("--store {why}")).for_argument("store");
        let is_name =
            |name: &str| !name.is_empty() && !name.contains(|c: char| c == ':' || c.is_control());
        let mut stores = Vec::<Self>::new();
        for entry in value.split(',') {
            let pair = entry.split_once('=').filter(|(name, _)| is_name(name.trim()));
            let (name, url) = pair.ok_or_else(|| invalid("must be one URL, or DC=URL,DC=URL"))?;
            let (name, url) = (name.trim(), Self::parse(url)?);
            if stores.iter().any(|store| store.serves(name)) {
                return Err(invalid("names a data center twice"));
            }
            match stores.iter_mut().find(|store| store.path == url.path) {
                Some(store) => store.data_centers.push(name.into()),
                None => stores.push(Self { data_centers: vec![name.into()], ..url }),
            }
        }
        stores.sort_by(|left, right| left.path.cmp(&right.path));
        Ok(stores)
    }

    pub(crate) fn serves(&self, data_center: &str) -> bool {
        self.data_centers.is_empty() || self.data_centers.iter().any(|name| name == data_center)
    }

    /// Parses a URL. No error quotes it, since a refused URL may hold a password.
    fn parse(url: &str) -> Result<Self, Failure> {
        let invalid = |why: &str| Failure::usage(format!("--store {why}")).for_argument("store");
        let unknown = || invalid(&format!("must be {FORMS}"));
        if url.len() > MAX_BYTES || url.contains(char::is_control) || url.trim() != url {
            return Err(invalid("must be one line of at most 500 bytes, without outer spaces"));
        }
        let (name, rest) = url.split_once(':').ok_or_else(unknown)?;
        if name.is_empty() || name.contains([',', '=']) || rest.contains(['@', '?', ':']) {
            return Err(invalid(
                "takes no login, port or options, because the journal stores it: put them into \
                 rclone.conf on the nodes",
            ));
        }
        let trimmed = rest.trim_end_matches('/');
        if trimmed.split('/').any(|part| part == "..") {
            return Err(invalid("cannot contain `..`"));
        }
        let is_name = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        let (path, default_backend) = match trimmed.strip_prefix("//") {
            Some(directory) if name == "file" && directory.starts_with('/') => {
                (directory.into(), "")
            }
            _ if name == "file" => return Err(invalid("needs an absolute path: file:///DIR")),
            Some(bucket) if !bucket.starts_with('/') => {
                let scheme = SCHEMES.iter().find(|it| it.0 == name).ok_or_else(unknown)?;
                (format!("{name}:{bucket}"), scheme.1)
            }
            None if !trimmed.is_empty() && !name.starts_with('-') && name.chars().all(is_name) => {
                (format!("{name}:{trimmed}"), "")
            }
            _ => return Err(unknown()),
        };
        Ok(Self { path, default_backend, data_centers: Vec::new() })
    }
}

/// Returns a name as one component of a path. Different names give different results.
pub(crate) fn path_component(name: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!(".{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_become_paths_of_rclone() {
        for (url, path, backend) in [
            ("s3://b/p/", "s3:b/p", ":s3,"),
            ("gs://b", "gs:b", ":gcs,"),
            ("azure://c/p", "azure:c/p", ":azureblob,"),
            ("file:///mnt/my backups/", "/mnt/my backups", ""),
            ("vault:/srv/b", "vault:/srv/b", ""),
        ] {
            let parsed = StoreUrl::parse(url).unwrap();
            assert_eq!(parsed.path, path);
            assert!(parsed.default_backend.starts_with(backend));
            assert_eq!(parsed.default_backend.is_empty(), backend.is_empty());
        }
    }

    #[test]
    fn data_centers_can_share_a_store() {
        let parse = |value| {
            let stores = StoreUrl::parse_all(value).unwrap().into_iter();
            Vec::from_iter(stores.map(|url| format!("{} {}", url.path, url.data_centers.join("+"))))
        };
        assert_eq!(parse("a=s3://y, b=s3://x,c=s3://y/"), ["s3:x b", "s3:y a+c"]);
        assert_eq!(parse("s3://x/a=b,c=d"), ["s3:x/a=b,c=d "]);
    }

    #[test]
    fn refusals_do_not_quote_the_url() {
        for url in [
            "s3://key:hunter2@bucket",
            "s3://bucket?secret=hunter2",
            ":s3,secret_access_key=hunter2:bucket",
            "s3,secret_access_key=hunter2:bucket",
            "https://hunter2/bucket",
            "file://hunter2",
            "file:///",
            "/mnt/hunter2",
            "s3://",
            "s3:///hunter2",
            "vault:",
            "a=s3://b,b=s3://key:hunter2@bucket",
            "a=s3,secret=hunter2:bucket",
            "a=s3://b,a=s3://hunter2",
            "a=s3://b,s3://hunter2",
            "=s3://hunter2",
            "--config:hunter2",
            "s3://b/../hunter2",
            "s3://hunter2\n",
        ] {
            let failure = StoreUrl::parse_all(url).unwrap_err();
            assert!(failure.code == "usage" && !failure.message.contains("hunter2"), "{url}");
        }
    }

    #[test]
    fn similar_names_have_different_components() {
        let names = ["a b", "a_b", "a.20b", "..", "商店"].map(path_component);
        assert_eq!(names, ["a.20b", "a_b", "a.2E20b", ".2E.2E", ".E5.95.86.E5.BA.97"]);
    }
}
