//! `cassandra.yaml`: its values, and edits whose meaning is checked.
use crate::{
    Refusal,
    dialect::Normalized,
    lines::{Lines, is_control},
    lookup::Lookup,
    placing::{self, Written},
    tree::{Entry, Value},
};
use std::collections::BTreeSet;

const SEEDS: [&str; 3] = ["seed_provider", "parameters", "seeds"];
const BYTE_ORDER_MARK: &str = "\u{feff}";

/// A YAML file of settings. A key is `name` at the top level, or `name.child` one level below.
///
/// An edited text is parsed again, and is taken only if the key has the new value and everything
/// else means what it did. A refused edit changes nothing. The type has no `Debug`, since the
/// text holds passwords.
#[derive(Clone)]
pub struct Yaml {
    text: String,
    root: Value,
}

impl Yaml {
    /// Reads a file as Cassandra does: the last of two equal keys counts, and aliases and merged
    /// maps are followed. Only an edit of such a key is refused.
    ///
    /// # Errors
    /// The text isn't one YAML document with a map at its top.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let root = Value::parse(split_mark(text).1)?;
        match root.unmarked() {
            Value::Map(_) | Value::Null => Ok(Self { text: text.into(), root }),
            _ => Err(Refusal::at(0, "the file isn't a plain map of settings")),
        }
    }

    /// The file with all edits so far.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The top-level keys, merged ones too, each once and in the file's order.
    pub fn keys(&self) -> Vec<&str> {
        let mut entries = self.lookup().entries(&self.root);
        entries.sort_by_key(|entry| (entry.line, entry.column));
        let mut seen = BTreeSet::new();
        entries
            .into_iter()
            .map(|entry| entry.key.as_str())
            .filter(|key| seen.insert(*key))
            .collect()
    }

    /// Whether the file sets the key, even without a value.
    pub fn has(&self, key: &str) -> bool {
        path(key).is_ok_and(|path| self.lookup().find(&path).is_some())
    }

    /// The line, counted from 1, in which a top-level key gets the value that counts.
    pub fn line(&self, key: &str) -> Option<usize> {
        self.lookup().find(&[key]).map(|entry| entry.line + 1)
    }

    /// A single value, without its quotes; `None` where the key is absent or has no value.
    ///
    /// # Errors
    /// The value is a list or a map.
    pub fn scalar(&self, key: &str) -> Result<Option<&str>, Refusal> {
        self.valued(&path(key)?).map(|entry| self.single(entry, &entry.value)).transpose()
    }

    /// A list of single values; `None` where the key is absent or has no value.
    ///
    /// # Errors
    /// The value is anything else.
    pub fn list(&self, key: &str) -> Result<Option<Vec<&str>>, Refusal> {
        let Some(entry) = self.valued(&path(key)?) else { return Ok(None) };
        let Value::List(items) = self.lookup().resolve(&entry.value) else {
            return Err(Refusal::at(entry.line, format!("{key} isn't a list")));
        };
        items.iter().map(|item| self.single(entry, item).map(Some)).collect()
    }

    /// Returns any value as one line of YAML that [`Self::set`] takes, with its aliases expanded;
    /// `None` where the key is absent or has no value.
    ///
    /// # Errors
    /// The value contains itself.
    pub fn one_line(&self, key: &str) -> Result<Option<String>, Refusal> {
        self.valued(&path(key)?).map(|entry| self.lookup().one_line(entry)).transpose()
    }

    /// Returns each of the [`Self::keys`] that has a value, with its [`Self::one_line`].
    ///
    /// # Errors
    /// A value contains itself.
    pub fn one_line_values(&self) -> Result<Vec<(&str, String)>, Refusal> {
        let entries = self.keys().into_iter().filter_map(|key| self.valued(&[key]));
        entries.map(|entry| Ok((entry.key.as_str(), self.lookup().one_line(entry)?))).collect()
    }

    /// The addresses in the parameter `seeds` of `seed_provider`.
    ///
    /// # Errors
    /// The file has no such parameter, or as [`Self::scalar`].
    pub fn seeds(&self) -> Result<Vec<&str>, Refusal> {
        let entry = self.seeds_entry()?;
        let seeds = self.single(entry, &entry.value)?.split(',').map(str::trim);
        Ok(seeds.filter(|seed| !seed.is_empty()).collect())
    }

    /// Sets a key to one line of YAML: `64`, `'a text'`, `[a, b]`.
    ///
    /// # Errors
    /// The value is empty, has a comment or isn't YAML; or as [`Self::unset`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), Refusal> {
        self.write(&path(key)?, &Written::Beside(value.trim().into()))
    }

    /// Sets a key to a list of texts.
    ///
    /// # Errors
    /// As [`Self::set`].
    pub fn set_list(&mut self, key: &str, items: &[impl AsRef<str>]) -> Result<(), Refusal> {
        if items.is_empty() {
            return self.set(key, "[]");
        }
        let lines = items.iter().map(|item| format!("- {}", quoted(item.as_ref())));
        self.write(&path(key)?, &Written::Below(lines.collect()))
    }

    /// Sets a key to lines of YAML, which are indented below it.
    ///
    /// # Errors
    /// As [`Self::set`].
    pub fn set_block(&mut self, key: &str, block: &str) -> Result<(), Refusal> {
        self.write(&path(key)?, &Written::Below(block.lines().map(Into::into).collect()))
    }

    /// Replaces the seeds.
    ///
    /// # Errors
    /// No seed is given, one is no address, the file has no seeds; or as [`Self::unset`].
    pub fn set_seeds(&mut self, seeds: &[impl AsRef<str>]) -> Result<(), Refusal> {
        let seeds: Vec<&str> = seeds.iter().map(AsRef::as_ref).collect();
        if seeds.is_empty() || !seeds.iter().all(|seed| is_word(seed, "._-:[]%")) {
            return Err(Refusal::of_request("seeds must be one or more addresses or host names"));
        }
        self.lines()?;
        self.seeds_entry()?;
        if self.seeds().is_ok_and(|old| old == seeds) {
            return Ok(());
        }
        self.write(&SEEDS, &Written::Beside(format!("\"{}\"", seeds.join(","))))
    }

    /// Removes a key; lines of comment stay. A map goes with its last key, since Cassandra refuses
    /// an empty setting that has a default.
    ///
    /// # Errors
    /// The key is set twice, shares its line with another, or its setting has an anchor, an alias
    /// or a tag; a line is indented with a tab; or the edit would change anything else.
    pub fn unset(&mut self, key: &str) -> Result<(), Refusal> {
        let path = path(key)?;
        let lines = self.lines()?;
        self.refuse_flat(&path)?;
        let Some(entry) = self.lookup().find_editable(&path)? else { return Ok(()) };
        let is_emptied = |top: &&Entry| matches!(&top.value, Value::Map(keys) if keys.len() == 1);
        let entry = self.editable(path[0])?.filter(is_emptied).unwrap_or(entry);
        let draft = placing::remove(&lines, entry)?;
        self.take(vec![draft], &path, None, entry.line)
    }

    /// A top-level key `name.child` may set what a nested one does.
    fn refuse_flat(&self, path: &[&str]) -> Result<(), Refusal> {
        let key = path.join(".");
        match self.lookup().find_editable(&[&key])?.filter(|_| path.len() > 1) {
            Some(flat) => Err(Refusal::at(flat.line, format!("{key} is written as one key"))),
            None => Ok(()),
        }
    }

    fn lines(&self) -> Result<Lines, Refusal> {
        Lines::checked(split_mark(&self.text).1)
    }

    fn lookup(&self) -> Lookup<'_> {
        Lookup(&self.root)
    }

    fn valued(&self, path: &[&str]) -> Option<&Entry> {
        self.lookup().find(path).filter(|entry| *self.lookup().resolve(&entry.value) != Value::Null)
    }

    fn single<'a>(&'a self, entry: &Entry, value: &'a Value) -> Result<&'a str, Refusal> {
        let Value::Scalar(text) = self.lookup().resolve(value) else {
            let why = format!("a single value is expected in {}", entry.key);
            return Err(Refusal::at(entry.line, why));
        };
        Ok(text)
    }

    fn seeds_entry(&self) -> Result<&Entry, Refusal> {
        let line = self.lookup().find(&SEEDS[..1]).map_or(0, |provider| provider.line);
        let missing = || Refusal::at(line, "the file has no seed_provider with a parameter seeds");
        self.lookup().find(&SEEDS).ok_or_else(missing)
    }

    /// A top-level entry, refused where other settings may depend on it.
    fn editable(&self, key: &str) -> Result<Option<&Entry>, Refusal> {
        match self.lookup().find_editable(&[key])? {
            Some(top) if !top.value.is_plain() => {
                Err(Refusal::at(top.line, format!("{key} has an anchor, an alias or a tag")))
            }
            top => Ok(top),
        }
    }

    fn write(&mut self, path: &[&str], new: &Written) -> Result<(), Refusal> {
        let lines = self.lines()?;
        self.refuse_flat(path)?;
        let key = path[path.len() - 1];
        let wanted = meaning(key, new)?;
        let (drafts, line) = match (self.lookup().find_editable(path)?, self.editable(path[0])?) {
            (Some(entry), _) if entry.value == wanted => return Ok(()),
            (Some(entry), _) => (vec![placing::replace(&lines, entry, new)?], entry.line),
            (None, Some(top)) => {
                (placing::add(&lines, Some(top), top.value.entries(), key, new), top.line)
            }
            (None, None) => {
                let new = if path.len() == 1 { new } else { &Written::Below(new.under(key)) };
                let drafts = placing::add(&lines, None, self.root.entries(), path[0], new);
                (drafts, lines.len().saturating_sub(1))
            }
        };
        self.take(drafts, path, Some(&wanted), line)
    }

    /// Takes the first draft whose only difference in meaning is the wanted one.
    fn take(
        &mut self,
        drafts: Vec<Lines>,
        path: &[&str],
        wanted: Option<&Value>,
        line: usize,
    ) -> Result<(), Refusal> {
        // Parsers differ on such a line, and what they say depends on the line before it.
        let is_tabbed = |line: &str| line.trim_start_matches(' ').starts_with('\t');
        let mut lines = self.text.lines().zip(Normalized::new(split_mark(&self.text).1).is_text);
        if let Some(at) = lines.position(|(line, is_text)| !is_text && is_tabbed(line)) {
            return Err(Refusal::at(at, "the line is indented with a tab"));
        }
        let rest = |yaml: &Self| {
            let mut root = yaml.root.clone();
            root.prune(path);
            root
        };
        let is_exact = |new: &Self| {
            new.lookup()
                .find_editable(path)
                .is_ok_and(|entry| entry.map(|entry| &entry.value) == wanted)
                && rest(new) == rest(self)
        };
        let mark = split_mark(&self.text).0;
        let read = |draft: &Lines| Self::parse(&format!("{mark}{}", draft.text())).ok();
        *self = drafts.iter().filter_map(read).find(is_exact).ok_or_else(|| {
            let key = path.join(".");
            Refusal::at(line, format!("cannot edit {key} without changing other settings"))
        })?;
        Ok(())
    }
}

fn split_mark(text: &str) -> (&str, &str) {
    text.strip_prefix(BYTE_ORDER_MARK).map_or(("", text), |rest| (BYTE_ORDER_MARK, rest))
}

fn is_word(text: &str, signs: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))
}

fn path(key: &str) -> Result<Vec<&str>, Refusal> {
    let path: Vec<&str> = key.split('.').collect();
    if path.len() > 2 || !path.iter().all(|name| is_word(name, "_-")) {
        return Err(Refusal::of_request(
            "a key must be NAME or NAME.CHILD, made of letters, digits, _ and -",
        ));
    }
    Ok(path)
}

/// Simple paths stay bare, as the stock file has them.
fn quoted(text: &str) -> String {
    if text.starts_with('/') && is_word(text, "/._-") {
        return text.into();
    }
    format!("'{}'", text.replace('\'', "''"))
}

/// What a new value means by itself.
fn meaning(key: &str, new: &Written) -> Result<Value, Refusal> {
    let refuse = |what: &str| Refusal::of_request(format!("the value of {key} {what}"));
    let lines = new.under(key);
    if lines.iter().any(|line| line.contains(is_control)) {
        return Err(refuse("has a line break, a tab or another control character"));
    }
    if !placing::comment(&lines[0]).is_empty() {
        return Err(refuse("has a # that would begin a comment: quote the value"));
    }
    let map = Value::parse(&(lines.join("\n") + "\n")).map_err(|_| refuse("isn't valid YAML"))?;
    match map.entries() {
        [entry] if entry.value == Value::Null => Err(refuse("is empty: unset the key instead")),
        [entry] if entry.value.is_plain() => Ok(entry.value.clone()),
        _ => Err(refuse("has an anchor, an alias or a tag")),
    }
}
