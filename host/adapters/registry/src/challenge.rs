//! How a registry asks who is there: the header `WWW-Authenticate`.
use std::collections::BTreeMap;
use ureq::http::{HeaderMap, header::WWW_AUTHENTICATE};

/// What a registry wants to have before it answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Challenge {
    /// Name and password.
    Basic,
    /// A token, which is made at another address.
    Bearer { realm: String, service: Option<String> },
}

impl Challenge {
    /// The one that is answered: a token rather than a password. None where none is understood.
    pub(crate) fn of(headers: &HeaderMap) -> Option<Self> {
        let said = headers.get_all(WWW_AUTHENTICATE).iter().filter_map(|value| value.to_str().ok());
        let mut challenges: Vec<Self> = said.flat_map(schemes).filter_map(Self::read).collect();
        let bearer = challenges.iter().position(|one| *one != Self::Basic).unwrap_or(0);
        (!challenges.is_empty()).then(|| challenges.swap_remove(bearer))
    }

    fn read(mut scheme: Scheme) -> Option<Self> {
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

/// A way to say who one is, with names in lower case.
struct Scheme {
    name: String,
    parameters: BTreeMap<String, String>,
}

/// `Basic realm="x", Bearer realm="https://a/token",service=b`: one header may hold several, with
/// the same comma between them as between their parameters.
fn schemes(text: &str) -> Vec<Scheme> {
    let mut schemes: Vec<Scheme> = Vec::new();
    let mut rest = text.trim_start_matches([',', ' ']);
    while !rest.is_empty() {
        let end = rest.find([' ', ',', '=']).unwrap_or(rest.len());
        let word = rest[..end].to_ascii_lowercase();
        let behind = rest[end..].trim_start();
        rest = match behind.strip_prefix('=') {
            None => {
                schemes.push(Scheme { name: word, parameters: BTreeMap::new() });
                behind
            }
            Some(behind) => {
                let Some((value, behind)) = value(behind.trim_start()) else { return schemes };
                if let Some(scheme) = schemes.last_mut() {
                    scheme.parameters.insert(word, value);
                }
                behind
            }
        }
        .trim_start_matches([',', ' ']);
    }
    schemes
}

/// A parameter's value, and what stands behind it. None where its quote has no end.
fn value(text: &str) -> Option<(String, &str)> {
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

    fn of(values: &[&str]) -> Option<Challenge> {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(WWW_AUTHENTICATE, value.parse().unwrap());
        }
        Challenge::of(&headers)
    }

    fn bearer(realm: &str, service: Option<&str>) -> Option<Challenge> {
        Some(Challenge::Bearer { realm: realm.into(), service: service.map(str::to_owned) })
    }

    #[test]
    fn a_token_is_preferred_and_what_isnt_understood_is_passed_over() {
        let full = r#"Bearer realm="https://a/token",service="a, \"b\"",scope="repository:x:pull""#;
        assert_eq!(of(&["Basic realm=\"x\"", full]), bearer("https://a/token", Some("a, \"b\"")));
        assert_eq!(of(&["bearer REALM=https://a/token"]), bearer("https://a/token", None));
        assert_eq!(of(&["Negotiate", "Basic"]), Some(Challenge::Basic));
        let both = r#"Negotiate ab==, Basic realm="x", Bearer realm = "https://a/token""#;
        assert_eq!(of(&[both]), bearer("https://a/token", None));
        for none in ["Negotiate", "Bearer", "Bearer service=\"a\"", "Bearer realm=\"https://a", ""]
        {
            assert_eq!(of(&[none]), None, "{none}");
        }
    }
}
