//! Implements `repairs`: each call is checked, counted and forwarded.
use super::{
    bindings::quorate::plugin::repairs,
    host_imports::{ImportResult, accept_or_refuse, job_call},
};
use crate::guest_state::GuestState;
use quorate_contract::{Permission, wishes};
use quorate_ports::{CallError, JobCall, RepairCall};

impl repairs::Host for GuestState {
    async fn add(&mut self, repaired: String) -> ImportResult<()> {
        let read = || wishes::read(&repaired).map(RepairCall::Add);
        Ok(self.call_repairs("repairs.add", repaired.len(), read).await?.map(drop))
    }

    async fn remaining(&mut self, query: String) -> ImportResult<String> {
        let read = || wishes::read(&query).map(RepairCall::Remaining);
        let answer = self.call_repairs("repairs.remaining", query.len(), read).await?;
        self.count_journalled(answer.as_ref().map_or(0, String::len))?;
        Ok(answer)
    }

    async fn ring(&mut self, refresh: bool) -> ImportResult<String> {
        self.call_repairs("repairs.ring", 0, || Ok(RepairCall::Ring { refresh })).await
    }
}

impl GuestState {
    async fn call_repairs(
        &mut self,
        name: &'static str,
        size: usize,
        read: impl FnOnce() -> Result<RepairCall, serde_json::Error> + Send,
    ) -> ImportResult<String> {
        let calls = self.begin_light_call(name)?;
        self.count_request(size)?;
        let rules = self.rules();
        let read = || {
            let call = read().map_err(|what| CallError::Invalid(format!("{name}: {what}")))?;
            if let (RepairCall::Add(_), Some(rules)) = (&call, rules) {
                rules.require(Permission::ReportRepairs, name)?;
            }
            Ok(call)
        };
        Ok(match accept_or_refuse(&*calls, name, read).await {
            Ok(call) => job_call(&*calls, JobCall::Repairs(call)).await,
            Err(refused) => Err(refused),
        })
    }
}
