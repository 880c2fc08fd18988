//! The setting `store`: one URL, or `DC=URL,DC=URL` with a store for each data center.

/// Returns the URLs of a value. One that is not a list of `DC=URL` is a single URL.
pub fn store_urls(value: &str) -> Vec<&str> {
    let urls = value.split(',').map(|entry| {
        let (name, url) = entry.split_once('=')?;
        (!name.trim().is_empty() && !name.contains(':') && url.contains(':')).then_some(url)
    });
    urls.collect::<Option<_>>().unwrap_or_else(|| vec![value])
}

/// Refuses each form in which rclone takes a login or options, which may be secrets.
pub(crate) fn check_store(value: &str) -> Result<(), String> {
    let has_options = |url: &str| {
        let (remote, path) = url.split_once(':').unwrap_or((url, ""));
        remote.is_empty() || remote.contains([',', '=', '@']) || path.contains(['@', '?', ':'])
    };
    match store_urls(value).into_iter().any(has_options) {
        true => Err("takes no login, port or options: put them into rclone.conf on the nodes. \
                     Write several stores as DC=URL,DC=URL"
            .into()),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_url_of_a_list_is_checked() {
        assert_eq!(store_urls("a=s3://x,b=vault:y"), ["s3://x", "vault:y"]);
        assert_eq!(store_urls("s3://x/a=b,c=d"), ["s3://x/a=b,c=d"]);
        assert_eq!(check_store("a=s3://x,b=vault:y"), Ok(()));
        for value in ["a=s3://x,b=s3://k:s@y", "a=s3,key=s:y", "a=:s3,key=s:y", "a=s3://x,"] {
            assert!(check_store(value).is_err(), "{value}");
        }
    }
}
