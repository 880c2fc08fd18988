//! Encodes the few kinds of values that calls need. It writes no back references.
use super::{modified_utf8, tag};

const OBJECT_NAME_VERSION: i64 = 1_081_892_073_854_801_359;
const MARSHALLED_OBJECT_VERSION: i64 = 8_988_374_069_173_025_854;
const BOOLEAN_VERSION: i64 = -3_665_804_199_014_368_530;
const HASH_SET_VERSION: i64 = -5_024_744_406_713_321_676;

/// An argument of an operation.
#[derive(Clone, Copy)]
pub(crate) enum Argument<'a> {
    Text(&'a str),
    Flag(bool),
    SetOfOne(&'a str),
}

impl Argument<'_> {
    /// Returns the type in the operation's signature.
    pub(crate) fn java_type(&self) -> &'static str {
        match self {
            Self::Text(_) => "java.lang.String",
            Self::Flag(_) => "boolean",
            Self::SetOfOne(_) => "java.util.Set",
        }
    }
}

/// The bytes written so far.
#[derive(Default)]
pub(crate) struct Writer(pub(crate) Vec<u8>);

impl Writer {
    pub(crate) fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn null(&mut self) -> &mut Self {
        self.raw(&[tag::NULL])
    }

    pub(crate) fn string(&mut self, text: &str) -> &mut Self {
        if text.is_ascii() && !text.contains('\0') {
            return self.string_header(text.len()).raw(text.as_bytes());
        }
        self.string_header(modified_utf8::encode(text).count());
        self.0.extend(modified_utf8::encode(text));
        self
    }

    /// Writes a `String[]`.
    pub(crate) fn strings(&mut self, texts: &[&str]) -> &mut Self {
        self.array_header("[Ljava.lang.String;", texts.len());
        texts.iter().fold(self, |writer, text| writer.string(text))
    }

    /// Writes the name of a bean, or a pattern.
    pub(crate) fn object_name(&mut self, name: &str) -> &mut Self {
        self.raw(&[tag::OBJECT]);
        self.class("javax.management.ObjectName", OBJECT_NAME_VERSION, tag::HAS_WRITE_METHOD, &[]);
        self.string(name).raw(&[tag::END_BLOCK])
    }

    /// Writes the arguments of an operation: a `MarshalledObject` that holds an `Object[]`.
    pub(crate) fn marshalled(&mut self, arguments: &[Argument<'_>]) -> &mut Self {
        let mut inner = Self(Vec::with_capacity(128));
        inner.raw(&tag::STREAM_HEADER).array_header("[Ljava.lang.Object;", arguments.len());
        for argument in arguments {
            inner.argument(*argument);
        }
        let fields = [("I", "hash"), ("[B", "locBytes"), ("[B", "objBytes")];
        self.raw(&[tag::OBJECT]).class(
            "java.rmi.MarshalledObject",
            MARSHALLED_OBJECT_VERSION,
            0,
            &fields,
        );
        self.raw(&[0; 4]).null().array_header("[B", inner.0.len()).raw(&inner.0)
    }

    fn argument(&mut self, argument: Argument<'_>) -> &mut Self {
        match argument {
            Argument::Text(text) => self.string(text),
            Argument::Flag(flag) => self
                .raw(&[tag::OBJECT])
                .class("java.lang.Boolean", BOOLEAN_VERSION, 0, &[("Z", "value")])
                .raw(&[flag.into()]),
            Argument::SetOfOne(text) => {
                self.raw(&[tag::OBJECT]);
                self.class("java.util.HashSet", HASH_SET_VERSION, tag::HAS_WRITE_METHOD, &[]);
                // The capacity, the load factor and the size.
                let header = [16, 0.75_f32.to_bits(), 1].map(u32::to_be_bytes).concat();
                self.raw(&[tag::BLOCK, 12]).raw(&header).string(text).raw(&[tag::END_BLOCK])
            }
        }
    }

    /// Starts an array. Java does not check the version of an array's class.
    pub(crate) fn array_header(&mut self, class: &str, length: usize) -> &mut Self {
        self.raw(&[tag::ARRAY]).class(class, 0, 0, &[]).raw(&(length as u32).to_be_bytes())
    }

    /// Describes a serializable class without a superclass. A field is its type and its name.
    pub(crate) fn class(
        &mut self,
        name: &str,
        version: i64,
        flags: u8,
        fields: &[(&str, &str)],
    ) -> &mut Self {
        self.raw(&[tag::CLASS_DESC]).identifier(name).raw(&version.to_be_bytes());
        self.raw(&[tag::SERIALIZABLE | flags]).raw(&(fields.len() as u16).to_be_bytes());
        for (descriptor, name) in fields {
            self.raw(&descriptor.as_bytes()[..1]).identifier(name);
            if descriptor.len() > 1 {
                self.string(descriptor);
            }
        }
        // RMI expects a code base in every class's annotation. The second null is the superclass.
        self.null().raw(&[tag::END_BLOCK]).null()
    }

    /// Writes a short ASCII name with its length.
    pub(crate) fn identifier(&mut self, name: &str) -> &mut Self {
        self.raw(&(name.len() as u16).to_be_bytes()).raw(name.as_bytes())
    }

    fn string_header(&mut self, length: usize) -> &mut Self {
        match u16::try_from(length) {
            Ok(length) => self.raw(&[tag::STRING]).raw(&length.to_be_bytes()),
            Err(_) => self.raw(&[tag::LONG_STRING]).raw(&(length as u64).to_be_bytes()),
        }
    }
}
