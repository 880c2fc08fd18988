//! Long values: each is in a journal once, however often it is told of.
use crate::RecordError;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::collections::BTreeMap;

/// Longer values are told of by their digest. In bytes of JSON.
const LONGEST: usize = 4 << 10;

/// A long value, which records behind it name by its digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Blob {
    /// SHA-256 of the text, in hexadecimal.
    pub digest: String,
    /// The value as JSON.
    pub text: String,
}

/// A value in a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Noted<T> {
    /// Itself.
    Here(T),
    /// The digest of a [`Blob`] that comes before.
    Blob(String),
}

impl<T: Serialize> Noted<T> {
    /// Takes a value for a record. Where it is long, the blob that has to come before that record,
    /// unless the journal has it already. `sha256` gives a text's digest in hexadecimal.
    ///
    /// # Errors
    /// A value that JSON has no form for.
    pub fn new(
        value: T,
        sha256: impl FnOnce(&str) -> String,
    ) -> Result<(Self, Option<Blob>), RecordError> {
        let text = serde_json::to_string(&value).map_err(|e| RecordError::written(&e))?;
        if text.len() <= LONGEST {
            return Ok((Self::Here(value), None));
        }
        let digest = sha256(&text);
        Ok((Self::Blob(digest.clone()), Some(Blob { digest, text })))
    }
}

impl<T> Noted<T> {
    /// The value, where it isn't a blob.
    pub fn here(&self) -> Option<&T> {
        match self {
            Self::Here(value) => Some(value),
            Self::Blob(_) => None,
        }
    }
}

impl<T: DeserializeOwned + Clone> Noted<T> {
    /// The value. `blobs` by digest.
    ///
    /// # Errors
    /// The blob isn't there, or is something else.
    pub(crate) fn value(&self, blobs: &BTreeMap<&str, &str>) -> Result<T, RecordError> {
        match self {
            Self::Here(value) => Ok(value.clone()),
            Self::Blob(digest) => {
                let text = blobs.get(digest.as_str()).ok_or_else(|| {
                    RecordError::read(&format!("the blob {digest}, which it names, is missing"))
                })?;
                serde_json::from_str(text).map_err(|e| RecordError::read(&e))
            }
        }
    }
}
