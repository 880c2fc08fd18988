//! Writes the reply to a remote call in Java's serialization. Stack traces and the types of
//! composite values are left out.
use super::java_classes::{self as classes, Class};
use super::java_value::{Answer, Exception, Java, PackedTexts};

const NULL: u8 = 0x70;
const REFERENCE: u8 = 0x71;
const CLASS: u8 = 0x72;
const OBJECT: u8 = 0x73;
const STRING: u8 = 0x74;
const ARRAY: u8 = 0x75;
const BLOCK: u8 = 0x77;
const END: u8 = 0x78;
const LONG_STRING: u8 = 0x7c;
const LOAD_FACTOR: [u8; 4] = 0.75_f32.to_be_bytes();

/// Appends a whole reply to `out`.
pub(super) fn write_reply(out: &mut Vec<u8>, answer: &Answer) {
    let mut encoder = Encoder { out, next_handle: 0x7e_0000, classes: Vec::new() };
    encoder.bytes(b"\x51\xac\xed\x00\x05");
    encoder.block(&[&[if answer.is_ok() { 1 } else { 2 }], &[0; 14]]);
    match answer {
        Ok(value) => encoder.value(value),
        Err(exception) => encoder.exception(exception),
    }
}

struct Encoder<'a> {
    out: &'a mut Vec<u8>,
    next_handle: u32,
    /// The handles of the classes that have been described.
    classes: Vec<(&'static str, u32)>,
}

const fn int(count: usize) -> [u8; 4] {
    (count as u32).to_be_bytes()
}

fn capacity(count: usize) -> usize {
    (count * 4 / 3).next_power_of_two().max(16)
}

impl Encoder<'_> {
    fn bytes(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    fn block(&mut self, parts: &[&[u8]]) {
        let data = parts.concat();
        self.bytes(&[BLOCK, data.len() as u8]);
        self.bytes(&data);
    }

    fn name(&mut self, name: &str) {
        self.bytes(&(name.len() as u16).to_be_bytes());
        self.bytes(name.as_bytes());
    }

    fn string(&mut self, text: &str) {
        let modified = (!text.is_ascii()).then(|| modified_utf8(text));
        let data = modified.as_deref().unwrap_or(text.as_bytes());
        match (data.len() as u64).to_be_bytes() {
            [0, 0, 0, 0, 0, 0, high, low] => self.bytes(&[STRING, high, low]),
            length => {
                self.out.push(LONG_STRING);
                self.bytes(&length);
            }
        }
        self.bytes(data);
        self.next_handle += 1;
    }

    fn reference(&mut self, handle: u32) {
        self.out.push(REFERENCE);
        self.bytes(&handle.to_be_bytes());
    }

    fn class(&mut self, class: &Class) {
        if let Some(&(_, handle)) = self.classes.iter().find(|(name, _)| *name == class.name) {
            return self.reference(handle);
        }
        self.classes.push((class.name, self.next_handle));
        self.next_handle += 1;
        self.out.push(CLASS);
        self.name(class.name);
        self.bytes(&class.serial_version.to_be_bytes());
        self.bytes(&[2 + u8::from(class.has_write_method), 0, class.fields.len() as u8]);
        for (kind, name) in class.fields {
            self.out.push(kind.as_bytes()[0]);
            self.name(name);
            if kind.len() > 1 {
                self.string(kind);
            }
        }
        // RMI annotates each class with its code base.
        self.bytes(&[NULL, END]);
        match class.parent {
            Some(parent) => self.class(parent),
            None => self.out.push(NULL),
        }
    }

    /// Begins an object or an array, whose data starts with `first_bytes`.
    fn instance(&mut self, class: &Class, first_bytes: &[u8]) {
        self.out.push(if class.name.starts_with('[') { ARRAY } else { OBJECT });
        self.class(class);
        self.next_handle += 1;
        self.bytes(first_bytes);
    }

    fn begin_list(&mut self, count: usize) {
        self.instance(&classes::ARRAY_LIST, &int(count));
        self.block(&[&int(count)]);
    }

    fn begin_map(&mut self, count: usize) {
        let buckets = capacity(count);
        self.instance(&classes::HASH_MAP, &[LOAD_FACTOR, int(buckets / 4 * 3)].concat());
        self.block(&[&int(buckets), &int(count)]);
    }

    fn texts(&mut self, texts: &PackedTexts) {
        let mut rest = texts.joined.as_str();
        for length in &texts.lengths {
            let (text, after) = rest.split_at(*length);
            self.string(text);
            rest = after;
        }
        self.out.push(END);
    }

    fn items(&mut self, items: &[Java]) {
        items.iter().for_each(|item| self.value(item));
        self.out.push(END);
    }

    fn entries(&mut self, entries: &[(impl AsRef<str>, Java)]) {
        for (key, value) in entries {
            self.string(key.as_ref());
            self.value(value);
        }
        self.out.push(END);
    }

    fn value(&mut self, value: &Java) {
        match value {
            Java::Void => {}
            Java::Null => self.out.push(NULL),
            Java::Bool(flag) => self.instance(&classes::BOOLEAN, &[u8::from(*flag)]),
            Java::Int(number) => self.instance(&classes::INTEGER, &number.to_be_bytes()),
            Java::Long(number) => self.instance(&classes::LONG, &number.to_be_bytes()),
            Java::Double(number) => self.instance(&classes::DOUBLE, &number.to_be_bytes()),
            Java::Text(text) => self.string(text),
            Java::List(items) => {
                self.begin_list(items.len());
                self.items(items);
            }
            Java::TextList(texts) => {
                self.begin_list(texts.lengths.len());
                self.texts(texts);
            }
            Java::Set(items) => {
                self.instance(&classes::HASH_SET, &[]);
                self.block(&[&int(capacity(items.len())), &LOAD_FACTOR, &int(items.len())]);
                self.items(items);
            }
            Java::Map(entries) => {
                self.begin_map(entries.len());
                self.entries(entries);
            }
            Java::TextMap(texts) => {
                self.begin_map(texts.lengths.len() / 2);
                self.texts(texts);
            }
            Java::Composite(entries) => {
                self.instance(&classes::COMPOSITE, &[NULL]);
                self.instance(&classes::TREE_MAP, &[NULL]);
                self.block(&[&int(entries.len())]);
                self.entries(entries);
            }
            Java::CompositeArray(items) => {
                self.instance(&classes::COMPOSITE_ARRAY, &int(items.len()));
                items.iter().for_each(|item| self.value(item));
            }
            Java::ObjectName(name) => {
                self.instance(&classes::OBJECT_NAME, &[]);
                self.string(name);
                self.out.push(END);
            }
            Java::Attributes(attributes) => {
                self.instance(&classes::ATTRIBUTE_LIST, &int(attributes.len()));
                self.block(&[&int(attributes.len())]);
                for (name, value) in attributes {
                    self.instance(&classes::ATTRIBUTE, &[]);
                    self.string(name);
                    self.value(value);
                }
                self.out.push(END);
            }
            Java::Stub { class, port, object } => {
                self.instance(class, &[]);
                let host = b"\x00\x0bUnicastRef2\x00\x00\x09127.0.0.1";
                self.block(&[host, &int((*port).into()), &object.to_be_bytes(), &[0; 14], &[1]]);
                self.out.push(END);
            }
        }
    }

    fn exception(&mut self, exception: &Exception) {
        // The exceptions of RMI and JMX keep their cause in a field of their own.
        let mut lineage = std::iter::successors(Some(exception.class), |class| class.parent);
        let has_own_field = lineage.any(|class| class.parent.is_some() && !class.fields.is_empty());
        self.instance(exception.class, &[]);
        match &exception.cause {
            Some(cause) if !has_own_field => self.exception(cause),
            // An exception without a cause refers to itself.
            _ => self.reference(self.next_handle - 1),
        }
        self.string(&exception.message);
        self.out.push(END);
        match &exception.cause {
            _ if !has_own_field => {}
            Some(cause) => self.exception(cause),
            None => self.out.push(NULL),
        }
    }
}

fn modified_utf8(text: &str) -> Vec<u8> {
    let tail = |bits: u16| 0x80 | (bits & 0x3f) as u8;
    let encode = |unit: u16| match unit {
        1..0x80 => vec![unit as u8],
        0 | 0x80..0x800 => vec![0xc0 | (unit >> 6) as u8, tail(unit)],
        _ => vec![0xe0 | (unit >> 12) as u8, tail(unit >> 6), tail(unit)],
    };
    text.encode_utf16().flat_map(encode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packed_texts_encode_like_single_ones() {
        let encode = |list: Java, map: Java| {
            // The second number refers to its class by a handle, which counts all strings.
            let value = Java::Set(vec![list, map, Java::Int(1), Java::Int(2)]);
            let mut out = Vec::new();
            write_reply(&mut out, &Ok(value));
            out
        };
        let texts = ["a", "", "Zürich"];
        let list = Java::List(texts.map(Java::text).into());
        let map = Java::Map(vec![("key".into(), Java::text("value"))]);
        let packed = encode(Java::texts(texts), Java::text_map([("key", "value")]));
        assert_eq!(packed, encode(list, map));
    }

    #[test]
    fn replies_equal_those_of_a_real_node() {
        /// The header ends with an id that differs in every reply.
        const HEADER: usize = 22;
        let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/cassandra/samples/jmx");
        let releases = vec![("5.0.4".into(), Java::texts(["127.0.1.1:7000"]))];
        for (name, value) in [
            ("compactions", Java::Int(0)),
            ("data_center", Java::text("dc1")),
            ("pending_hints", Java::List(Vec::new())),
            ("release_versions", Java::Map(releases)),
            ("streams", Java::Set(Vec::new())),
        ] {
            let real = std::fs::read(format!("{samples}/5.0.4/{name}.bin")).unwrap();
            let mut own = Vec::new();
            write_reply(&mut own, &Ok(value));
            assert_eq!((&own[..8], &own[HEADER..]), (&real[..8], &real[HEADER..]), "{name}");
        }
    }
}
