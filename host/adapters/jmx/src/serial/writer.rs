//! Encodes the few kinds of values that calls need. It writes no back references.
use super::{modified_utf8, tag};

const OBJECT_NAME_VERSION: i64 = 1_081_892_073_854_801_359;
const MARSHALLED_OBJECT_VERSION: i64 = 8_988_374_069_173_025_854;
const BOOLEAN_VERSION: i64 = -3_665_804_199_014_368_530;
const HASH_SET_VERSION: i64 = -5_024_744_406_713_321_676;
const ATTRIBUTE_VERSION: i64 = 2_484_220_110_589_082_382;
const INTEGER_VERSION: i64 = 1_360_826_667_806_852_920;
const LONG_VERSION: i64 = 4_290_774_380_558_885_855;
const FLOAT_VERSION: i64 = -2_671_257_302_660_747_028;
const DOUBLE_VERSION: i64 = -9_172_774_392_245_257_468;

/// An argument of an operation, or the new value of an attribute.
#[derive(Clone, Copy)]
pub(crate) enum Argument<'a> {
    Text(&'a str),
    Flag(bool),
    Int(i32),
    Long(i64),
    Float(f32),
    Double(f64),
    SetOfOne(&'a str),
}

impl Argument<'_> {
    /// Returns the type in the operation's signature.
    pub(crate) fn java_type(&self) -> &'static str {
        match self {
            Self::Text(_) => "java.lang.String",
            Self::Flag(_) => "boolean",
            Self::Int(_) => "int",
            Self::Long(_) => "long",
            Self::Float(_) => "float",
            Self::Double(_) => "double",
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
        self.marshalled_object(&inner)
    }

    /// Writes a `MarshalledObject` that holds an `Attribute`.
    pub(crate) fn marshalled_attribute(&mut self, name: &str, value: Argument<'_>) -> &mut Self {
        let mut inner = Self(Vec::with_capacity(256));
        let fields = [("Ljava/lang/String;", "name"), ("Ljava/lang/Object;", "value")];
        inner.raw(&tag::STREAM_HEADER).raw(&[tag::OBJECT]);
        inner.class("javax.management.Attribute", ATTRIBUTE_VERSION, 0, &fields);
        self.marshalled_object(inner.string(name).argument(value))
    }

    fn marshalled_object(&mut self, inner: &Self) -> &mut Self {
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
            Argument::Flag(flag) => self.boxed("Boolean", BOOLEAN_VERSION, "Z").raw(&[flag.into()]),
            Argument::Int(number) => {
                self.boxed("Integer", INTEGER_VERSION, "I").raw(&number.to_be_bytes())
            }
            Argument::Long(number) => {
                self.boxed("Long", LONG_VERSION, "J").raw(&number.to_be_bytes())
            }
            Argument::Float(number) => {
                self.boxed("Float", FLOAT_VERSION, "F").raw(&number.to_be_bytes())
            }
            Argument::Double(number) => {
                self.boxed("Double", DOUBLE_VERSION, "D").raw(&number.to_be_bytes())
            }
            Argument::SetOfOne(text) => {
                self.raw(&[tag::OBJECT]);
                self.class("java.util.HashSet", HASH_SET_VERSION, tag::HAS_WRITE_METHOD, &[]);
                // The capacity, the load factor and the size.
                let header = [16, 0.75_f32.to_bits(), 1].map(u32::to_be_bytes).concat();
                self.raw(&[tag::BLOCK, 12]).raw(&header).string(text).raw(&[tag::END_BLOCK])
            }
        }
    }

    /// Starts a boxed primitive. Java lets a stream omit `Number`, a superclass without fields.
    fn boxed(&mut self, class: &str, version: i64, type_code: &str) -> &mut Self {
        let fields = [(type_code, "value")];
        self.raw(&[tag::OBJECT]).class(&format!("java.lang.{class}"), version, 0, &fields)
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
