//! What a YAML text means, and in which lines its keys stand.
use crate::{Refusal, dialect::Normalized, lines::Lines};
use saphyr_parser::{Event, Parser, ScalarStyle, Span};

/// Levels of nesting; the bound keeps the recursion within a component's stack.
pub(crate) const DEEPEST: usize = 32;
/// The key that merges other maps into its own.
pub(crate) const MERGE: &str = "<<";
/// Characters besides the line feed that end a line for Cassandra.
const BREAKS: [char; 4] = ['\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// Cassandra converts a scalar to its setting's type, so `'32'` equals `32`.
#[derive(Clone, PartialEq)]
pub(crate) enum Value {
    Null,
    Scalar(String),
    List(Vec<Value>),
    /// In the file's order, with duplicates.
    Map(Vec<Entry>),
    /// A value with a tag or an anchor, and the anchor's number; 0 for none.
    Marked(usize, Box<Value>),
    /// The number of an anchor. Aliases are never expanded.
    Alias(usize),
}

/// A key and its value. Lines and columns count from 0.
#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) value: Value,
    pub(crate) line: usize,
    pub(crate) column: usize,
    /// The line in which the next key or item begins.
    pub(crate) until: Option<usize>,
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key && self.value == other.value
    }
}

impl Value {
    pub(crate) fn parse(text: &str) -> Result<Self, Refusal> {
        if let Err(refusal) = Lines::checked(text) {
            let text = text.replace("\r\n", "\n").replace(BREAKS, "\n");
            // The lines of the changed text aren't those that an editor shows.
            return Lines::checked(&text).and_then(|_| Self::parse(&text)).or(Err(refusal));
        }
        Self::parse_strict(text).or_else(|refusal| match Normalized::new(text) {
            normalized if normalized.is_closed => Self::parse_strict(&normalized.text),
            _ => Err(refusal),
        })
    }

    fn parse_strict(text: &str) -> Result<Self, Refusal> {
        let lines = Lines::new(text);
        let events: Result<Vec<_>, _> = Parser::new_from_str(text).collect();
        let events = events.map_err(|error| {
            // The parser's own message may quote the text.
            let at = error.marker().line().min(lines.len()).saturating_sub(1);
            let hint = if lines.get(at).contains('\t') { " (the line has a tab)" } else { "" };
            Refusal::at(at, format!("the text isn't valid YAML{hint}"))
        })?;
        let mut starts =
            (0..events.len()).filter(|at| matches!(events[*at].0, Event::DocumentStart(_)));
        match (starts.next(), starts.next()) {
            (None, _) => Ok(Self::Null),
            (Some(at), None) => Reader(&events[at + 1..]).value(0),
            (_, Some(at)) => {
                Err(Refusal::at(line_of(&events[at].1), "the file has a second YAML document"))
            }
        }
    }

    pub(crate) fn unmarked(&self) -> &Self {
        if let Self::Marked(_, value) = self { value } else { self }
    }

    /// Whether the value has no anchor, alias or tag at any depth.
    pub(crate) fn is_plain(&self) -> bool {
        match self {
            Self::Null | Self::Scalar(_) => true,
            Self::List(items) => items.iter().all(Self::is_plain),
            Self::Map(entries) => entries.iter().all(|entry| entry.value.is_plain()),
            Self::Marked(..) | Self::Alias(_) => false,
        }
    }

    /// The entries of a map, or of a list's first item, as Cassandra reads `seed_provider`.
    pub(crate) fn entries(&self) -> &[Entry] {
        match self.unmarked() {
            Self::Map(entries) => entries,
            Self::List(items) => items.first().map_or(&[], Self::entries),
            _ => &[],
        }
    }

    /// Takes away the entry at a path, and the maps that held nothing else.
    pub(crate) fn prune(&mut self, path: &[&str]) {
        match (&mut *self, path) {
            (_, []) => *self = Self::Null,
            (Self::Marked(_, value), _) => value.prune(path),
            (Self::List(items), _) => items.iter_mut().take(1).for_each(|item| item.prune(path)),
            (Self::Map(entries), [key, rest @ ..]) => {
                for entry in entries.iter_mut().filter(|entry| entry.key == *key) {
                    entry.value.prune(rest);
                }
                entries.retain(|entry| entry.key != *key || entry.value != Self::Null);
                if entries.is_empty() {
                    *self = Self::Null;
                }
            }
            _ => {}
        }
    }
}

fn line_of(span: &Span) -> usize {
    span.start.line().saturating_sub(1)
}

fn is_end(event: &Event<'_>) -> bool {
    matches!(event, Event::MappingEnd | Event::SequenceEnd | Event::DocumentEnd | Event::StreamEnd)
}

/// The parser's events that are still to be read.
struct Reader<'a>(&'a [(Event<'a>, Span)]);

impl Reader<'_> {
    fn value(&mut self, depth: usize) -> Result<Value, Refusal> {
        let Some((event, span)) = self.0.split_off_first() else { return Ok(Value::Null) };
        if depth > DEEPEST {
            return Err(Refusal::at(line_of(span), "the values are nested too deeply"));
        }
        let (value, anchor, tag) = match event {
            Event::Alias(anchor) => return Ok(Value::Alias(*anchor)),
            Event::Scalar(text, ScalarStyle::Plain, anchor, tag)
                if ["", "~", "null", "Null", "NULL"].contains(&&**text) =>
            {
                (Value::Null, anchor, tag)
            }
            Event::Scalar(text, _, anchor, tag) => (Value::Scalar(text.to_string()), anchor, tag),
            Event::SequenceStart(anchor, tag) => {
                (Value::List(self.members(|reader, _| reader.value(depth + 1))?), anchor, tag)
            }
            Event::MappingStart(anchor, tag) => {
                (Value::Map(self.members(|reader, at| reader.entry(at, depth + 1))?), anchor, tag)
            }
            _ => return Err(Refusal::at(line_of(span), "a value is missing")),
        };
        Ok(if *anchor == 0 && tag.is_none() {
            value
        } else {
            Value::Marked(*anchor, Box::new(value))
        })
    }

    fn members<T>(
        &mut self,
        read: impl Fn(&mut Self, &Span) -> Result<T, Refusal>,
    ) -> Result<Vec<T>, Refusal> {
        let mut members = Vec::new();
        while let Some((_, span)) = self.0.first().filter(|(event, _)| !is_end(event)) {
            members.push(read(self, span)?);
        }
        self.0.split_off_first();
        Ok(members)
    }

    fn entry(&mut self, span: &Span, depth: usize) -> Result<Entry, Refusal> {
        let Value::Scalar(key) = self.value(depth)?.unmarked().clone() else {
            return Err(Refusal::at(line_of(span), "a key isn't a plain name"));
        };
        let value = self.value(depth)?;
        let until = self.0.iter().find(|(event, _)| !is_end(event)).map(|(_, at)| line_of(at));
        Ok(Entry { key, value, line: line_of(span), column: span.start.col(), until })
    }
}
