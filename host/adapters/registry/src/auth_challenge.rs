//! Parses a registry's `WWW-Authenticate` header.
use std::collections::BTreeMap;
use ureq::http::{HeaderMap, header::WWW_AUTHENTICATE};

/// The authentication that a registry demands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AuthChallenge {
    /// A user name and a password.
    Basic,
    /// A token from the service at `realm`.
    Bearer { realm: String, service: Option<String> },
}

impl AuthChallenge {
    /// Chooses the challenge to answer, and prefers a token to a password. Returns `None` if none
    /// is supported.
    pub(crate) fn from_headers(headers: &HeaderMap) -> Option<Self> {
        let values =
            headers.get_all(WWW_AUTHENTICATE).iter().filter_map(|value| value.to_str().ok());
        let mut challenges: Vec<Self> =
            values.flat_map(parse_schemes).filter_map(Self::from_scheme).collect();
        let bearer = challenges.iter().position(|one| *one != Self::Basic).unwrap_or(0);
        (!challenges.is_empty()).then(|| challenges.swap_remove(bearer))
    }

    fn from_scheme(mut scheme: AuthScheme) -> Option<Self> {
        match scheme.name.as_str() {
            "basic" => Some(Self::Basic),
            "bearer" => Some(Self::Bearer {
                realm: scheme.parameters.remove("realm")?,
                service: scheme.parameters.remove("service"),
            }),
            _ => None,
        }
    }
}

/// An authentication scheme and its parameters, with names in lower case.
struct AuthScheme {
    name: String,
    parameters: BTreeMap<String, String>,
}

/// Parses a header such as `Basic realm="x", Bearer realm="https://a/token",service=b`. Commas
/// separate both schemes and parameters.
fn parse_schemes(text: &str) -> Vec<AuthScheme> {
    let mut schemes: Vec<AuthScheme> = Vec::new();
    let mut rest = text.trim_start_matches([',', ' ']);
    while !rest.is_empty() {
        let end = rest.find([' ', ',', '=']).unwrap_or(rest.len());
        let word = rest[..end].to_ascii_lowercase();
        let after = rest[end..].trim_start();
        rest = match after.strip_prefix('=') {
            None => {
                schemes.push(AuthScheme { name: word, parameters: BTreeMap::new() });
                after
            }
            Some(after) => {
                let Some((value, after)) = parse_value(after.trim_start()) else { return schemes };
                if let Some(scheme) = schemes.last_mut() {
                    scheme.parameters.insert(word, value);
                }
                after
            }
        }
        .trim_start_matches([',', ' ']);
    }
    schemes
}

/// Returns a parameter's value and the text after it; `None` if its quote is not closed.
fn parse_value(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find([',', ' ']).unwrap_or(text.len());
        return Some((text[..end].to_owned(), &text[end..]));
    };
    let mut value = String::new();
    let mut chars = quoted.chars();
    loop {
        match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' => value.push(chars.next()?),
            other => value.push(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[&str]) -> Option<AuthChallenge> {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(WWW_AUTHENTICATE, value.parse().unwrap());
        }
        AuthChallenge::from_headers(&headers)
    }

    fn bearer(realm: &str, service: Option<&str>) -> Option<AuthChallenge> {
        Some(AuthChallenge::Bearer { realm: realm.into(), service: service.map(str::to_owned) })
    }

    #[test]
    fn prefers_bearer_and_ignores_unknown_schemes() {
        let full = r#"Bearer realm="https://a/token",service="a, \"b\"",scope="repository:x:pull""#;
        assert_eq!(of(&["Basic realm=\"x\"", full]), bearer("https://a/token", Some("a, \"b\"")));
        assert_eq!(of(&["bearer REALM=https://a/token"]), bearer("https://a/token", None));
        assert_eq!(of(&["Negotiate", "Basic"]), Some(AuthChallenge::Basic));
        let both = r#"Negotiate ab==, Basic realm="x", Bearer realm = "https://a/token""#;
        assert_eq!(of(&[both]), bearer("https://a/token", None));
        for none in ["Negotiate", "Bearer", "Bearer service=\"a\"", "Bearer realm=\"https://a", ""]
        {
            assert_eq!(of(&[none]), None, "{none}");
        }
    }
}
