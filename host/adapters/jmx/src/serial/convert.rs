//! Turns items of a graph into values. This has limits of its own, because back references let a
//! short reply contain a cycle, or the same list billions of times.
use super::{
    error::ReadError,
    exception::printable,
    forms::{Form, PLAIN_LIST, form_of},
    graph::{Graph, Item, Object},
    input::{Input, primitive_bytes},
    parser::MAX_DEPTH,
};
use crate::value::{JavaText, JavaValue};
use std::net::{Ipv4Addr, Ipv6Addr};

/// The values of a reply may take this many times its size, within the two bounds.
const MAX_EXPANSION: usize = 256;
const MIN_BUDGET_BYTES: usize = 1 << 20;
const MAX_BUDGET_BYTES: usize = 320 << 20;
/// The most room that a list or map gets before its items have been charged to the budget.
const MAX_RESERVED_ITEMS: usize = 4_096;

/// The `tag` of a `java.util.CollSer` that holds a map. The others up to 4 are lists and sets.
const IMMUTABLE_MAP: i64 = 3;

const UNEXPECTED_FORM: ReadError = ReadError::Unreadable("the value does not match its Java class");

/// Converts the values of one graph, within one budget.
pub(crate) struct Converter<'a> {
    graph: &'a Graph,
    /// The form of each class of the graph.
    forms: Vec<Option<Form>>,
    budget_bytes: usize,
    depth: usize,
}

impl<'a> Converter<'a> {
    pub(crate) fn new(graph: &'a Graph) -> Self {
        let forms = (0..graph.classes.len()).map(|class| form_of(graph, class)).collect();
        let budget_bytes = graph
            .size_bytes
            .saturating_mul(MAX_EXPANSION)
            .clamp(MIN_BUDGET_BYTES, MAX_BUDGET_BYTES);
        Self { graph, forms, budget_bytes, depth: 0 }
    }

    /// Converts an item. One unknown class anywhere in the value fails all of it.
    pub(crate) fn convert(&mut self, item: Item) -> Result<JavaValue, ReadError> {
        let graph = self.graph;
        // Text is shared here, but whoever prints the value copies each occurrence.
        let text_bytes = if let Item::Text(index) = item { graph.texts[index].len() } else { 0 };
        let cost = size_of::<JavaValue>() + text_bytes;
        if cost > self.budget_bytes {
            return Err(ReadError::Unreadable("the value is too large"));
        }
        self.budget_bytes -= cost;
        match item {
            Item::Null => Ok(JavaValue::Null),
            Item::Bool(flag) => Ok(JavaValue::Bool(flag)),
            Item::Char(character) => Ok(text(character)),
            Item::Int(number) => Ok(JavaValue::Int(number)),
            Item::Float(number) => Ok(JavaValue::Float(number)),
            Item::Text(index) => Ok(JavaValue::Text(JavaText {
                buffer: graph.text_buffer.clone(),
                range: graph.texts[index].clone(),
            })),
            Item::Class(_) => Err(ReadError::UnknownClass("java.lang.Class".into())),
            Item::Object(_) if self.depth == MAX_DEPTH => {
                Err(ReadError::Unreadable("the value contains itself or is nested too deeply"))
            }
            Item::Object(index) => {
                let object = &graph.objects[index];
                let unknown = || ReadError::UnknownClass(printable(graph.class_name(object)));
                let form = self.forms[object.class].ok_or_else(unknown)?;
                self.depth += 1;
                let value = self.convert_object(object, form);
                self.depth -= 1;
                value
            }
        }
    }

    fn convert_object(&mut self, object: &Object, form: Form) -> Result<JavaValue, ReadError> {
        use JavaValue::{List, Map};
        Ok(match form {
            Form::Wrapper(name) => self.field(object, name)?,
            Form::Name => self.convert(*object.items.first().ok_or(UNEXPECTED_FORM)?)?,
            Form::List { leading, trailing } => {
                let items = trimmed(&object.items, leading, trailing)?;
                let mut values = Vec::with_capacity(items.len().min(MAX_RESERVED_ITEMS));
                for item in items {
                    values.push(self.convert(*item)?);
                }
                List(values)
            }
            Form::Map { trailing } => {
                let (pairs, []) = trimmed(&object.items, 0, trailing)?.as_chunks::<2>() else {
                    return Err(UNEXPECTED_FORM);
                };
                let mut entries = Vec::with_capacity(pairs.len().min(MAX_RESERVED_ITEMS));
                for [key, value] in pairs {
                    entries.push((self.convert(*key)?, self.convert(*value)?));
                }
                Map(entries)
            }
            Form::Array(code) if primitive_bytes(code).is_some() => {
                let mut input = Input(&object.bytes);
                let items = std::iter::from_fn(|| input.primitive(code).ok());
                List(items.map(|item| self.convert(item)).collect::<Result<_, _>>()?)
            }
            Form::Array(_) => self.convert_object(object, PLAIN_LIST)?,
            Form::KeysOf(name) => {
                List(self.map_field(object, name)?.into_iter().map(|(key, _)| key).collect())
            }
            Form::ValuesOf(name) => {
                List(self.map_field(object, name)?.into_iter().map(|(_, value)| value).collect())
            }
            Form::Singleton => List(vec![self.field(object, "element")?]),
            Form::SingletonMap => Map(vec![(self.field(object, "k")?, self.field(object, "v")?)]),
            Form::Immutable => match self.int_field(object, "tag")? & 0xff {
                IMMUTABLE_MAP => self.convert_object(object, Form::Map { trailing: 0 })?,
                1..=4 => self.convert_object(object, PLAIN_LIST)?,
                _ => return Err(UNEXPECTED_FORM),
            },
            Form::GuavaMap => match (self.field(object, "keys")?, self.field(object, "values")?) {
                (List(keys), List(values)) if keys.len() == values.len() => {
                    Map(keys.into_iter().zip(values).collect())
                }
                _ => return Err(UNEXPECTED_FORM),
            },
            Form::Vector => {
                let count = usize::try_from(self.int_field(object, "elementCount")?);
                match (self.field(object, "elementData")?, count) {
                    (List(all), Ok(count)) if count <= all.len() => {
                        List(all.into_iter().take(count).collect())
                    }
                    _ => return Err(UNEXPECTED_FORM),
                }
            }
            Form::Uuid => {
                let high = self.int_field(object, "mostSigBits")?;
                let hex = format!("{high:016x}{:016x}", self.int_field(object, "leastSigBits")?);
                text([&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
            }
            Form::Date => JavaValue::Int(i64::from_be_bytes(exact_bytes(object)?)),
            Form::Ipv4 => text(Ipv4Addr::from(self.int_field(object, "address")? as u32)),
            Form::Ipv6 => {
                let array = self
                    .graph
                    .field(object, "ipaddress")
                    .and_then(|array| self.graph.object(array));
                text(Ipv6Addr::from(exact_bytes::<16>(array.ok_or(UNEXPECTED_FORM)?)?))
            }
        })
    }

    fn field(&mut self, object: &Object, name: &str) -> Result<JavaValue, ReadError> {
        self.convert(self.graph.field(object, name).ok_or(UNEXPECTED_FORM)?)
    }

    fn int_field(&mut self, object: &Object, name: &str) -> Result<i64, ReadError> {
        self.field(object, name)?.as_int().ok_or(UNEXPECTED_FORM)
    }

    fn map_field(
        &mut self,
        object: &Object,
        name: &str,
    ) -> Result<Vec<(JavaValue, JavaValue)>, ReadError> {
        match self.field(object, name)? {
            JavaValue::Map(entries) => Ok(entries),
            _ => Err(UNEXPECTED_FORM),
        }
    }
}

fn trimmed(items: &[Item], leading: usize, trailing: usize) -> Result<&[Item], ReadError> {
    let end = items.len().checked_sub(trailing);
    end.and_then(|end| items.get(leading..end)).ok_or(UNEXPECTED_FORM)
}

fn exact_bytes<const N: usize>(object: &Object) -> Result<[u8; N], ReadError> {
    object.bytes.as_slice().try_into().map_err(|_| UNEXPECTED_FORM)
}

fn text(value: impl ToString) -> JavaValue {
    value.to_string().as_str().into()
}
