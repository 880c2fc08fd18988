//! The real host's side of [`Jmx`] and [`JmxChange`].
use super::{
    Real, asked,
    bindings::quorate::plugin::{jmx, jmx_change},
    call_error, read,
};
use crate::{AttributeValue, BeanValue, CallError, Jmx, JmxChange, JmxOperation, JmxOptions};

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
