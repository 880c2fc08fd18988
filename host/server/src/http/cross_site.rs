//! Refuses the requests that a browser makes for a page of another site.
use crate::problem::Problem;
use hyper::{HeaderMap, StatusCode, header};

/// Checks the headers that browsers set and that no page can change. A request with neither comes
/// from no browser.
pub(crate) fn check(headers: &HeaderMap) -> Result<(), Problem> {
    let is_own = match (headers.get("sec-fetch-site"), headers.get(header::ORIGIN)) {
        // `none` is an address that the user has typed.
        (Some(site), _) => site == "same-origin" || site == "none",
        (None, Some(origin)) => {
            let host = origin.to_str().ok().and_then(|origin| origin.split_once("://"));
            host.zip(headers.get(header::HOST)).is_some_and(|((_, host), own)| own == host)
        }
        (None, None) => true,
    };
    if is_own {
        return Ok(());
    }
    let (text, hint) = ("a page of another site made this request", "use the server's own pages");
    Err(Problem::new(StatusCode::FORBIDDEN, "cross-site", text, hint))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_accepted(pairs: &[(&'static str, &str)]) -> bool {
        let mut headers = HeaderMap::new();
        for (name, value) in [("host", "ops.example:8742")].iter().chain(pairs) {
            headers.insert(*name, value.parse().unwrap());
        }
        check(&headers).is_ok()
    }

    #[test]
    fn accepts_only_own_pages_and_other_programs() {
        assert!(is_accepted(&[]));
        assert!(is_accepted(&[("origin", "https://ops.example:8742")]));
        // A proxy may change the host.
        assert!(is_accepted(&[("sec-fetch-site", "same-origin"), ("origin", "https://proxy")]));
        for site in ["cross-site", "same-site"] {
            assert!(!is_accepted(&[("sec-fetch-site", site)]), "{site}");
        }
        for origin in ["null", "https://ops.example", "https://ops.example:8742.other.example"] {
            assert!(!is_accepted(&[("origin", origin)]), "{origin}");
        }
    }
}
