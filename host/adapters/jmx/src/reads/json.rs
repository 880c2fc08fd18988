//! Reads any attribute as JSON, for plugins.
use super::beans::{NodeBeans, ReadFailure, ReadResult, list_of};
use crate::{
    rmi::{ReadError, Request},
    value::JavaValue,
};
use quorate_ports::BeanError;
use serde_json::Value;

pub(crate) async fn attributes(
    node: &NodeBeans,
    attributes: &[(String, String)],
) -> ReadResult<Vec<Result<Value, BeanError>>> {
    let requests: Vec<Request<'_>> =
        attributes.iter().map(|(bean, name)| Request::Attribute { bean, name }).collect();
    let replies = node.session.batch(&requests, node.timeout).await?;
    Ok(replies.into_iter().map(|reply| to_json(&reply.map_err(bean_error)?)).collect())
}

pub(crate) async fn names(
    node: &NodeBeans,
    pattern: &str,
) -> ReadResult<Result<Vec<String>, BeanError>> {
    match node.session.read(Request::Names { pattern }, node.timeout).await? {
        Err(error) => Ok(Err(bean_error(error))),
        Ok(names) => list_of(&names, |name| name.as_text().map(str::to_owned))
            .map(Ok)
            .ok_or(ReadFailure::Unexpected("queryNames")),
    }
}

pub(crate) fn bean_error(error: ReadError) -> BeanError {
    if error.is_missing_bean() {
        BeanError::MissingBean
    } else if error.is_missing_member() {
        BeanError::MissingAttribute
    } else if error.is_denied() {
        BeanError::Denied(public_text(&error))
    } else {
        BeanError::Failed(public_text(&error))
    }
}

/// Leaves out an exception's message, which may quote a secret in any form.
fn public_text(error: &ReadError) -> String {
    let ReadError::Thrown(exception) = error else { return error.to_string() };
    exception.chain.last().map(|cause| cause.class.clone()).unwrap_or_default()
}

/// Converts a value. NaN and the infinities become null.
pub(crate) fn to_json(value: &JavaValue) -> Result<Value, BeanError> {
    Ok(match value {
        JavaValue::Null => Value::Null,
        JavaValue::Bool(flag) => Value::from(*flag),
        JavaValue::Int(number) => Value::from(*number),
        JavaValue::Float(number) => Value::from(*number),
        JavaValue::Text(text) => Value::from(&**text),
        JavaValue::List(items) => items.iter().map(to_json).collect::<Result<_, _>>()?,
        JavaValue::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| Ok((to_key(key)?, to_json(value)?)));
            Value::Object(entries.collect::<Result<_, BeanError>>()?)
        }
    })
}

/// Returns a text as it is, and any other key as its JSON. Maps inside of keys are refused, because
/// each level would double the escapes.
fn to_key(key: &JavaValue) -> Result<String, BeanError> {
    if has_map(key) {
        return Err(BeanError::Failed("the keys of this map have no form in JSON".into()));
    }
    key.as_text().map_or_else(|| Ok(to_json(key)?.to_string()), |text| Ok(text.to_owned()))
}

fn has_map(value: &JavaValue) -> bool {
    value.as_map().is_some() || value.as_list().is_some_and(|items| items.iter().any(has_map))
}
