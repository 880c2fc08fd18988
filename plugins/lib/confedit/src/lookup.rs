//! The values that Cassandra gets from a file: the last of two equal keys counts, aliases are
//! followed, and `<<` merges maps.
use crate::{
    Refusal,
    lines::is_control,
    tree::{DEEPEST, Entry, MERGE, Value},
};

/// A view of a whole document.
#[derive(Clone, Copy)]
pub(crate) struct Lookup<'a>(pub(crate) &'a Value);

impl<'a> Lookup<'a> {
    /// Follows an alias, and drops anchors and tags.
    pub(crate) fn resolve(self, value: &'a Value) -> &'a Value {
        match value {
            Value::Alias(anchor) => anchored(self.0, *anchor).unwrap_or(value),
            _ => value.unmarked(),
        }
    }

    /// Returns the entry that counts at a path of keys.
    pub(crate) fn find(self, path: &[&str]) -> Option<&'a Entry> {
        // Since 4.1, a top-level key `name.child` sets a nested value.
        let flat = path.join(".");
        let (top, rest) = path.split_first()?;
        let mut entries = self.entries(self.0).into_iter();
        let entry = entries.find(|entry| entry.key == *top || entry.key == flat)?;
        if entry.key == flat {
            return Some(entry);
        }
        rest.iter().try_fold(entry, |parent, key| {
            self.entries(&parent.value).into_iter().find(|entry| entry.key == *key)
        })
    }

    /// Finds the document's entry to edit at a path of keys. Refuses if the key has more than one
    /// place in the file.
    pub(crate) fn find_editable(self, path: &[&str]) -> Result<Option<&'a Entry>, Refusal> {
        self.find_editable_in(self.0, path)
    }

    fn find_editable_in(self, map: &'a Value, path: &[&str]) -> Result<Option<&'a Entry>, Refusal> {
        let Some((key, rest)) = path.split_first() else { return Ok(None) };
        let mut merges = map.entries().iter().filter(|entry| entry.key == MERGE);
        let has_key =
            |merge: &&'a Entry| self.merged(&merge.value).iter().any(|entry| entry.key == *key);
        if let Some(merge) = merges.find(has_key) {
            return Err(Refusal::at(merge.line, format!("{key} may come from a merged map")));
        }
        let mut found = map.entries().iter().filter(|entry| entry.key == *key);
        let Some(entry) = found.next() else { return Ok(None) };
        if let Some(second) = found.next() {
            return Err(Refusal::twice(key, entry.line, second.line));
        }
        if matches!(entry.value, Value::Alias(_)) {
            return Err(Refusal::at(entry.line, format!("{key} is an alias")));
        }
        if rest.is_empty() { Ok(Some(entry)) } else { self.find_editable_in(&entry.value, rest) }
    }

    /// Returns a map's own and merged entries. Of two with the same key, the first one counts.
    pub(crate) fn entries(self, map: &'a Value) -> Vec<&'a Entry> {
        let map = match self.resolve(map) {
            Value::List(items) => items.first(),
            map => Some(map),
        };
        self.collect(map)
    }

    /// Returns the entries that the value of a `<<` brings in.
    pub(crate) fn merged(self, source: &'a Value) -> Vec<&'a Entry> {
        self.collect(Some(source))
    }

    /// Writes an entry's value in YAML's flow style, with sorted keys.
    pub(crate) fn one_line(self, entry: &'a Entry) -> Result<String, Refusal> {
        let endless = || Refusal::at(entry.line, "the values are nested too deeply");
        self.flow(&entry.value, DEEPEST).ok_or_else(endless)
    }

    fn flow(self, value: &'a Value, levels: usize) -> Option<String> {
        let inner = |value: &'a Value| self.flow(value, levels.checked_sub(1)?);
        Some(match self.resolve(value) {
            Value::Null => "null".into(),
            Value::Scalar(text) => double_quoted(text),
            Value::List(items) => {
                format!("[{}]", items.iter().map(inner).collect::<Option<Vec<_>>>()?.join(", "))
            }
            map @ Value::Map(_) => {
                let (mut entries, mut pairs) = (self.entries(map), Vec::new());
                entries.sort_by(|left, right| left.key.cmp(&right.key));
                entries.dedup_by(|left, right| left.key == right.key);
                for entry in entries {
                    pairs.push(format!("{}: {}", double_quoted(&entry.key), inner(&entry.value)?));
                }
                format!("{{{}}}", pairs.join(", "))
            }
            Value::Marked(..) | Value::Alias(_) => return None,
        })
    }

    fn collect(self, start: Option<&'a Value>) -> Vec<&'a Entry> {
        let (mut found, mut pending) = (Vec::new(), Vec::from_iter(start));
        // A map may merge itself.
        let mut visited: Vec<&Value> = Vec::new();
        while let Some(value) = pending.pop().map(|value| self.resolve(value)) {
            if visited.iter().any(|other| core::ptr::eq(*other, value)) {
                continue;
            }
            visited.push(value);
            if let Value::List(sources) = value {
                pending.extend(sources.iter().rev());
                continue;
            }
            for entry in value.entries().iter().rev() {
                if entry.key == MERGE { pending.push(&entry.value) } else { found.push(entry) }
            }
        }
        found
    }
}

fn double_quoted(text: &str) -> String {
    let escape = |c| match c {
        '"' | '\\' => format!("\\{c}"),
        _ if is_control(c) => format!("\\u{:04x}", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", String::from_iter(text.chars().map(escape)))
}

fn anchored(value: &Value, anchor: usize) -> Option<&Value> {
    match value {
        Value::Marked(its, value) if *its == anchor => Some(value),
        Value::Marked(_, value) => anchored(value, anchor),
        Value::List(items) => items.iter().find_map(|item| anchored(item, anchor)),
        Value::Map(entries) => entries.iter().find_map(|entry| anchored(&entry.value, anchor)),
        Value::Null | Value::Scalar(_) | Value::Alias(_) => None,
    }
}
