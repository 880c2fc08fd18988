//! The scripted host's side of [`Jmx`], [`JmxChange`] and [`JmxWrite`].
use super::{Reply, Scripted};
use crate::{
    AttributeChange, AttributeValue, CallError, JMX_UNAVAILABLE, Jmx, JmxChange, JmxOperation,
    JmxOptions, JmxWrite, SimpleValue,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// Returns the reply to `jmx read`. Each attribute has a value, or an error code such as `no-bean`.
pub fn attribute_values(values: &[Result<Value, &str>]) -> Reply {
    Reply::Json(json!(values))
}

/// Returns the reply to `jmx names`.
pub fn bean_names(names: &[&str]) -> Reply {
    Reply::Json(json!(names))
}

/// Returns the reply to `jmx set BEAN ATTRIBUTE VALUE`.
pub fn attribute_change(before: impl Into<SimpleValue>, after: impl Into<SimpleValue>) -> Reply {
    Reply::Json(json!(AttributeChange { before: before.into(), after: after.into() }))
}

impl Scripted {
    fn answer_jmx<T: DeserializeOwned>(
        &self,
        call: &str,
        options: &JmxOptions,
    ) -> Result<T, CallError> {
        if !self.0.borrow().script.front().is_some_and(|(next, _)| next.starts_with("jmx ")) {
            return Err(CallError::new(JMX_UNAVAILABLE, format!("`{call}` is not scripted")));
        }
        match &options.node {
            Some(node) => self.document(&format!("{call} on {node}")),
            None => self.document(call),
        }
    }
}

impl Jmx for Scripted {
    fn read_attributes(
        &self,
        attributes: &[(&str, &str)],
        options: &JmxOptions,
    ) -> Result<Vec<AttributeValue>, CallError> {
        let words = attributes.iter().map(|(bean, attribute)| format!(" {bean} {attribute}"));
        let call = format!("jmx read{}", String::from_iter(words));
        let values: Vec<Result<Value, String>> = self.answer_jmx(&call, options)?;
        assert_eq!(values.len(), attributes.len(), "`{call}` needs a value for each attribute");
        let error = |code: String| CallError::new(code.as_str(), code.as_str());
        Ok(values.into_iter().map(|value| value.map_err(error)).collect())
    }

    fn bean_names(&self, pattern: &str, options: &JmxOptions) -> Result<Vec<String>, CallError> {
        self.answer_jmx(&format!("jmx names {pattern}"), options)
    }
}

impl JmxChange for Scripted {
    fn invoke(&self, operation: &JmxOperation, options: &JmxOptions) -> Result<Value, CallError> {
        self.answer_jmx(&format!("jmx invoke {operation}"), options)
    }
}

impl JmxWrite for Scripted {
    fn set_attribute(
        &self,
        bean: &str,
        attribute: &str,
        value: impl Into<SimpleValue>,
    ) -> Result<AttributeChange, CallError> {
        let call = format!("jmx set {bean} {attribute} {}", value.into());
        self.answer_jmx(&call, &JmxOptions::default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Host, testing::ok};

    #[test]
    fn set_is_one_call_with_plain_values() {
        let host = Scripted::new([
            ("jmx set d:k=a Name a b", attribute_change("x", "a b")),
            ("jmx set d:k=a Ratio 1.0", attribute_change(0.5, 1.0)),
        ]);
        assert_eq!(host.set_attribute("d:k=a", "Name", "a b").unwrap().before, "x".into());
        assert_eq!(host.set_attribute("d:k=a", "Ratio", 1.0).unwrap().after, 1.0.into());
        assert_eq!(host.set_attribute("d:k=a", "Size", 1).unwrap_err().code, JMX_UNAVAILABLE);
    }

    #[test]
    fn jmx_is_unavailable_unless_scripted_next() {
        let host = Scripted::new([
            ("sleep 1", ok()),
            ("jmx read d:k=a Value", attribute_values(&[Ok(json!(7))])),
            ("jmx read d:k=b Value", attribute_values(&[Err("no-bean")])),
            ("jmx names d:* on n2", bean_names(&["d:k=a"])),
        ]);
        assert_eq!(host.read_attribute("d:k=a", "Value").unwrap_err().code, JMX_UNAVAILABLE);
        host.sleep_ms(1);
        assert_eq!(host.read_attribute("d:k=a", "Value").unwrap(), json!(7));
        assert_eq!(host.read_attribute("d:k=b", "Value").unwrap_err().code, "no-bean");
        let options = JmxOptions::default().with_node("n2");
        assert_eq!(host.bean_names("d:*", &options).unwrap(), ["d:k=a"]);
    }
}
