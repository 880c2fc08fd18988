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
        let (mut pattern, mut text) = (self.text.chars(), other.text.chars());
        // The rest of both after the last `*`. After a mismatch, that takes one more character.
        let mut retry = None;
        loop {
            let wanted = pattern.next();
            if wanted == Some('*') {
                retry = Some((pattern.clone(), text.clone()));
                continue;
            }
            let is_match = match (wanted, text.next()) {
                (_, None) => return wanted.is_none(),
                (Some('?'), Some(sign)) => !(other.is_wild && sign == '*'),
                (_, found) => wanted == found,
            };
            if !is_match {
                let Some((after_star, rest)) = &mut retry else { return false };
                rest.next();
                (pattern, text) = (after_star.clone(), rest.clone());
            }
        }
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
    fn rejects_malformed_and_odd_names() {
        let texts = r#"|d|d:|:a=1|d:a|d:=1|d:a=1,|d:a=1,a=2|d:*,*|d:a*=1|d:a=b=c|d:a="1|d:a="\x""#;
        for text in texts.split('|').chain([r#"d:a="1";b=2"#, "d:a=1\n"]) {
            assert!(BeanPattern::parse(text).is_err(), "{text}");
        }
    }
}
