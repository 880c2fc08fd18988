//! Resolves a `Location` header against the request's address (RFC 3986, section 5.2).
use ureq::http::Uri;

/// Returns the absolute address that `reference` means, without its fragment.
pub(crate) fn resolve(base: &Uri, reference: &str) -> String {
    let reference = reference.split_once('#').map_or(reference, |(before, _)| before);
    let (path, query) = reference.split_at(reference.find('?').unwrap_or(reference.len()));
    let scheme = base.scheme_str().unwrap_or_default();
    // An address with a host stays as it is: it may be signed.
    if path.split('/').next().is_some_and(|first| first.contains(':')) {
        return reference.to_owned();
    }
    if path.starts_with("//") {
        return format!("{scheme}:{reference}");
    }
    let origin = format!("{scheme}://{}", base.authority().map_or("", |host| host.as_str()));
    if path.is_empty() {
        let retained = base.query().filter(|_| query.is_empty());
        let query = retained.map_or_else(|| query.to_owned(), |retained| format!("?{retained}"));
        return format!("{origin}{}{query}", base.path());
    }
    let directory = base.path().rsplit_once('/').map_or("", |(directory, _)| directory);
    let path = if path.starts_with('/') { path.to_owned() } else { format!("{directory}/{path}") };
    format!("{origin}{}{query}", without_dot_segments(&path))
}

/// Removes `.` and `..` from an absolute path.
fn without_dot_segments(path: &str) -> String {
    let mut retained = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(retained.pop()),
            segment => retained.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        retained.push("");
    }
    format!("/{}", retained.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_resolve_against_the_request() {
        let base = "https://r.example:5000/v2/name/blobs/x?old".parse().unwrap();
        for (reference, path) in [
            ("y", "/v2/name/blobs/y"),
            ("./sha256:1f?to=a/../b#part", "/v2/name/blobs/sha256:1f?to=a/../b"),
            ("../y", "/v2/name/y"),
            ("..", "/v2/name/"),
            ("../../../../../y/", "/y/"),
            ("/a/./b//../c", "/a/b/c"),
            ("?new=a:b", "/v2/name/blobs/x?new=a:b"),
            ("", "/v2/name/blobs/x?old"),
        ] {
            assert_eq!(resolve(&base, reference), format!("https://r.example:5000{path}"));
        }
        assert_eq!(resolve(&base, "//cdn.example/y?s=1"), "https://cdn.example/y?s=1");
        assert_eq!(resolve(&base, "http://cdn.example/y#z"), "http://cdn.example/y");
    }
}
