//! Checks the nodes that a job starts after a maintenance, in which a disk may have been swapped.
use super::{PreflightContext, measure_downtime::DowntimeVerdict};
use crate::{
    EngineError, inspect::fault_evidence::node_facts::empty_data_directory,
    installation::RemoteShell,
};
use quorate_contract::CommandRole;
use quorate_journal::JobDefinition;
use quorate_schedule::Impact;

impl PreflightContext<'_> {
    /// Returns the repairs that must follow a job which ends a maintenance. Comes after the check
    /// of `gc_grace_seconds`, because its refusals suggest a start by hand.
    ///
    /// # Errors
    /// A node has lost its data, or that cannot be ruled out.
    pub(crate) async fn check_returning_nodes(
        &self,
        job: &JobDefinition,
    ) -> Result<Vec<String>, EngineError> {
        if !job.command.roles().has(CommandRole::EndsMaintenance)
            || job.policy.impact != Impact::Down
        {
            return Ok(Vec::new());
        }
        for node in &job.targets {
            let host = &self.hosts[node.index()];
            let (key, shell) = (&host.key, RemoteShell(&**self.logins, host));
            match empty_data_directory(&shell, job.conf_dir().unwrap_or_default()).await {
                Ok(None) => {}
                Ok(Some(directory)) => return Err(no_data_error(&key.0, &directory)),
                Err(why) => return Err(unchecked_error(&key.0, &why)),
            }
        }
        let mut verdicts = self.verdicts(&job.targets, true).await;
        verdicts.retain(|(_, verdict)| *verdict != DowntimeVerdict::Harmless);
        let step =
            |key| format!("run `quorate repair --node {key}`, since it may have missed writes");
        Ok(verdicts.into_iter().map(|(key, _)| step(key)).collect())
    }
}

fn no_data_error(key: &str, directory: &str) -> EngineError {
    let what = format!("{key} has no data files in {directory}, so reads could miss rows");
    EngineError::not_started(what)
        .hint("check that its data disks are mounted")
        .hint(format!("if that data is lost, run `quorate replace --node {key}`"))
        .hint("if the directory never had data, start the service by hand, and try again")
}

fn unchecked_error(key: &str, why: &str) -> EngineError {
    EngineError::not_started(format!("cannot check that {key} still has its data: {why}"))
        .hint("add --sudo, or name the directory of cassandra.yaml with --conf-dir")
        .hint(
            "or check yourself that its data disks are mounted, and that it has been down for less \
             than gc_grace_seconds. Then start the service by hand, and try again",
        )
}
