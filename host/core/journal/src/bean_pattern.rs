//! Names and patterns of MBeans, with the syntax and the matching of Java's `ObjectName`.
//!
//! A grant holds only if Cassandra reads a name as this module does. So the odd forms that Java
//! also takes are refused: an empty domain, and text after a closing quote.
use std::collections::BTreeMap;

/// A text that is no bean's name and no pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum BeanNameError {
    #[error("expected DOMAIN:KEY=VALUE,KEY=VALUE")]
    Shape,
    #[error("it has a key or `*` twice")]
    Repeated,
    #[error("a value has a misplaced quote or backslash, or needs quotes")]
    Quoting,
    #[error("it has a control character")]
    Control,
}

/// A set of beans. Without wildcards, it is the name of one.
#[derive(Debug)]
pub(crate) struct BeanPattern<'a> {
    domain: Glob<'a>,
    properties: BTreeMap<&'a str, Glob<'a>>,
    takes_other_keys: bool,
}

impl<'a> BeanPattern<'a> {
    pub(crate) fn parse(text: &'a str) -> Result<Self, BeanNameError> {
        if text.contains(char::is_control) {
            return Err(BeanNameError::Control);
        }
        let parts = text.split_once(':').filter(|(domain, _)| !domain.is_empty());
        let (domain, mut rest) = parts.ok_or(BeanNameError::Shape)?;
        let (domain, properties) = (Glob::unquoted(domain), BTreeMap::new());
        let mut pattern = Self { domain, properties, takes_other_keys: false };
        loop {
            rest = pattern.take_property(rest)?;
            if rest.is_empty() {
                return Ok(pattern);
            }
            rest = rest.strip_prefix(',').ok_or(BeanNameError::Shape)?;
        }
    }

    /// Adds the `KEY=VALUE` or `*` at the start of `text`, and returns the rest.
    fn take_property(&mut self, text: &'a str) -> Result<&'a str, BeanNameError> {
        let (is_repeated, rest) = if let Some(rest) = text.strip_prefix('*') {
            (std::mem::replace(&mut self.takes_other_keys, true), rest)
        } else {
            let (key, rest) = text.split_once('=').ok_or(BeanNameError::Shape)?;
            if key.is_empty() || key.contains(['*', '?', ',', ':']) {
                return Err(BeanNameError::Shape);
            }
            let value = Glob::leading_value(rest).ok_or(BeanNameError::Quoting)?;
            (self.properties.insert(key, value).is_some(), &rest[value.text.len()..])
        };
        if is_repeated { Err(BeanNameError::Repeated) } else { Ok(rest) }
    }

    pub(crate) fn has_wildcards(&self) -> bool {
        self.takes_other_keys
            || self.domain.is_wild
            || self.properties.values().any(|value| value.is_wild)
    }

    /// Returns `false` if a `?` stands between two `*`. A grant must not have that, because its
    /// matching does not count as the plugin's CPU time.
    pub(crate) fn matches_in_linear_time(&self) -> bool {
        self.properties.values().chain([&self.domain]).all(|glob| {
            let inner = glob.text.split_once('*').and_then(|(_, rest)| rest.rsplit_once('*'));
            inner.is_none_or(|(inner, _)| !inner.contains('?'))
        })
    }

    /// Returns a key's value as it is written.
    pub(crate) fn property(&self, key: &str) -> Option<&'a str> {
        self.properties.get(key).map(|value| value.text)
    }

    /// Returns `true` only if all beans of `other` are in this set. For a name, this is exact.
    pub(crate) fn covers(&self, other: &BeanPattern<'_>) -> bool {
        self.domain.covers(other.domain)
            && (self.takes_other_keys || !other.takes_other_keys)
            && self.takes_keys_of(other)
            && self.properties.iter().all(|(key, own)| {
                other.properties.get(*key).is_some_and(|value| own.covers(*value))
            })
    }

    /// Returns `false` only if no bean can be in both sets.
    pub(crate) fn may_overlap(&self, other: &BeanPattern<'_>) -> bool {
        self.domain.may_overlap(other.domain)
            && self.takes_keys_of(other)
            && other.takes_keys_of(self)
            && self.properties.iter().all(|(key, own)| {
                other.properties.get(*key).is_none_or(|value| own.may_overlap(*value))
            })
    }

    fn takes_keys_of(&self, other: &BeanPattern<'_>) -> bool {
        self.takes_other_keys
            || other.properties.keys().all(|key| self.properties.contains_key(*key))
    }
}

const WILDCARDS: [char; 2] = ['*', '?'];

/// A domain or a value. Quotes are a part of a value: `"a"` is not `a`.
#[derive(Clone, Copy, Debug)]
struct Glob<'a> {
    text: &'a str,
    /// It has an unescaped wildcard. Java then takes the escaped ones for wildcards too.
    is_wild: bool,
}

impl<'a> Glob<'a> {
    fn unquoted(text: &'a str) -> Self {
        Self { text, is_wild: text.contains(WILDCARDS) }
    }

    /// Reads the value at the start of `text`. Returns `None` if it is malformed.
    fn leading_value(text: &'a str) -> Option<Self> {
        if !text.starts_with('"') {
            let value = text.split(',').next()?;
            return (!value.contains(['=', ':', '"'])).then(|| Self::unquoted(value));
        }
        let (mut signs, mut is_wild) = (text.char_indices().skip(1), false);
        loop {
            match signs.next()? {
                (end, '"') => return Some(Self { text: &text[..=end], is_wild }),
                (_, '\\') => {
                    signs.next().filter(|(_, escaped)| "\\\"?*n".contains(*escaped))?;
                }
                (_, sign) => is_wild |= WILDCARDS.contains(&sign),
            }
        }
    }

    fn covers(self, other: Glob<'_>) -> bool {
        if !self.is_wild {
            return self.text == other.text;
        }
        let (mut parts, mut rest) = (self.text.split('*'), other.text.chars());
        if !other.consume(parts.next().unwrap_or_default().chars(), rest.by_ref()) {
            return false;
        }
        let Some(last) = parts.next_back() else { return rest.as_str().is_empty() };
        other.consume(last.chars().rev(), rest.by_ref().rev())
            && parts.try_fold(rest.as_str(), |text, part| other.skip_past(part, text)).is_some()
    }

    /// Takes one of this glob's characters for each wanted one. Returns `true` if all match.
    fn consume(
        self,
        mut wanted: impl Iterator<Item = char>,
        mut own: impl Iterator<Item = char>,
    ) -> bool {
        wanted.all(|wanted| match (wanted, own.next()) {
            ('?', Some(sign)) => !(self.is_wild && sign == '*'),
            (_, found) => found == Some(wanted),
        })
    }

    /// Returns what follows the first match of `part` in `text`, which is a piece of this glob.
    fn skip_past<'t>(self, part: &str, text: &'t str) -> Option<&'t str> {
        if !part.contains('?') {
            return text.split_once(part).map(|(_, rest)| rest);
        }
        text.char_indices().find_map(|(start, _)| {
            let mut rest = text[start..].chars();
            let is_match = self.consume(part.chars(), rest.by_ref());
            is_match.then_some(rest.as_str())
        })
    }

    fn may_overlap(self, other: Glob<'_>) -> bool {
        if !(self.is_wild && other.is_wild) {
            return self.covers(other) || other.covers(self);
        }
        let (own, other) = (self.text.chars(), other.text.chars());
        agree_until_star(own.clone().zip(other.clone()))
            && agree_until_star(own.rev().zip(other.rev()))
    }
}

fn agree_until_star(pairs: impl Iterator<Item = (char, char)>) -> bool {
    let mut fixed = pairs.take_while(|&(left, right)| left != '*' && right != '*');
    fixed.all(|(left, right)| left == right || left == '?' || right == '?')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_like_object_name() {
        for (grant, asked, covers, overlaps) in [
            ("d:a=1,b=2", "d:b=2,a=1", true, true),
            ("d:a=1", "d:a=1,b=2", false, false),
            ("d:a=*", "d:a=1,b=2", false, false),
            ("d:*,a=1", "d:b=2,a=1", true, true),
            ("d:a=1,*", "d:b=2", false, false),
            ("d:a=1,*", r#"d:b="x,a=1""#, false, false),
            ("d:a=1", r#"d:a="1""#, false, false),
            ("d:a=1,*", "d:b=2, a=1", false, false),
            (r#"d:a="\*""#, r#"d:a="\\""#, false, false),
            (r#"d:a="x*""#, r#"d:a="x:\",y""#, true, true),
            ("d:*", "d.e:a=1", false, false),
            ("d*:a=?*ab", "d.e:a=éaab", true, true),
            ("d:a=ab*ba", "d:a=aba", false, false),
            ("d:a=*ab**c*c", "d:a=aabcc", true, true),
            ("d:a=*ab*c*c", "d:a=cabc", false, false),
            ("d:a=*a?c*", "d:a=aaéc", true, true),
            ("d:a=?", "d:a=ab", false, false),
            ("d:a=1", "d:a=1,*", false, true),
            ("d:a=?", "d:a=*", false, true),
            ("d:a=x*", "d:a=x?y*", true, true),
            ("d:a=x*", "d:a=y*", false, false),
            ("d:a=*x", "d:a=*y", false, false),
            ("d:a=1,*", "*:b=2,*", false, true),
        ] {
            let [own, other] = [grant, asked].map(|text| BeanPattern::parse(text).unwrap());
            let found = (own.covers(&other), own.may_overlap(&other));
            assert_eq!(found, (covers, overlaps), "{grant} and {asked}");
        }
    }

    #[test]
    fn only_a_question_mark_between_stars_is_slow() {
        for (text, is_linear) in [("*:a=?*x*?,*", true), ("d:a=*x?*", false), ("*?*:a=1", false)] {
            let pattern = BeanPattern::parse(text).unwrap();
            assert_eq!(pattern.matches_in_linear_time(), is_linear, "{text}");
        }
    }

    #[test]
    fn rejects_malformed_and_odd_names() {
        let texts = r#"|d|d:|:a=1|d:a|d:=1|d:a=1,|d:a=1,a=2|d:*,*|d:a*=1|d:a=b=c|d:a="1|d:a="\x""#;
        for text in texts.split('|').chain([r#"d:a="1";b=2"#, "d:a=1\n"]) {
            assert!(BeanPattern::parse(text).is_err(), "{text}");
        }
    }
}
