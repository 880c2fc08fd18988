//! The real host's side of [`Jmx`], [`JmxChange`] and [`JmxWrite`].
use super::{
    Real, asked,
    bindings::quorate::plugin::{jmx, jmx_change, jmx_write},
    call_error, read,
};
use crate::{
    AttributeChange, AttributeValue, BeanValue, CallError, Jmx, JmxChange, JmxOperation,
    JmxOptions, JmxWrite, SimpleValue,
};

impl JmxWrite for Real {
    fn set_attribute(
        &self,
        bean: &str,
        attribute: &str,
        value: impl Into<SimpleValue>,
    ) -> Result<AttributeChange, CallError> {
        let value = match value.into() {
            SimpleValue::Text(text) => jmx_write::AttributeValue::Text(text),
            SimpleValue::Boolean(flag) => jmx_write::AttributeValue::Boolean(flag),
            SimpleValue::Integer(number) => jmx_write::AttributeValue::Integer(number),
            SimpleValue::Number(number) => jmx_write::AttributeValue::Number(number),
        };
        let change = jmx_write::set(bean, attribute, &value).map_err(call_error)?;
        Ok(AttributeChange {
            before: simple_value(change.before),
            after: simple_value(change.after),
        })
    }
}

fn simple_value(value: jmx_write::AttributeValue) -> SimpleValue {
    match value {
        jmx_write::AttributeValue::Text(text) => SimpleValue::Text(text),
        jmx_write::AttributeValue::Boolean(flag) => SimpleValue::Boolean(flag),
        jmx_write::AttributeValue::Integer(number) => SimpleValue::Integer(number),
        jmx_write::AttributeValue::Number(number) => SimpleValue::Number(number),
    }
}

impl JmxChange for Real {
    fn invoke(
        &self,
        operation: &JmxOperation,
        options: &JmxOptions,
    ) -> Result<BeanValue, CallError> {
        read("an operation's result", jmx_change::invoke(&asked(operation)?, &asked(options)?))
    }
}

impl Jmx for Real {
    fn read_attributes(
        &self,
        attributes: &[(&str, &str)],
        options: &JmxOptions,
    ) -> Result<Vec<AttributeValue>, CallError> {
        let attributes = attributes.iter().map(|&(bean, attribute)| jmx::BeanAttribute {
            bean: bean.into(),
            attribute: attribute.into(),
        });
        let values =
            jmx::read(&Vec::from_iter(attributes), &asked(options)?).map_err(call_error)?;
        Ok(values.into_iter().map(|value| read("an attribute", value)).collect())
    }

    fn bean_names(&self, pattern: &str, options: &JmxOptions) -> Result<Vec<String>, CallError> {
        jmx::names(pattern, &asked(options)?).map_err(call_error)
    }
}
