//! The options of one nodetool command.
use super::unexpected;
use crate::tool_reply::ToolReply;

pub(super) struct CommandOptions<'a> {
    given: Vec<(&'static str, &'a str)>,
    /// The words that are no options.
    pub(super) words: Vec<&'a str>,
}

impl<'a> CommandOptions<'a> {
    /// Each of `known` has an option's names, such as `-t|--tag=`; the `=` asks for a value.
    pub(super) fn read(rest: &[&'a str], known: &[&'static str]) -> Result<Self, ToolReply> {
        let mut options = Self { given: Vec::new(), words: Vec::new() };
        let mut rest = rest.iter().copied();
        while let Some(word) = rest.next() {
            match known.iter().find(|option| is_called(option, word)) {
                Some(option) if option.ends_with('=') => {
                    options.given.push((option, rest.next().ok_or_else(|| unexpected(&[word]))?));
                }
                Some(option) => options.given.push((option, "")),
                None if word.starts_with('-') => return Err(unexpected(&[word])),
                None => options.words.push(word),
            }
        }
        Ok(options)
    }

    pub(super) fn value(&self, name: &str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// Returns every value of an option that may be repeated.
    pub(super) fn values(&self, name: &str) -> impl Iterator<Item = &'a str> {
        self.given
            .iter()
            .filter(move |(option, _)| is_called(option, name))
            .map(|(_, value)| *value)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.value(name).is_some()
    }
}

fn is_called(option: &str, name: &str) -> bool {
    option.trim_end_matches('=').split('|').any(|known| known == name)
}
