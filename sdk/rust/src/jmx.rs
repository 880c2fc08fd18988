//! Reads, writes and operations of a node's MBeans.
use crate::{CallError, JmxOperation, JmxOptions};
use core::fmt;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The JSON form of an attribute.
pub type BeanValue = Value;

/// The value of one attribute. NaN and the infinities are null. An error has the code `no-bean`,
/// `no-attribute`, `jmx-denied`, `withheld`, or `jmx` if the getter has failed.
pub type AttributeValue = Result<BeanValue, CallError>;

/// The permission `jmx`: to read the beans that the manifest lists. The journal keeps the answers.
pub trait Jmx {
    /// Returns one value for each pair of a bean's name and an attribute's name, in order.
    ///
    /// # Errors
    /// [`JMX_UNAVAILABLE`](crate::JMX_UNAVAILABLE) if only nodetool may be able to read the node,
    /// `unreachable`, `timed-out`, or `jmx` if it gives no answer for another reason. `denied` for
    /// a bean that is not listed, `invalid` or `too-large`.
    fn read_attributes(
        &self,
        attributes: &[(&str, &str)],
        options: &JmxOptions,
    ) -> Result<Vec<AttributeValue>, CallError>;

    /// Returns the sorted names of the listed beans that match a pattern.
    ///
    /// # Errors
    /// Those of [`Self::read_attributes`]; `denied` if no listed bean can match.
    fn bean_names(&self, pattern: &str, options: &JmxOptions) -> Result<Vec<String>, CallError>;

    /// Reads one attribute on the current node.
    ///
    /// # Errors
    /// Those of [`Self::read_attributes`] and of [`AttributeValue`].
    fn read_attribute(&self, bean: &str, attribute: &str) -> AttributeValue {
        let mut values = self.read_attributes(&[(bean, attribute)], &JmxOptions::default())?;
        values.pop().unwrap_or_else(|| Err(CallError::new("contract", "quorate returned no value")))
    }
}

/// The permission `jmx-change`: to invoke the operations that the manifest lists.
pub trait JmxChange {
    /// Invokes an operation at most once, waits for its end, and returns its result.
    ///
    /// # Errors
    /// `lost` if it may have run or may still be running, and `jmx` if it has failed. Nothing has
    /// run after [`JMX_UNAVAILABLE`](crate::JMX_UNAVAILABLE), `unreachable`, `no-bean`,
    /// `no-operation`, `jmx-denied`, `denied` or `invalid`.
    fn invoke(
        &self,
        operation: &JmxOperation,
        options: &JmxOptions,
    ) -> Result<BeanValue, CallError>;
}

/// A value that [`JmxWrite`] can set. quorate converts it to the Java type of the attribute.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum SimpleValue {
    /// A `String`.
    Text(String),
    /// A `boolean`.
    Boolean(bool),
    /// An `int` or a `long`. An attribute with fractions takes it too.
    Integer(i64),
    /// A finite `float` or `double`.
    Number(f64),
}

macro_rules! simple_values {
    ($($variant:ident: $($source:ty),*;)*) => {$($(
        impl From<$source> for SimpleValue {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*)*};
}

simple_values! { Text: &str, &String, String; Boolean: bool; Integer: i32, u32, i64; Number: f64; }

/// A text without quotes, and any other value as JSON.
impl fmt::Display for SimpleValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => f.write_str(text),
            Self::Boolean(flag) => flag.fmt(f),
            Self::Integer(number) => number.fmt(f),
            Self::Number(number) => Value::from(*number).fmt(f),
        }
    }
}

/// The values of an attribute before and after it was set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AttributeChange {
    /// The old value.
    pub before: SimpleValue,
    /// The value that Cassandra shows now. It may spell a text in its own way.
    pub after: SimpleValue,
}

/// The permission `jmx-write`: to set the attributes that the manifest lists in
/// `writable_attributes`, on the current node.
pub trait JmxWrite {
    /// Reads an attribute, sets it at most once, and reads it back.
    ///
    /// # Errors
    /// `lost` if it may have been set. It is unchanged after any other error, such as `jmx` if
    /// Cassandra refuses the value, and `not-applied` if it ignores a number or a boolean.
    fn set_attribute(
        &self,
        bean: &str,
        attribute: &str,
        value: impl Into<SimpleValue>,
    ) -> Result<AttributeChange, CallError>;
}

/// Returns the value of a key in a bean's name. As in Java, a quoted value keeps its quotes.
pub fn bean_property<'a>(name: &'a str, key: &str) -> Option<&'a str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let is_separator = |sign: char| {
        is_quoted ^= sign == '"' && !is_escaped;
        is_escaped = is_quoted && sign == '\\' && !is_escaped;
        sign == ',' && !is_quoted
    };
    let mut properties = name.split_once(':')?.1.split(is_separator);
    properties.find_map(|property| property.strip_prefix(key)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_properties_beside_quoted_commas() {
        let name = r#"d:keyspace=shop,name="a\",key=b\\",key=c"#;
        assert_eq!(bean_property(name, "key"), Some("c"));
        assert_eq!(bean_property(name, "name"), Some(r#""a\",key=b\\""#));
        assert_eq!(bean_property(name, "scope"), None);
    }
}
