//! Parses a stream as its bytes arrive. An RMI reply has no length, so only this finds its end.
//!
//! The work that remains is a stack of steps. A step takes all its bytes before it changes or
//! decodes anything, so one that lacks bytes is repeated later at a constant cost. Time is thus
//! linear however the stream is cut. Nothing is allocated from a declared length.
use super::{
    error::ProtocolError,
    graph::{Class, Graph, Item, Object},
    input::{Input, Stop, malformed, primitive_bytes, text},
    tag,
};
use std::ops::Range;

pub(super) const MAX_DEPTH: usize = 64;
/// The token map of 3,000 nodes with 256 tokens each has 1.5 million strings.
const MAX_HANDLES: usize = 2_000_000;
/// Bounds memory, because a null takes one byte in the stream but 16 in the graph.
const MAX_VALUES: usize = 8_000_000;
const MAX_CLASSES: usize = 4_096;
const MAX_SUPERCLASSES: usize = 16;
/// The limit for a class together with its superclasses.
const MAX_FIELDS: usize = 256;

/// The place that receives a value.
#[derive(Clone, Copy)]
enum Slot {
    Root,
    FieldOf(usize),
    ItemOf(usize),
    Ignored,
}

/// A part of the stream that is expected.
#[derive(Clone, Copy)]
enum Step {
    Values {
        slot: Slot,
        left: usize,
    },
    /// Blocks and values, up to an end marker.
    Annotation(Slot),
    /// A class description, a reference to one, or null. Sets `last_class`.
    Class,
    InterfaceNames {
        left: usize,
    },
    FieldNames {
        class: usize,
        left: usize,
    },
    /// The end of a description, whose superclass is `last_class`.
    ClassEnd(usize),
    /// The contents of an instance of `last_class`.
    Instance {
        tag: u8,
        slot: Slot,
    },
    /// The part of an object that one class of its lineage wrote, from the field `next` on.
    Fields {
        object: usize,
        class: usize,
        next: usize,
    },
}

/// The parser of one stream, after its header.
pub(crate) struct Parser {
    graph: Graph,
    /// The texts, which the graph gets at the end.
    text_buffer: String,
    /// The targets of back references.
    handles: Vec<Item>,
    /// Steps with their depths. The last one is next.
    steps: Vec<(Step, usize)>,
    last_class: Option<usize>,
    value_count: usize,
    max_bytes: usize,
    is_aborted: bool,
}

impl Parser {
    /// Creates a parser for `count` values.
    pub(crate) fn new(count: usize, max_bytes: usize) -> Self {
        Self {
            graph: Graph::default(),
            text_buffer: String::new(),
            handles: Vec::new(),
            steps: vec![(Step::Values { slot: Slot::Root, left: count }, 0)],
            last_class: None,
            value_count: 0,
            max_bytes,
            is_aborted: false,
        }
    }

    /// Parses what it can, and moves `bytes` past it. Returns `true` at the end of the last value.
    /// Otherwise the caller passes the rest again, with more bytes appended.
    pub(crate) fn advance(&mut self, bytes: &mut &[u8]) -> Result<bool, ProtocolError> {
        while let Some((step, depth)) = self.steps.pop() {
            let room = self.max_bytes - self.graph.size_bytes;
            let (offered, step_count) = (bytes.len().min(room), self.steps.len());
            let mut input = Input(&bytes[..offered]);
            match self.run(step, depth, &mut input) {
                Ok(()) => {
                    let used = offered - input.0.len();
                    self.graph.size_bytes += used;
                    *bytes = &bytes[used..];
                }
                Err(Stop::Incomplete(missing)) if missing > room - offered => {
                    return Err(ProtocolError::OverLimit(self.max_bytes >> 20, "MiB"));
                }
                Err(Stop::Incomplete(_)) => {
                    self.steps.truncate(step_count);
                    self.steps.push((step, depth));
                    return Ok(false);
                }
                Err(Stop::Invalid(error)) => return Err(error),
            }
        }
        Ok(true)
    }

    /// Returns the graph, or `None` if the writer gave up at a value that Java cannot serialize.
    pub(crate) fn finish(mut self) -> Option<Graph> {
        self.graph.text_buffer = self.text_buffer.into();
        (!self.is_aborted).then_some(self.graph)
    }

    fn run(&mut self, step: Step, depth: usize, input: &mut Input<'_>) -> Result<(), Stop> {
        check_limit(depth, MAX_DEPTH, "levels of nesting")?;
        match step {
            Step::Values { left: 0, .. }
            | Step::InterfaceNames { left: 0 }
            | Step::FieldNames { left: 0, .. } => Ok(()),
            Step::Values { slot, left } => {
                self.steps.push((Step::Values { slot, left: left - 1 }, depth));
                self.read_value(input.byte()?, slot, depth, input)
            }
            Step::Annotation(slot) => self.read_annotation(slot, depth, input),
            Step::Class => self.read_class(depth, input),
            Step::InterfaceNames { left } => {
                self.steps.push((Step::InterfaceNames { left: left - 1 }, depth));
                input.counted(2).map(drop)
            }
            Step::FieldNames { class, left } => {
                let (code, name) = (input.byte()?, text(input.counted(2)?)?);
                self.graph.classes[class].fields.push((code, name.into()));
                self.steps.push((Step::FieldNames { class, left: left - 1 }, depth));
                if matches!(code, b'L' | b'[') {
                    // The name of the field's type.
                    self.steps.push((Step::Values { slot: Slot::Ignored, left: 1 }, depth));
                }
                Ok(())
            }
            Step::ClassEnd(class) => self.end_class(class),
            Step::Instance { tag, slot } => self.read_instance(tag, slot, depth, input),
            Step::Fields { object, class, next } => {
                let Some(&(code, _)) = self.graph.classes[class].fields.get(next) else {
                    return Ok(());
                };
                self.steps.push((Step::Fields { object, class, next: next + 1 }, depth));
                match code {
                    b'L' | b'[' => {
                        self.read_value(input.byte()?, Slot::FieldOf(object), depth, input)
                    }
                    _ => self.store(Slot::FieldOf(object), input.primitive(code)?),
                }
            }
        }
    }

    fn read_value(
        &mut self,
        tag: u8,
        slot: Slot,
        depth: usize,
        input: &mut Input<'_>,
    ) -> Result<(), Stop> {
        match tag {
            tag::NULL => self.store(slot, Item::Null),
            tag::REFERENCE => self.store(slot, self.read_reference(input)?),
            tag::STRING | tag::LONG_STRING => {
                let text = text(input.counted(if tag == tag::STRING { 2 } else { 8 })?)?;
                let start = self.text_buffer.len();
                self.text_buffer.push_str(&text);
                self.graph.texts.push(start..self.text_buffer.len());
                self.store_new(slot, Item::Text(self.graph.texts.len() - 1))
            }
            tag::OBJECT | tag::ARRAY | tag::ENUM | tag::CLASS => {
                self.push_steps([Step::Class, Step::Instance { tag, slot }], depth + 1);
                Ok(())
            }
            tag::EXCEPTION => {
                self.is_aborted = true;
                self.steps.clear();
                Ok(())
            }
            _ => Err(malformed("expected a value")),
        }
    }

    fn read_reference(&self, input: &mut Input<'_>) -> Result<Item, Stop> {
        let index = input.unsigned(4)?.checked_sub(tag::FIRST_HANDLE as usize);
        let target = index.and_then(|index| self.handles.get(index));
        target.copied().ok_or(malformed("a reference has no target"))
    }

    fn read_annotation(
        &mut self,
        slot: Slot,
        depth: usize,
        input: &mut Input<'_>,
    ) -> Result<(), Stop> {
        let tag = input.byte()?;
        if tag == tag::END_BLOCK {
            return Ok(());
        }
        self.steps.push((Step::Annotation(slot), depth));
        let block = match tag {
            tag::BLOCK => input.counted(1)?,
            tag::LONG_BLOCK => input.counted(4)?,
            tag::STRING => {
                self.read_value(tag, slot, depth, input)?;
                return self.read_short_strings(slot, depth, input);
            }
            _ => return self.read_value(tag, slot, depth, input),
        };
        if let Slot::ItemOf(object) = slot {
            self.graph.objects[object].bytes.extend_from_slice(block);
        }
        Ok(())
    }

    /// Reads the short strings that come next and have arrived whole. A view of the ring consists
    /// of these. Their headers are ASCII, so all are validated and copied as one text.
    fn read_short_strings(
        &mut self,
        slot: Slot,
        depth: usize,
        input: &mut Input<'_>,
    ) -> Result<(), Stop> {
        let length = short_strings(input.0).last().map_or(0, |range| range.end);
        let mut strings = Input(input.take(length)?);
        let Ok(joined) = str::from_utf8(strings.0) else {
            while let Ok(tag) = strings.byte() {
                self.read_value(tag, slot, depth, &mut strings)?;
            }
            return Ok(());
        };
        let offset = self.text_buffer.len();
        self.text_buffer.push_str(joined);
        for range in short_strings(strings.0) {
            self.graph.texts.push(offset + range.start..offset + range.end);
            self.store_new(slot, Item::Text(self.graph.texts.len() - 1))?;
        }
        Ok(())
    }

    fn read_class(&mut self, depth: usize, input: &mut Input<'_>) -> Result<(), Stop> {
        let class = self.graph.classes.len();
        let (name, flags, members) = match input.byte()? {
            tag::NULL => {
                self.last_class = None;
                return Ok(());
            }
            tag::REFERENCE => {
                self.last_class = match self.read_reference(input)? {
                    Item::Class(known) if self.graph.classes[known].is_complete => Some(known),
                    _ => return Err(malformed("expected a reference to a complete class")),
                };
                return Ok(());
            }
            tag::CLASS_DESC => {
                let (name, _serial_version) = (input.counted(2)?, input.take(8)?);
                let (flags, left) = (input.byte()?, input.unsigned(2)?);
                check_limit(left, MAX_FIELDS, "fields in a class")?;
                (text(name)?, flags, Step::FieldNames { class, left })
            }
            tag::PROXY_CLASS_DESC => (
                "$Proxy".into(),
                tag::SERIALIZABLE,
                Step::InterfaceNames { left: input.unsigned(4)? },
            ),
            _ => return Err(malformed("expected a class")),
        };
        self.graph.classes.push(Class { name: name.into(), flags, ..Class::default() });
        check_limit(self.graph.classes.len(), MAX_CLASSES, "classes")?;
        let steps = [members, Step::Annotation(Slot::Ignored), Step::Class, Step::ClassEnd(class)];
        self.push_steps(steps, depth + 1);
        self.store_new(Slot::Ignored, Item::Class(class))
    }

    fn end_class(&mut self, class: usize) -> Result<(), Stop> {
        self.graph.classes[class].parent = self.last_class.replace(class);
        self.graph.classes[class].is_complete = true;
        check_limit(self.graph.lineage(class).count() - 1, MAX_SUPERCLASSES, "superclasses")?;
        let field_count = self.graph.lineage(class).map(|class| class.fields.len()).sum();
        check_limit(field_count, MAX_FIELDS, "fields in a class")
    }

    fn read_instance(
        &mut self,
        tag: u8,
        slot: Slot,
        depth: usize,
        input: &mut Input<'_>,
    ) -> Result<(), Stop> {
        let class = self.last_class.ok_or(malformed("an object has no class"))?;
        let (object, description) = (self.graph.objects.len(), &self.graph.classes[class]);
        let (items, mut bytes) = (Slot::ItemOf(object), Vec::new());
        let is_array_class = description.name.starts_with('[');
        match tag {
            tag::CLASS => return self.store_new(slot, Item::Class(class)),
            _ if is_array_class != (tag == tag::ARRAY) => {
                return Err(malformed("an object does not match its class"));
            }
            tag::ENUM => self.steps.push((Step::Values { slot: items, left: 1 }, depth)),
            tag::ARRAY => {
                let left = input.unsigned(4)?;
                check_limit(left, MAX_VALUES, "values")?;
                match description.name.as_bytes().get(1).copied().and_then(primitive_bytes) {
                    Some(size) => bytes = input.take(left * size)?.to_vec(),
                    None => self.steps.push((Step::Values { slot: items, left }, depth)),
                }
            }
            _ if description.flags & tag::EXTERNALIZABLE == 0 => {
                self.push_fields(object, class, depth)
            }
            _ if description.flags & tag::HAS_BLOCK_DATA != 0 => {
                self.steps.push((Step::Annotation(items), depth));
            }
            _ => return Err(malformed("external data has no end marker")),
        }
        self.graph.objects.push(Object { class, bytes, ..Object::default() });
        self.store_new(slot, Item::Object(object))
    }

    /// Expects the data of each class of an object, that of the base class first.
    fn push_fields(&mut self, object: usize, class: usize, depth: usize) {
        let Class { flags, parent, .. } = self.graph.classes[class];
        if flags & tag::HAS_WRITE_METHOD != 0 {
            self.steps.push((Step::Annotation(Slot::ItemOf(object)), depth));
        }
        self.steps.push((Step::Fields { object, class, next: 0 }, depth));
        if let Some(parent) = parent {
            self.push_fields(object, parent, depth);
        }
    }

    /// Expects these steps next, in this order.
    fn push_steps<const N: usize>(&mut self, steps: [Step; N], depth: usize) {
        self.steps.extend(steps.into_iter().rev().map(|step| (step, depth)));
    }

    /// Stores a value that later ones may refer to.
    fn store_new(&mut self, slot: Slot, item: Item) -> Result<(), Stop> {
        self.handles.push(item);
        check_limit(self.handles.len(), MAX_HANDLES, "objects")?;
        self.store(slot, item)
    }

    fn store(&mut self, slot: Slot, item: Item) -> Result<(), Stop> {
        match slot {
            Slot::Root => self.graph.roots.push(item),
            Slot::FieldOf(object) => self.graph.objects[object].fields.push(item),
            Slot::ItemOf(object) => self.graph.objects[object].items.push(item),
            Slot::Ignored => {}
        }
        self.value_count += 1;
        check_limit(self.value_count, MAX_VALUES, "values")
    }
}

/// Iterates over the contents of the leading strings that are complete and under 128 bytes.
fn short_strings(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut end: usize = 0;
    std::iter::from_fn(move || {
        let start = end + 3;
        let &[tag::STRING, 0, length @ 0..=0x7f] = bytes.get(end..start)? else { return None };
        end = start + usize::from(length);
        (end <= bytes.len()).then_some(start..end)
    })
}

fn check_limit(count: usize, limit: usize, unit: &'static str) -> Result<(), Stop> {
    if count > limit { Err(Stop::Invalid(ProtocolError::OverLimit(limit, unit))) } else { Ok(()) }
}
