//! Implements `jmx`, `jmx-change` and `jmx-write`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::{jmx, jmx_change, jmx_write, types},
    host_imports::{ImportResult, accept_or_refuse},
    type_conversion::call_error,
};
use crate::guest_state::GuestState;
use quorate_contract::{JMX_UNAVAILABLE, JmxOperation, wishes};
use quorate_ports::{
    AttributeResult, AttributeWrite, CallError, JmxAnswer, JmxCall, JmxRequest, Scope,
};
use serde_json::{Map, Value, json};

impl jmx::Host for GuestState {
    async fn read(
        &mut self,
        attributes: Vec<jmx::BeanAttribute>,
        options: String,
    ) -> ImportResult<Vec<Result<String, types::Error>>> {
        let names = attributes.into_iter().map(|asked| (asked.bean, asked.attribute)).collect();
        let answer = self.call_jmx("jmx.read", JmxRequest::Read(names), &options).await?;
        Ok(answer.and_then(|answer| match answer {
            JmxAnswer::Values(results) => Ok(results.into_iter().map(attribute_value).collect()),
            JmxAnswer::Names(_) | JmxAnswer::Returned(_) | JmxAnswer::Written { .. } => {
                Err(wrong_answer())
            }
        }))
    }

    async fn names(&mut self, pattern: String, options: String) -> ImportResult<Vec<String>> {
        let request = JmxRequest::Names { pattern, within: None };
        let answer = self.call_jmx("jmx.names", request, &options).await?;
        Ok(answer.and_then(|answer| match answer {
            JmxAnswer::Names(names) => Ok(names),
            JmxAnswer::Values(_) | JmxAnswer::Returned(_) | JmxAnswer::Written { .. } => {
                Err(wrong_answer())
            }
        }))
    }
}

impl jmx_change::Host for GuestState {
    async fn invoke(&mut self, operation: String, options: String) -> ImportResult<String> {
        const NAME: &str = "jmx-change.invoke";
        let calls = self.begin_journalled_call(NAME)?;
        self.count_request(operation.len() + options.len())?;
        let (rules, no_dry_run) = (self.rules(), self.check_no_dry_run("change a node over JMX"));
        let checked = || {
            let operation = read_operation(&operation)
                .map_err(|why| CallError::Invalid(format!("operation: {why}")))?;
            rules.map_or(Ok(()), |rules| rules.check_operation(&operation))?;
            if operation.is_change() {
                no_dry_run?;
            }
            Ok(JmxCall::new(JmxRequest::Invoke(operation), &options)?)
        };
        let answer = match accept_or_refuse(&*calls, NAME, checked).await {
            Ok(call) => calls.jmx(call).await,
            Err(refused) => return Ok(Err(refused)),
        };
        if let Ok(answer) = &answer {
            // One run may load each table of each node of a large backup.
            self.count_as_light()?;
            self.count_journalled(answer.size_bytes())?;
        }
        Ok(answer.map_err(call_error).and_then(|answer| match answer {
            JmxAnswer::Returned(text) => Ok(text),
            JmxAnswer::Values(_) | JmxAnswer::Names(_) | JmxAnswer::Written { .. } => {
                Err(wrong_answer())
            }
        }))
    }
}

impl jmx_write::Host for GuestState {
    async fn set(
        &mut self,
        bean: String,
        attribute: String,
        value: jmx_write::AttributeValue,
    ) -> ImportResult<jmx_write::AttributeChange> {
        const NAME: &str = "jmx-write.set";
        let calls = self.begin_journalled_call(NAME)?;
        let write = AttributeWrite { bean, attribute, json: to_json(value).to_string() };
        self.count_request(write.bean.len() + write.attribute.len() + write.json.len())?;
        let (rules, no_dry_run) = (self.rules(), self.check_no_dry_run("set an attribute"));
        let checked = || {
            let entry = write.scope_entry();
            let call = JmxCall::new(JmxRequest::Set(write), "{}")?;
            rules.map_or(Ok(()), |rules| rules.check_listed(Scope::WritableAttributes, &entry))?;
            no_dry_run.map(|()| call)
        };
        let answer = match accept_or_refuse(&*calls, NAME, checked).await {
            Ok(call) => calls.jmx(call).await,
            Err(refused) => return Ok(Err(refused)),
        };
        self.count_journalled(answer.as_ref().map_or(0, JmxAnswer::size_bytes))?;
        Ok(answer.map_err(call_error).and_then(|answer| {
            let JmxAnswer::Written { before, after } = answer else { return Err(wrong_answer()) };
            Ok(jmx_write::AttributeChange { before: from_json(&before), after: from_json(&after) })
        }))
    }
}

/// NaN and the infinities become null, which no write takes.
fn to_json(value: jmx_write::AttributeValue) -> Value {
    match value {
        jmx_write::AttributeValue::Text(text) => text.into(),
        jmx_write::AttributeValue::Boolean(flag) => flag.into(),
        jmx_write::AttributeValue::Integer(number) => number.into(),
        jmx_write::AttributeValue::Number(number) => number.into(),
    }
}

/// A setter may turn a value into null, which the guest gets as the text `null`.
fn from_json(json: &str) -> jmx_write::AttributeValue {
    match serde_json::from_str(json) {
        Ok(Value::String(text)) => jmx_write::AttributeValue::Text(text),
        Ok(Value::Bool(flag)) => jmx_write::AttributeValue::Boolean(flag),
        _ => (json.parse().map(jmx_write::AttributeValue::Integer).ok())
            .or_else(|| json.parse().map(jmx_write::AttributeValue::Number).ok())
            .unwrap_or_else(|| jmx_write::AttributeValue::Text(json.into())),
    }
}

impl GuestState {
    async fn call_jmx(
        &mut self,
        name: &'static str,
        request: JmxRequest,
        options: &str,
    ) -> ImportResult<JmxAnswer> {
        let calls = self.begin_journalled_call(name)?;
        self.count_request(request.size_bytes() + options.len())?;
        let rules = self.rules_even_in_replay();
        let checked = || {
            let mut call = JmxCall::new(request, options)?;
            rules.map_or(Ok(()), |rules| rules.restrict_beans(&mut call.request)).map(|()| call)
        };
        let answer = match accept_or_refuse(&*calls, name, checked).await {
            Ok(call) => calls.jmx(call).await,
            Err(refused) => return Ok(Err(refused)),
        };
        // The guest now asks nodetool, and that counts. A replay gets the same answer.
        if matches!(&answer, Err(CallError::Other { code, .. }) if code == JMX_UNAVAILABLE) {
            self.count_as_light()?;
        }
        self.count_journalled(answer.as_ref().map_or(0, JmxAnswer::size_bytes))?;
        Ok(answer.map_err(call_error))
    }
}

/// serde would ignore the members of an operation that has none, such as a misplaced `node`.
fn read_operation(text: &str) -> Result<JmxOperation, String> {
    let operation: JmxOperation = wishes::read(text).map_err(|why| why.to_string())?;
    let given: Map<String, Value> = wishes::read(text).map_err(|why| why.to_string())?;
    match given.keys().find(|key| json!(operation).get(key.as_str()).is_none()) {
        Some(key) => Err(format!("unknown field {key:?}")),
        None => Ok(operation),
    }
}

fn attribute_value(result: AttributeResult) -> Result<String, types::Error> {
    match result {
        AttributeResult::Json(text) => Ok(text),
        AttributeResult::Error { code, message } => {
            Err(call_error(CallError::Other { code, message }))
        }
    }
}

fn wrong_answer() -> types::Error {
    let message = "the journal has the answer of another function of `jmx`".into();
    call_error(CallError::Other { code: "contract".into(), message })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_has_no_unknown_members() {
        let read = |rest| read_operation(&format!(r#"{{"operation": "terminate-repairs"{rest}}}"#));
        assert_eq!(read(""), Ok(JmxOperation::TerminateRepairs));
        assert_eq!(read(r#", "node": "n2""#), Err(r#"unknown field "node""#.into()));
    }
}
