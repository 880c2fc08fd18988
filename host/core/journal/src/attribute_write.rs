//! A call of `jmx-write.set`: the attributes and values that it takes, and the meaning of the value
//! that Cassandra shows afterwards.
//!
//! Values are JSON text, since a parsed float could come back from the journal with another last
//! digit.
use crate::{bean_pattern::BeanPattern, bean_secrets::why_withheld};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The start of the domain of each of Cassandra's own beans.
const OWN_DOMAINS: &str = "org.apache.cassandra.";
const MAX_ATTRIBUTE_BYTES: usize = 100;
/// The limit for a value as JSON. It keeps the records of a write inline, where views read them.
const MAX_VALUE_BYTES: usize = 1_500;

/// A new value for one attribute of the run's node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttributeWrite {
    /// The bean's name.
    pub bean: String,
    /// The attribute's name.
    pub attribute: String,
    /// A text, a boolean or a number, as JSON.
    pub json: String,
}

/// The meaning of the value that an attribute has after a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadBack {
    /// The attribute has the new value, or a text that may be Cassandra's spelling of it.
    Applied,
    /// The attribute has a third number. Cassandra may have rounded the new one, or have restarted.
    OtherNumber,
    /// The attribute has its old text, which may be Cassandra's spelling of the new one.
    SameText,
    /// The attribute has its old number or boolean.
    Unchanged,
}

/// Checks that a plugin may be granted this attribute of the beans that match a pattern.
///
/// # Errors
/// Returns the form that the pair must have.
pub(crate) fn check_writable(bean: &str, attribute: &str) -> Result<(), &'static str> {
    let is_name = (1..=MAX_ATTRIBUTE_BYTES).contains(&attribute.len())
        && attribute.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
    if !is_name {
        Err("an attribute's name of letters and digits, without wildcards")
    } else if !bean.starts_with(OWN_DOMAINS) || BeanPattern::parse(bean).is_err() {
        Err("one of Cassandra's own beans, such as org.apache.cassandra.db:type=Tables,*")
    } else if why_withheld(bean, attribute).is_some() {
        Err("an attribute that quorate may read, since the journal keeps its values")
    } else {
        Ok(())
    }
}

impl AttributeWrite {
    /// Returns the new value.
    pub fn value(&self) -> Value {
        serde_json::from_str(&self.json).unwrap_or_default()
    }

    /// Returns the new value as an operator would type it.
    pub fn value_text(&self) -> String {
        typed_text(&self.json)
    }

    /// Returns the entry of `writable-attributes` that would allow exactly this write.
    pub fn scope_entry(&self) -> String {
        scope_entry(&self.bean, &self.attribute)
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        check_writable(&self.bean, &self.attribute).map_err(|form| format!("expected {form}"))?;
        if self.json.len() > MAX_VALUE_BYTES {
            return Err(format!("the value has more than {MAX_VALUE_BYTES} bytes"));
        }
        match self.value() {
            Value::String(_) | Value::Bool(_) | Value::Number(_) => Ok(()),
            Value::Null | Value::Array(_) | Value::Object(_) => {
                Err("the value must be a text, a boolean or a finite number".into())
            }
        }
    }

    /// Checks that the new value is of the attribute's kind, and that the journal can keep the old.
    ///
    /// # Errors
    /// Says what the attribute is or takes.
    pub fn check_replaces(&self, before: &Value) -> Result<(), &'static str> {
        let value = self.value();
        let (fits, needed) = match before {
            Value::String(_) => (value.is_string(), "it takes a text"),
            Value::Bool(_) => (value.is_boolean(), "it takes a boolean"),
            Value::Number(old) if old.is_f64() => (value.is_number(), "it takes a number"),
            Value::Number(_) => (value.is_i64(), "it takes a whole number"),
            Value::Null => (false, "it has no value now, so the change could not be undone"),
            Value::Array(_) | Value::Object(_) => (false, "it is no text, boolean or number"),
        };
        if before.is_string() && before.to_string().len() > MAX_VALUE_BYTES {
            return Err("its present value is too long for the journal");
        }
        fits.then_some(()).ok_or(needed)
    }

    /// Compares the value that was read back with the old one and the new one.
    pub fn judge(&self, before: &Value, after: &Value) -> ReadBack {
        let value = self.value();
        // A `float` keeps only seven digits.
        let short = |value: &Value| value.as_f64().map(|number| number as f32);
        let is_new = *after == value || after.is_f64() && short(after) == short(&value);
        let is_old = comparable_text(&after.to_string()) == comparable_text(&before.to_string());
        match (is_new, is_old, after.is_string()) {
            (true, _, _) | (false, false, true) => ReadBack::Applied,
            (false, false, false) => ReadBack::OtherNumber,
            (false, true, true) => ReadBack::SameText,
            (false, true, false) => ReadBack::Unchanged,
        }
    }
}

pub(crate) fn scope_entry(bean: &str, attribute: &str) -> String {
    format!("{attribute} of {bean}")
}

/// Returns the pattern and the attribute of an entry of `writable-attributes`.
pub(crate) fn split_scope_entry(entry: &str) -> Option<(&str, &str)> {
    entry.split_once(" of ").map(|(attribute, bean)| (bean, attribute))
}

/// Returns a value as an operator would type it.
pub(crate) fn typed_text(json: &str) -> String {
    serde_json::from_str(json).unwrap_or_else(|_| json.to_owned())
}

/// Returns a value as an operator would type it, in a form that can be compared. A text that holds
/// a map gets sorted keys, since Cassandra prints a table's options in an order of each process.
pub(crate) fn comparable_text(json: &str) -> String {
    let text = typed_text(json);
    let map = serde_json::from_str::<BTreeMap<String, String>>(&text);
    map.and_then(|map| serde_json::to_string(&map)).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn write(value: &Value) -> AttributeWrite {
        let bean = "org.apache.cassandra.db:type=A".into();
        AttributeWrite { bean, attribute: "Size".into(), json: value.to_string() }
    }

    #[test]
    fn only_cassandras_plain_attributes_are_writable() {
        assert_eq!(check_writable("org.apache.cassandra.*:*", "Size"), Ok(()));
        for (bean, attribute) in [
            ("java.lang:type=Memory", "Verbose"),
            ("*:type=Tables,*", "Size"),
            ("org.apache.cassandra*:*", "Size"),
            ("org.apache.cassandra.db", "Size"),
            ("org.apache.cassandra.db:*", "*"),
            ("org.apache.cassandra.db:*", "A of b"),
            ("org.apache.cassandra.db:type=Commitlog", "ArchiveCommand"),
        ] {
            assert!(check_writable(bean, attribute).is_err(), "{bean} {attribute}");
        }
    }

    #[test]
    fn value_is_simple_and_of_the_attributes_kind() {
        for value in [json!(null), json!([1]), json!("x".repeat(MAX_VALUE_BYTES))] {
            assert!(write(&value).check().is_err());
        }
        for (before, value, fits) in [
            (json!(1), json!(2), true),
            (json!(0.5), json!(1), true),
            (json!(1), json!(1.5), false),
            (json!(1), json!("2"), false),
            (json!(true), json!(1), false),
            (json!(null), json!("a"), false),
            (json!({"a": "b"}), json!("a"), false),
            (json!("x".repeat(MAX_VALUE_BYTES)), json!("a"), false),
        ] {
            assert_eq!(write(&value).check_replaces(&before).is_ok(), fits, "{before} {value}");
        }
    }

    #[test]
    fn read_back_finds_an_ignored_value() {
        for (before, value, after, expected) in [
            (json!(1), json!(1), json!(1), ReadBack::Applied),
            (json!(1), json!(9), json!(8), ReadBack::OtherNumber),
            (json!(1.0), json!(1), json!(1.0), ReadBack::Applied),
            (json!(1), json!(9), json!(1), ReadBack::Unchanged),
            (json!(false), json!(true), json!(false), ReadBack::Unchanged),
            (json!("a.B"), json!("B"), json!("a.B"), ReadBack::SameText),
            (
                json!(r#"{"a":"1","b":"2"}"#),
                json!("{}"),
                json!(r#"{"b":"2","a":"1"}"#),
                ReadBack::SameText,
            ),
        ] {
            assert_eq!(write(&value).judge(&before, &after), expected, "{value}");
        }
    }
}
