//! Keeps `set -j` from causing the outage that a protected cluster refuses when a job begins.
use crate::{
    EngineError, Session, access::stored_spec::stored_spec, clusters::protection::find_protected,
    prepare::full_outage,
};
use quorate_journal::JobView;
use quorate_ports::{Instruction, JobId};
use quorate_schedule::{Guard, JobSetting, Policy};

impl Session {
    /// Checks an instruction against the protection of the job's cluster. A client that stores its
    /// clusters names that one in `protected`. Otherwise the cluster files decide.
    ///
    /// # Errors
    /// The job has no `--force`, and its new limit would let it stop all replicas of a range.
    pub async fn check_protected_limit(
        &self,
        job: &JobId,
        instruction: &Instruction,
        protected: Option<&str>,
    ) -> Result<(), EngineError> {
        let Instruction::Set(JobSetting::MaxConcurrency(max)) = *instruction else { return Ok(()) };
        // The first record has the limit to which the operator has consented.
        let view = JobView::fold(&self.store.read_from(job, 0, 1).await?)?;
        let (created, old) = (&view.definition, view.job.policy());
        let is_unguarded = old.unguarded || old.stages.iter().any(|stage| stage.unguarded);
        if !is_unguarded || old.max_concurrency.is_none_or(|limit| max <= limit) {
            return Ok(());
        }
        let (topology, new) =
            (&created.topology, Policy { max_concurrency: Some(max), ..old.clone() });
        let guard = Guard::new(topology, &new);
        let Some(outage) = full_outage::describe(topology, &guard, &new, &created.targets) else {
            return Ok(());
        };
        let hosts = Vec::from_iter(created.hosts.iter().map(|host| host.host.as_str()));
        let protected = match protected {
            _ if stored_spec(created)?.is_some_and(|spec| spec.force) => None,
            Some(name) => Some(name.to_owned()),
            None => find_protected(&self.caller, self.home.root(), None, topology, &hosts)?,
        };
        let Some(name) = protected else { return Ok(()) };
        Err(EngineError::not_started(format!(
            "cluster {name} is protected: with -j {max}, {outage}"
        ))
        .hint("choose a lower -j; to accept the outage, start a new job with --force"))
    }
}
