//! Implements `jmx` and `jmx-change`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::{jmx, jmx_change, types},
    host_imports::{ImportResult, accept_or_refuse},
    type_conversion::call_error,
};
use crate::guest_state::GuestState;
use quorate_contract::{JMX_UNAVAILABLE, JmxOperation, wishes};
use quorate_ports::{AttributeResult, CallError, JmxAnswer, JmxCall, JmxRequest};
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
            JmxAnswer::Names(_) | JmxAnswer::Returned(_) => Err(wrong_answer()),
        }))
    }

    async fn names(&mut self, pattern: String, options: String) -> ImportResult<Vec<String>> {
        let request = JmxRequest::Names { pattern, within: None };
        let answer = self.call_jmx("jmx.names", request, &options).await?;
        Ok(answer.and_then(|answer| match answer {
            JmxAnswer::Names(names) => Ok(names),
            JmxAnswer::Values(_) | JmxAnswer::Returned(_) => Err(wrong_answer()),
        }))
    }
}

impl jmx_change::Host for GuestState {
    async fn invoke(&mut self, operation: String, options: String) -> ImportResult<String> {
        const NAME: &str = "jmx-change.invoke";
        let calls = self.begin_journalled_call(NAME)?;
        self.count_request(operation.len() + options.len())?;
        let (rules, is_dry_run_stage) = (self.rules(), self.is_dry_run_stage);
        let checked = || {
            let operation = read_operation(&operation)
                .map_err(|why| CallError::Invalid(format!("operation: {why}")))?;
            rules.map_or(Ok(()), |rules| rules.check_operation(&operation))?;
            if is_dry_run_stage && operation.is_change() {
                let why = format!("a stage in `dry-run-stages` cannot invoke {}", operation.name());
                return Err(CallError::Denied(why));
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
            JmxAnswer::Values(_) | JmxAnswer::Names(_) => Err(wrong_answer()),
        }))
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
