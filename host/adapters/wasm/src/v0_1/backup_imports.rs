//! Implements `backups`: each call is parsed, counted and forwarded.
use super::{
    bindings::quorate::plugin::backups,
    host_imports::{ImportResult, accept_or_refuse, job_call},
};
use crate::guest_state::GuestState;
use quorate_contract::{Permission, RingRecord, wishes};
use quorate_ports::{BackupCall, CallError, JobCall};

/// The most records and nodes in one call of `group-rings`, which compares every pair.
const MAX_RING_ITEMS: usize = 8_192;

fn invalid(name: &str, what: impl std::fmt::Display) -> CallError {
    CallError::Invalid(format!("{name}: {what}"))
}

impl backups::Host for GuestState {
    async fn context(&mut self) -> ImportResult<String> {
        self.call_backups("backups.context", 0, || Ok(BackupCall::Context)).await
    }

    async fn group_rings(&mut self, rings: String) -> ImportResult<String> {
        let name = "backups.group-rings";
        let read = || {
            let records: Vec<RingRecord> =
                serde_json::from_str(&rings).map_err(|what| invalid(name, what))?;
            if records.iter().map(|ring| 1 + ring.members.len()).sum::<usize>() > MAX_RING_ITEMS {
                return Err(invalid(name, format!("more than {MAX_RING_ITEMS} records and nodes")));
            }
            Ok(BackupCall::GroupRings(records))
        };
        self.call_backups(name, rings.len(), read).await
    }

    async fn job_state(&mut self, job: String) -> ImportResult<String> {
        self.call_backups("backups.job-state", job.len(), || Ok(BackupCall::JobState(job))).await
    }

    async fn report(&mut self, report: String) -> ImportResult<()> {
        let name = "backups.report";
        let permitted = self.rules().map(|rules| rules.require(Permission::ReportBackups, name));
        let read = || {
            permitted.transpose()?;
            wishes::read(&report).map(BackupCall::Report).map_err(|what| invalid(name, what))
        };
        Ok(self.call_backups(name, report.len(), read).await?.map(drop))
    }
}

impl GuestState {
    async fn call_backups(
        &mut self,
        name: &'static str,
        size: usize,
        read: impl FnOnce() -> Result<BackupCall, CallError> + Send,
    ) -> ImportResult<String> {
        let calls = self.begin_light_call(name)?;
        self.count_request(size)?;
        let answer = match accept_or_refuse(&*calls, name, read).await {
            Ok(call) => job_call(&*calls, JobCall::Backups(call)).await,
            Err(refused) => Err(refused),
        };
        self.count_journalled(answer.as_ref().map_or(0, String::len))?;
        Ok(answer)
    }
}
