//! The arena of one parsed stream. Objects refer to each other by index, and may form cycles.
use std::{fmt, iter::successors, ops::Range, sync::Arc};

/// A primitive value, or an index into a list of the [`Graph`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Item {
    Null,
    Bool(bool),
    Char(char),
    Int(i64),
    Float(f64),
    Text(usize),
    Class(usize),
    Object(usize),
}

/// The description of one class, without what it inherits.
#[derive(Debug, Default)]
pub(super) struct Class {
    pub(super) name: String,
    pub(super) flags: u8,
    /// The type code and name of each field.
    pub(super) fields: Vec<(u8, String)>,
    /// The superclass, which was complete before this class. So these links form no cycle.
    pub(super) parent: Option<usize>,
    pub(super) is_complete: bool,
}

/// An object, array or enum constant.
#[derive(Debug, Default)]
pub(crate) struct Object {
    pub(super) class: usize,
    /// The values of the fields, those of the base class first.
    pub(super) fields: Vec<Item>,
    /// An array's elements, a constant's name, or the objects that `writeObject` added.
    pub(crate) items: Vec<Item>,
    /// The bytes of a primitive array, or those that `writeObject` added.
    pub(crate) bytes: Vec<u8>,
}

/// Everything that a stream contained.
#[derive(Default)]
pub(crate) struct Graph {
    /// All texts. Headers from the stream may stand between them.
    pub(super) text_buffer: Arc<String>,
    pub(super) texts: Vec<Range<usize>>,
    pub(super) classes: Vec<Class>,
    pub(super) objects: Vec<Object>,
    /// The values at the top level.
    pub(crate) roots: Vec<Item>,
    pub(crate) size_bytes: usize,
}

/// Shows each text instead of the buffer, whose layout depends on how the bytes arrived.
impl fmt::Debug for Graph {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { text_buffer, texts, classes, objects, roots, size_bytes } = self;
        let texts = Vec::from_iter(texts.iter().map(|range| &text_buffer[range.clone()]));
        formatter
            .debug_struct("Graph")
            .field("texts", &texts)
            .field("classes", classes)
            .field("objects", objects)
            .field("roots", roots)
            .field("size_bytes", size_bytes)
            .finish()
    }
}

impl Graph {
    pub(crate) fn object(&self, item: Item) -> Option<&Object> {
        if let Item::Object(index) = item { self.objects.get(index) } else { None }
    }

    pub(crate) fn text(&self, item: Item) -> Option<&str> {
        let Item::Text(index) = item else { return None };
        self.text_buffer.get(self.texts.get(index)?.clone())
    }

    pub(crate) fn class_name(&self, object: &Object) -> &str {
        &self.classes[object.class].name
    }

    /// Returns the value of a field. A subclass hides its superclass's field of the same name.
    pub(crate) fn field(&self, object: &Object, name: &str) -> Option<Item> {
        let declared = self.lineage(object.class).flat_map(|class| class.fields.iter().rev());
        let mut fields = declared.zip(object.fields.iter().rev());
        fields.find(|((_, declared), _)| declared == name).map(|(_, value)| *value)
    }

    /// Iterates over a class and then its superclasses.
    pub(super) fn lineage(&self, class: usize) -> impl Iterator<Item = &Class> {
        successors(self.classes.get(class), |class| self.classes.get(class.parent?))
    }
}
