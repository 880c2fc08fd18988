//! `plugin why`: reads a job's calls from its journal.
use crate::{EngineError, Session};
use quorate_journal::{JobCommand, JobView};
use quorate_ports::ComponentKind;
use quorate_views::CallReport;

impl Session {
    /// Returns a job's grant, and its calls with their results.
    ///
    /// # Errors
    /// The journal is unreadable or inconsistent.
    pub async fn call_report(&self, view: &JobView) -> Result<CallReport, EngineError> {
        let job = &view.definition.job;
        let records = self.store.read(job).await?;
        let JobCommand { name, digest, .. } = &view.definition.command;
        let is_bundled = self.components.is_bundled(name, ComponentKind::Command, digest);
        CallReport::new(view, &records, is_bundled)
            .map_err(|error| EngineError::unreadable(error).at(job))
    }
}
