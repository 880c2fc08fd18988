//! The forms that the bytes of a call have in JSON.

/// Serialises bytes as a string if they are UTF-8, and otherwise as an object of octets.
pub(crate) mod text {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum EncodedText {
        Utf8(String),
        Other {
            #[serde(with = "super::octets")]
            octets: Vec<u8>,
        },
    }

    pub(crate) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(bytes) {
            Ok(text) => to.serialize_str(text),
            Err(_) => EncodedText::Other { octets: bytes.to_vec() }.serialize(to),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        Ok(match EncodedText::deserialize(from)? {
            EncodedText::Utf8(text) => text.into_bytes(),
            EncodedText::Other { octets } => octets,
        })
    }
}

/// Serialises bytes as a string with one character per byte, so that ASCII stays readable. If that
/// would more than double the size, writes an object with Base64 instead.
pub(crate) mod octets {
    use data_encoding::BASE64;
    use serde::{
        Deserializer, Serializer,
        de::{Error, MapAccess, Visitor},
        ser::SerializeMap,
    };
    use std::fmt;

    const BASE64_KEY: &str = "base64";

    /// Returns the length in JSON of the form with one character per byte.
    fn json_length(bytes: &[u8]) -> usize {
        let one = |byte: &u8| match byte {
            b'\n' | b'\r' | b'\t' | b'"' | b'\\' | 0x80.. => 2,
            0..b' ' => 6,
            _ => 1,
        };
        bytes.iter().map(one).sum()
    }

    pub(crate) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        if json_length(bytes) <= 2 * bytes.len() {
            return to.serialize_str(&bytes.iter().map(|b| char::from(*b)).collect::<String>());
        }
        let mut map = to.serialize_map(Some(1))?;
        map.serialize_entry(BASE64_KEY, &BASE64.encode(bytes))?;
        map.end()
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        from.deserialize_any(OctetsVisitor)
    }

    struct OctetsVisitor;

    impl<'de> Visitor<'de> for OctetsVisitor {
        type Value = Vec<u8>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("bytes as characters or Base64")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<Vec<u8>, E> {
            if text.is_ascii() {
                return Ok(text.into());
            }
            let byte = |c: char| u8::try_from(c).map_err(|_| E::custom("not a byte"));
            text.chars().map(byte).collect()
        }

        fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Vec<u8>, M::Error> {
            match map.next_entry::<String, String>()? {
                Some((name, text)) if name == BASE64_KEY => {
                    BASE64.decode(text.as_bytes()).map_err(M::Error::custom)
                }
                _ => Err(M::Error::custom("not bytes")),
            }
        }
    }
}
