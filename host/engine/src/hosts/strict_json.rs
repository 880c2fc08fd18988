//! JSON parsing that detects duplicate names in objects. A plain parser silently lets the last one
//! win.
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// A JSON value whose objects keep all members in order, including duplicates.
pub(crate) enum OrderedJson {
    /// Neither a list nor an object.
    Scalar(Value),
    /// A list.
    List(Vec<OrderedJson>),
    /// An object.
    Object(Vec<(String, OrderedJson)>),
}

impl OrderedJson {
    /// Converts to a plain JSON value.
    ///
    /// # Errors
    /// Returns the path of a duplicate name.
    pub(crate) fn into_value(self) -> Result<Value, String> {
        match self {
            Self::Scalar(value) => Ok(value),
            Self::List(values) => values.into_iter().map(Self::into_value).collect(),
            Self::Object(members) => {
                let mut object = Map::new();
                for (name, value) in members {
                    let value = value.into_value().map_err(|inner| format!("{name}.{inner}"))?;
                    if object.contains_key(&name) {
                        return Err(name);
                    }
                    object.insert(name, value);
                }
                Ok(Value::Object(object))
            }
        }
    }
}

impl<'de> Deserialize<'de> for OrderedJson {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor)
    }
}

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = OrderedJson;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(Value::Null))
    }

    fn visit_bool<E>(self, value: bool) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(value.into()))
    }

    fn visit_str<E>(self, value: &str) -> Result<OrderedJson, E> {
        Ok(OrderedJson::Scalar(value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<OrderedJson, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = list.next_element()? {
            values.push(value);
        }
        Ok(OrderedJson::List(values))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<OrderedJson, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = object.next_entry()? {
            members.push(member);
        }
        Ok(OrderedJson::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicate_name_is_reported_with_its_path() {
        let value = |text: &str| serde_json::from_str::<OrderedJson>(text).unwrap().into_value();
        let plain = r#"{"a": [1, -2, 0.5, null, true, "x"], "b": {"a": {}}}"#;
        assert_eq!(value(plain).unwrap(), serde_json::from_str::<Value>(plain).unwrap());
        for (text, twice) in
            [(r#"{"a": 1, "b": 2, "a": 1}"#, "a"), (r#"{"a": [{"b": {"c": 1, "c": 2}}]}"#, "a.b.c")]
        {
            assert_eq!(value(text).unwrap_err(), twice, "{text}");
        }
    }
}
