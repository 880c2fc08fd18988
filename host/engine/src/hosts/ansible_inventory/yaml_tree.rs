//! Parses one YAML document into a tree with line numbers, and resolves its aliases, merge keys and
//! tags. An alias shares its anchor's node, so it takes no memory. Errors never quote a value.
use super::yaml_scalar::resolve_plain;
use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use serde_json::Value;
use std::{collections::BTreeMap, rc::Rc};

/// The limit of nesting, also through aliases. It bounds all recursion over the tree.
const MAX_DEPTH: usize = 100;
/// The limit of entries that aliases, merge keys and ranges may expand to.
const MAX_ENTRIES: usize = 1_000_000;
/// Text counts as one more entry for this many bytes.
const BYTES_PER_ENTRY: usize = 128;

/// A fault in a YAML inventory.
#[derive(Debug)]
pub(super) struct YamlError {
    pub(super) line: usize,
    pub(super) message: String,
    /// The fix; may be empty.
    pub(super) hint: &'static str,
}

impl YamlError {
    pub(super) fn new(line: usize, message: impl Into<String>) -> Self {
        Self { line, message: message.into(), hint: "" }
    }

    pub(super) fn hint(self, hint: &'static str) -> Self {
        Self { hint, ..self }
    }
}

/// Counts the entries that a document has expanded to, so that a small file cannot fill the memory.
#[derive(Default)]
pub(super) struct ExpansionBudget(usize);

impl ExpansionBudget {
    /// Counts `copies` of an entry.
    pub(super) fn spend(&mut self, entry: &YamlEntry, copies: usize) -> Result<(), YamlError> {
        let text = entry.value.as_text().unwrap_or_default();
        let size = 1 + (entry.key.len() + text.len()) / BYTES_PER_ENTRY;
        self.0 = self.0.saturating_add(size.saturating_mul(copies));
        if self.0 > MAX_ENTRIES {
            let message = format!("the inventory expands to more than {MAX_ENTRIES} entries");
            return Err(YamlError::new(entry.line, message).hint("check its aliases and ranges"));
        }
        Ok(())
    }
}

/// A value of a document.
pub(super) enum YamlNode {
    Scalar(Value),
    /// A value with the tag `!vault`.
    Encrypted,
    List(Vec<Rc<YamlNode>>),
    /// Entries with distinct keys, the merged ones first.
    Mapping(Vec<YamlEntry>),
}

impl YamlNode {
    pub(super) fn as_text(&self) -> Option<&str> {
        if let Self::Scalar(value) = self { value.as_str() } else { None }
    }

    pub(super) fn is_null(&self) -> bool {
        matches!(self, Self::Scalar(Value::Null))
    }
}

/// A key of a mapping, and its value.
#[derive(Clone)]
pub(super) struct YamlEntry {
    pub(super) key: String,
    /// `false` if YAML reads the key as a number, a boolean or null.
    pub(super) key_is_text: bool,
    pub(super) line: usize,
    pub(super) value: Rc<YamlNode>,
    /// The value is written here, with an anchor.
    pub(super) defines_anchor: bool,
}

/// Parses a file of one document. Returns its root, and the line on which that begins.
pub(super) fn parse_document(text: &str) -> Result<(Rc<YamlNode>, usize), YamlError> {
    let mut reader = TreeReader {
        text,
        parser: Parser::new_from_str(text),
        anchors: BTreeMap::new(),
        budget: ExpansionBudget::default(),
    };
    let mut root = None;
    loop {
        match reader.next_event()? {
            (Event::StreamEnd, line) => {
                return Ok(root.unwrap_or_else(|| (Rc::new(YamlNode::Scalar(Value::Null)), line)));
            }
            (Event::DocumentStart(_), line) if root.is_some() => {
                return Err(YamlError::new(line, "a second YAML document begins here")
                    .hint("put all groups into one document"));
            }
            (Event::DocumentStart(_), _) => {
                let (event, line) = reader.next_event()?;
                root = Some((reader.read_node(event, line, 0)?.node, line));
            }
            _ => {}
        }
    }
}

#[derive(Clone)]
struct Subtree {
    node: Rc<YamlNode>,
    /// The levels of nesting below the node.
    height: usize,
    defines_anchor: bool,
}

struct TreeReader<'a> {
    text: &'a str,
    parser: Parser<'a, StrInput<'a>>,
    /// The anchors whose values are complete, by the parser's number.
    anchors: BTreeMap<usize, Subtree>,
    budget: ExpansionBudget,
}

impl<'a> TreeReader<'a> {
    fn next_event(&mut self) -> Result<(Event<'a>, usize), YamlError> {
        match self.parser.next_event() {
            Some(Ok((event, span))) => Ok((event, span.start.line())),
            Some(Err(error)) => Err(syntax_error(self.text, &error)),
            None => Err(YamlError::new(self.text.lines().count(), "unexpected end of the file")),
        }
    }

    /// Reads the value that `event` begins.
    fn read_node(
        &mut self,
        event: Event<'a>,
        line: usize,
        depth: usize,
    ) -> Result<Subtree, YamlError> {
        let too_deep = || YamlError::new(line, format!("more than {MAX_DEPTH} levels of nesting"));
        if depth > MAX_DEPTH {
            return Err(too_deep());
        }
        let (anchor, (node, height)) = match event {
            Event::Alias(anchor) => {
                return match self.anchors.get(&anchor) {
                    Some(tree) if depth + tree.height > MAX_DEPTH => Err(too_deep()),
                    Some(tree) => Ok(Subtree { defines_anchor: false, ..tree.clone() }),
                    None => Err(YamlError::new(line, "an alias is inside its own anchor")),
                };
            }
            Event::Scalar(text, style, anchor, tag) => {
                let node = match (tag_effect(tag.as_deref(), line)?, style) {
                    (TagEffect::Encrypted, _) => YamlNode::Encrypted,
                    (TagEffect::Typed, _) | (TagEffect::Nothing, ScalarStyle::Plain) => {
                        YamlNode::Scalar(resolve_plain(&text))
                    }
                    _ => YamlNode::Scalar(Value::String(text.into_owned())),
                };
                (anchor, (node, 0))
            }
            Event::SequenceStart(anchor, tag) => {
                tag_effect(tag.as_deref(), line)?;
                (anchor, self.read_list(depth)?)
            }
            Event::MappingStart(anchor, tag) => {
                tag_effect(tag.as_deref(), line)?;
                (anchor, self.read_mapping(depth)?)
            }
            _ => return Err(YamlError::new(line, "invalid YAML: expected a value")),
        };
        // The parser numbers anchors from 1.
        let tree = Subtree { node: Rc::new(node), height, defines_anchor: anchor != 0 };
        if tree.defines_anchor {
            self.anchors.insert(anchor, tree.clone());
        }
        Ok(tree)
    }

    fn read_list(&mut self, depth: usize) -> Result<(YamlNode, usize), YamlError> {
        let (mut items, mut height) = (Vec::new(), 0);
        loop {
            let (event, line) = self.next_event()?;
            if matches!(event, Event::SequenceEnd) {
                return Ok((YamlNode::List(items), height));
            }
            let item = self.read_node(event, line, depth + 1)?;
            height = height.max(item.height + 1);
            items.push(item.node);
        }
    }

    fn read_mapping(&mut self, depth: usize) -> Result<(YamlNode, usize), YamlError> {
        let (mut own, mut merged, mut height) = (Vec::new(), Vec::new(), 0_usize);
        let mut key_lines = BTreeMap::new();
        loop {
            let (event, line) = self.next_event()?;
            let written = match &event {
                Event::MappingEnd => break,
                Event::Scalar(text, style, ..) => Some((text.to_string(), *style)),
                _ => None,
            };
            let is_merge = matches!(&written, Some((text, ScalarStyle::Plain)) if text == "<<");
            let key_node = self.read_node(event, line, depth + 1)?.node;
            let aliased = || key_node.as_text().map(str::to_owned);
            let Some(key) = written.map(|(text, _)| text).or_else(aliased) else {
                return Err(YamlError::new(line, "a key must be a string")
                    .hint("put quotes around a value that begins with {{"));
            };
            if let Some(first) = key_lines.insert(key.clone(), line) {
                return Err(YamlError::new(
                    line,
                    format!("duplicate key {key:?}, first on line {first}"),
                )
                .hint("merge the two entries, or remove one"));
            }
            let (event, value_line) = self.next_event()?;
            let value = self.read_node(event, value_line, depth + 1)?;
            height = height.max(value.height + 1);
            let entry = YamlEntry {
                key,
                key_is_text: key_node.as_text().is_some(),
                line,
                value: value.node,
                defines_anchor: value.defines_anchor,
            };
            self.budget.spend(&entry, 1)?;
            match is_merge {
                true => merged = self.merged_entries(&entry)?,
                false => own.push(entry),
            }
        }
        Ok((YamlNode::Mapping(keep_last_of_each_key(merged.into_iter().chain(own))), height))
    }

    /// Returns the entries that a `<<` key brings in. The first mapping of a list wins, so its
    /// entries come last.
    fn merged_entries(&mut self, merge: &YamlEntry) -> Result<Vec<YamlEntry>, YamlError> {
        let sources = match &*merge.value {
            YamlNode::List(items) => items.as_slice(),
            _ => std::slice::from_ref(&merge.value),
        };
        self.budget.spend(merge, sources.len())?;
        let mut merged = Vec::new();
        for source in sources.iter().rev() {
            let YamlNode::Mapping(entries) = &**source else {
                return Err(YamlError::new(merge.line, "<< needs a mapping or a list of mappings"));
            };
            for entry in entries {
                self.budget.spend(entry, 1)?;
                merged.push(entry.clone());
            }
        }
        Ok(merged)
    }
}

/// Lets a later entry replace an earlier one in its position, as a Python dictionary does.
fn keep_last_of_each_key(entries: impl Iterator<Item = YamlEntry>) -> Vec<YamlEntry> {
    let mut distinct: Vec<YamlEntry> = Vec::new();
    let mut positions = BTreeMap::new();
    for entry in entries {
        let position = *positions.entry(entry.key.clone()).or_insert(distinct.len());
        match distinct.get_mut(position) {
            Some(earlier) => *earlier = entry,
            None => distinct.push(entry),
        }
    }
    distinct
}

/// The effect of a tag on a scalar.
enum TagEffect {
    Nothing,
    /// The scalar is text, even without quotes.
    Text,
    /// The scalar is read as if it had no quotes.
    Typed,
    Encrypted,
}

fn tag_effect(tag: Option<&Tag>, line: usize) -> Result<TagEffect, YamlError> {
    let Some(tag) = tag else { return Ok(TagEffect::Nothing) };
    match (tag.is_yaml_core_schema(), tag.suffix.as_str()) {
        (true, "map" | "seq") => Ok(TagEffect::Nothing),
        (true, "str" | "timestamp") => Ok(TagEffect::Text),
        (true, "int" | "float" | "bool" | "null") | (false, "unsafe") => Ok(TagEffect::Typed),
        (false, "vault" | "vault-encrypted") => Ok(TagEffect::Encrypted),
        // The tag is not named: it may be a password that begins with `!`.
        _ => Err(YamlError::new(line, "unsupported YAML tag")
            .hint("put quotes around a value that begins with !")),
    }
}

fn syntax_error(text: &str, error: &ScanError) -> YamlError {
    let line = error.marker().line().min(text.lines().count()).max(1);
    // The only message of the parser that quotes the file.
    let quotes_file = error.info().starts_with("unexpected character");
    let cause = if quotes_file { "unexpected character" } else { error.info() };
    let hint = if cause.split(' ').any(|word| ["tab", "tabs"].contains(&word)) {
        "indent with spaces, not tabs"
    } else if cause.starts_with("invalid indentation") {
        "indent each further line of a value more than its key"
    } else {
        "check the indentation, colons and quotes of this line and the one before it"
    };
    YamlError::new(line, format!("invalid YAML: {cause}")).hint(hint)
}
