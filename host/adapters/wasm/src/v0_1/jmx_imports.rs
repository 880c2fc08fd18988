//! Implements `jmx`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::{jmx, types},
    host_imports::{ImportResult, accept_or_refuse},
    type_conversion::call_error,
};
use crate::guest_state::GuestState;
use quorate_contract::JMX_UNAVAILABLE;
use quorate_ports::{AttributeResult, CallError, JmxAnswer, JmxCall, JmxRequest};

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
            JmxAnswer::Names(_) => Err(wrong_answer()),
        }))
    }

    async fn names(&mut self, pattern: String, options: String) -> ImportResult<Vec<String>> {
        let request = JmxRequest::Names { pattern, within: None };
        let answer = self.call_jmx("jmx.names", request, &options).await?;
        Ok(answer.and_then(|answer| match answer {
            JmxAnswer::Names(names) => Ok(names),
            JmxAnswer::Values(_) => Err(wrong_answer()),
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
