//! Patterns of names, as OpenSSH's files have them.

/// Whether a text fits a pattern: `*` stands for any characters, `?` for one.
pub(crate) fn fits(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) =
        (pattern.chars().collect(), text.chars().collect());
    let (mut at, mut place) = (0, 0);
    // The last `*`, and how far the text was when it was met.
    let mut star: Option<(usize, usize)> = None;
    while place < text.len() {
        match (pattern.get(at), star) {
            (Some('*'), _) => {
                star = Some((at, place));
                at += 1;
            }
            (Some(c), _) if *c == '?' || *c == text[place] => {
                at += 1;
                place += 1;
            }
            // The `*` takes one more.
            (_, Some((star_at, from))) => {
                star = Some((star_at, from + 1));
                at = star_at + 1;
                place = from + 1;
            }
            (_, None) => return false,
        }
    }
    pattern[at..].iter().all(|c| *c == '*')
}

/// Whether a text fits a list with commas between its patterns. One behind a `!` excludes what fits
/// it.
pub(crate) fn fits_list(patterns: &str, text: &str) -> bool {
    let mut is_in = false;
    for pattern in patterns.split(',').map(str::trim) {
        match pattern.strip_prefix('!') {
            Some(excluded) if fits(excluded, text) => return false,
            Some(_) => {}
            None => is_in |= fits(pattern, text),
        }
    }
    is_in
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_stand_for_any_text() {
        for (pattern, text) in
            [("prod*", "prod eu"), ("*", ""), ("a*b*c", "aXbYbZc"), ("p?", "pé"), ("x", "x")]
        {
            assert!(fits(pattern, text), "{pattern} {text}");
        }
        for (pattern, text) in
            [("prod*", "preprod"), ("", "a"), ("a*b", "abc"), ("?", ""), ("X", "x"), ("a", "ab")]
        {
            assert!(!fits(pattern, text), "{pattern} {text}");
        }
        // No pattern takes long.
        assert!(!fits(&"a*".repeat(200), &"a".repeat(199)));
    }

    #[test]
    fn a_list_takes_what_one_fits_and_none_excludes() {
        assert!(fits_list("git,quorate-*", "quorate-plugin"));
        assert!(!fits_list("git", "quorate-plugin"));
        assert!(!fits_list("*,!quorate-plugin", "quorate-plugin"));
        assert!(!fits_list("!git", "quorate-plugin"));
    }
}
