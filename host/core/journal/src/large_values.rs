//! Long values in records. Each is stored once in a journal, and records refer to it by digest.
use crate::RecordError;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::collections::BTreeMap;

/// The longest JSON text that is stored inline. Longer values become blobs.
const MAX_INLINE_BYTES: usize = 4 << 10;

/// A long value. Later records refer to it by its digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Blob {
    /// SHA-256 of the text, in hexadecimal.
    pub digest: String,
    /// The value as JSON.
    pub text: String,
}

/// A value in a record, either inline or as a reference to a blob.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RecordValue<T> {
    /// The value itself.
    #[serde(rename = "here")]
    Inline(T),
    /// The digest of an earlier [`Blob`].
    Blob(String),
}

impl<T: Serialize> RecordValue<T> {
    /// Wraps a value for a record. For a long value, also returns the blob that must precede that
    /// record, unless the journal has it already. `sha256` returns a text's digest in hexadecimal.
    ///
    /// # Errors
    /// The value cannot be serialised as JSON.
    pub fn new(
        value: T,
        sha256: impl FnOnce(&str) -> String,
    ) -> Result<(Self, Option<Blob>), RecordError> {
        let text = serde_json::to_string(&value).map_err(|e| RecordError::unwritable(&e))?;
        if text.len() <= MAX_INLINE_BYTES {
            return Ok((Self::Inline(value), None));
        }
        let digest = sha256(&text);
        Ok((Self::Blob(digest.clone()), Some(Blob { digest, text })))
    }
}

impl<T> RecordValue<T> {
    /// Returns the value, or `None` if it is stored as a blob.
    pub fn as_inline(&self) -> Option<&T> {
        match self {
            Self::Inline(value) => Some(value),
            Self::Blob(_) => None,
        }
    }
}

impl<T: DeserializeOwned + Clone> RecordValue<T> {
    /// Returns the value, looking it up by digest in `blobs` if necessary.
    ///
    /// # Errors
    /// The blob is missing or has another type.
    pub(crate) fn resolve(&self, blobs: &BTreeMap<&str, &str>) -> Result<T, RecordError> {
        match self {
            Self::Inline(value) => Ok(value.clone()),
            Self::Blob(digest) => {
                let text = blobs.get(digest.as_str()).ok_or_else(|| {
                    RecordError::unreadable(&format!(
                        "it refers to blob {digest}, which is missing"
                    ))
                })?;
                serde_json::from_str(text).map_err(|e| RecordError::unreadable(&e))
            }
        }
    }
}
