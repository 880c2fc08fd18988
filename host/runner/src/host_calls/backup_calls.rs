//! The calls of `backups`: journals reports, and answers questions about rings and other jobs.
use super::{call_error, call_log::CallLog, node_access::NodeAccess, to_json};
use quorate_contract::BackupReport;
use quorate_journal::{
    BackupCall, CallAnswer, CallRequest, JobCall, Record,
    coverage::{JobStores, backup_context, group_rings},
};
use quorate_ports::{BackupHistory, CallError, JobId};
use serde_json::Value;
use std::sync::Arc;

/// The parts of a run that these calls need.
pub(super) struct BackupCalls {
    pub(super) history: Option<Arc<dyn BackupHistory>>,
    pub(super) stores: JobStores,
    pub(super) access: Arc<NodeAccess>,
    pub(super) log: Arc<CallLog>,
}

impl BackupCalls {
    /// Answers a call, and journals the answer.
    pub(super) async fn answer(&self, call: &BackupCall) -> Result<Value, CallError> {
        let result = self.result_of(call).await;
        let request = CallRequest::Job(JobCall::Backups(call.clone()));
        let answer = CallAnswer::Job(result.clone());
        if let BackupCall::Report(report) = call {
            self.write_report(request, answer, report.clone()).await?;
        } else {
            self.log.buffer_answer(request, answer).await?;
        }
        result
    }

    async fn result_of(&self, call: &BackupCall) -> Result<Value, CallError> {
        let topology = self.access.locator.topology();
        let missing =
            || call_error("journal", "this job has no access to the cluster's history".to_owned());
        let history = self.history.as_deref().ok_or_else(missing);
        match call {
            BackupCall::Context => {
                let history = history?;
                let known = history.history(topology.identity()).await?;
                let drills = known.map(|known| known.drills).unwrap_or_default();
                let context = backup_context(&topology, history.has_approvals());
                to_json(drills.added_to(context, &self.stores))
            }
            BackupCall::GroupRings(records) => {
                let known = history?.history(topology.identity()).await?;
                to_json(group_rings(&topology, known.as_ref(), records))
            }
            BackupCall::JobState(job) => {
                to_json(history?.job_state(topology.identity(), JobId(job.clone())).await?)
            }
            BackupCall::Report(_) => Ok(Value::Null),
        }
    }

    /// Journals the report together with the answer, so that no replay adds it again.
    async fn write_report(
        &self,
        request: CallRequest,
        answer: CallAnswer,
        report: Box<BackupReport>,
    ) -> Result<(), CallError> {
        let mut records = Vec::new();
        self.log.push_answer(self.log.next_call(), Some(request), answer, &mut records)?;
        records.push(Record::BackupReported { node: self.access.node, report });
        self.log.write(records).await
    }
}
