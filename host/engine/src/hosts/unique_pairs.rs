//! Reads a JSON object whose keys are nodes, and rejects a node that appears twice.
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use std::{fmt, marker::PhantomData};

/// The members of a JSON object, in order. A duplicate name is an error; plain JSON would let the
/// last one win.
pub(crate) struct UniquePairs<T>(pub(crate) Vec<(String, T)>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for UniquePairs<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Members<T>(PhantomData<T>);
        impl<'de, T: Deserialize<'de>> Visitor<'de> for Members<T> {
            type Value = UniquePairs<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object of nodes and hosts")
            }
            fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<UniquePairs<T>, M::Error> {
                let mut pairs: Vec<(String, T)> = Vec::new();
                while let Some((node, host)) = map.next_entry::<String, T>()? {
                    if pairs.iter().any(|(earlier, _)| *earlier == node) {
                        let what = format!("duplicate key {node:?}");
                        return Err(serde::de::Error::custom(what));
                    }
                    pairs.push((node, host));
                }
                Ok(UniquePairs(pairs))
            }
        }
        deserializer.deserialize_map(Members(PhantomData))
    }
}
