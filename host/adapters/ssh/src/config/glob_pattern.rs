//! OpenSSH's patterns: `*`, `?`, lists with negation.

/// Whether a text matches a pattern of `*` (any characters) and `?` (exactly one). Case counts.
pub fn glob(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) =
        (pattern.chars().collect(), text.chars().collect());
    // The last star seen and where its match ends: the only place to come back to.
    let (mut p, mut t, mut star) = (0, 0, None);
    while t < text.len() {
        match pattern.get(p) {
            Some('*') => {
                star = Some((p, t));
                p += 1;
            }
            Some(&c) if c == '?' || c == text[t] => {
                p += 1;
                t += 1;
            }
            _ => match star {
                Some((at, end)) => {
                    star = Some((at, end + 1));
                    p = at + 1;
                    t = end + 1;
                }
                None => return false,
            },
        }
    }
    pattern[p..].iter().all(|&c| c == '*')
}

/// Whether a text matches a list: at least one pattern, and none of those negated by `!`. Case
/// doesn't count.
pub(crate) fn list_matches<'a>(patterns: impl IntoIterator<Item = &'a str>, text: &str) -> bool {
    let text = text.to_lowercase();
    any_matches(patterns, |pattern| glob(&pattern.to_lowercase(), &text))
}

/// Returns `true` if `text` matches at least one pattern, and none of those negated by `!`. Case
/// counts.
pub fn list_matches_with_case<'a>(patterns: impl IntoIterator<Item = &'a str>, text: &str) -> bool {
    any_matches(patterns, |pattern| glob(pattern, text))
}

fn any_matches<'a>(
    patterns: impl IntoIterator<Item = &'a str>,
    matches: impl Fn(&str) -> bool,
) -> bool {
    let mut matched = false;
    for pattern in patterns {
        match pattern.strip_prefix('!') {
            Some(negated) if matches(negated) => return false,
            Some(_) => {}
            None => matched |= matches(pattern),
        }
    }
    matched
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn globs_match_as_in_openssh() {
        for (pattern, text, expected) in [
            ("*", "", true),
            ("*", "a.b", true),
            ("", "", true),
            ("", "a", false),
            ("a?c", "abc", true),
            ("a?c", "ac", false),
            ("*.example.com", "n1.example.com", true),
            ("*.example.com", "example.com", false),
            ("a*b*c", "aXbYbZc", true),
            ("a*b*c", "aXbYbZ", false),
            ("10.0.?.*", "10.0.1.255", true),
            ("**", "x", true),
            ("prod*", "prod eu", true),
            ("prod*", "preprod", false),
            ("p?", "pé", true),
            ("?", "", false),
            ("a*b", "abc", false),
            ("X", "x", false),
            ("a", "ab", false),
            // Backtracking must not take exponential time.
            (&"a*".repeat(200), &"a".repeat(199), false),
        ] {
            assert_eq!(glob(pattern, text), expected, "{pattern} {text}");
        }
    }

    #[test]
    fn negated_pattern_only_excludes() {
        assert!(list_matches(["*.dc1", "!n1.dc1"], "n2.dc1"));
        assert!(!list_matches(["*.dc1", "!n1.dc1"], "n1.dc1"));
        assert!(!list_matches(["!n1.dc1", "*.dc1"], "N1.DC1"));
        assert!(!list_matches(["!n1"], "n2"));
        assert!(list_matches(["N1"], "n1"));
        assert!(!list_matches_with_case(["N1"], "n1") && list_matches_with_case(["N1"], "N1"));
        assert!(list_matches_with_case(["!n1", "N*"], "N1"));
        assert!(!list_matches_with_case(["!N1", "N*"], "N1"));
        assert!(list_matches_with_case(["git", "quorate-*"], "quorate-plugin"));
        assert!(!list_matches_with_case(["!git"], "quorate-plugin"));
    }
}
