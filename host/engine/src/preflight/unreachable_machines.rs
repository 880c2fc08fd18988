//! Keeps a local command from switching on a dead machine by accident.
//!
//! Such a command needs no login, but the checks before a start do. Cassandra could then start at
//! boot with an empty disk, or after `gc_grace_seconds`.
use super::{PreflightContext, preflight_error};
use crate::EngineError;
use quorate_journal::{ExecutionSite, JobDefinition};
use quorate_ring::NodeId;
use quorate_schedule::{PreflightIssueKind, preflight_issues};
use std::collections::BTreeSet;

impl PreflightContext<'_> {
    /// Checks the nodes on which a job that takes nodes down has not begun.
    ///
    /// # Errors
    /// A down node's machine does not answer. A job on only that node is meant for it, and runs.
    pub(super) async fn check_machines_of_local_job(
        &self,
        job: &JobDefinition,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<(), EngineError> {
        let down = nodes & &self.down();
        let can_log_in = matches!(job.execution_site, ExecutionSite::Local { nodetool: false, .. });
        if !can_log_in || job.targets.len() == 1 || down.is_empty() {
            return Ok(());
        }
        let report = self.probe_nodes(&down, BTreeSet::new(), false, None).await?;
        let mut issues = preflight_issues(&report);
        issues.retain(|issue| issue.kind == PreflightIssueKind::Unreachable);
        if issues.is_empty() {
            return Ok(());
        }
        let hint = "if your command should switch such a machine on, run it on that node alone";
        Err(preflight_error(&issues, &self.keys(), job.targets.len()).hint(hint))
    }
}
