//! Reads and operations of a node's MBeans.
use crate::{CallError, JmxOperation, JmxOptions};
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
