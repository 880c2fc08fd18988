//! Checks the lease and reads the host variables again, since the journal has neither.
use super::remaining_node_preflight::block_new_starts;
use crate::{
    EngineError, Session,
    access::open_adapters::ClusterAccess,
    preflight::lease_check::{LeaseSettings, job_nonce},
    prepare::host_variables::{HostVariables, NodeVariables},
};
use quorate_journal::JobView;
use quorate_ports::{LoginTransport, PreemptedHolder};
use quorate_runner::RecoveryPlan;
use std::path::Path;

/// Checks the lease, and returns the holders to preempt. While another job has the lease, no node
/// starts. An interrupted node, which may be stopped, still continues.
pub(super) async fn check_lease(
    session: &Session,
    access: &ClusterAccess,
    terms: &LeaseSettings,
    recovery: &mut RecoveryPlan,
    view: &JobView,
) -> Result<Vec<PreemptedHolder>, EngineError> {
    let (topology, hosts) = (view.job.topology(), view.roster.hosts.as_slice());
    let own = (&view.definition, job_nonce(view));
    match terms
        .check_holders(session, &access.logins, own, Some(&view.former_nonces), topology, hosts)
        .await
    {
        Err(_) if terms.can_wait(session, view.job.policy()) => Ok(Vec::new()),
        Err(error) => {
            session.caller.report(&block_new_starts(recovery, error)?);
            Ok(Vec::new())
        }
        preempted => preempted,
    }
}

/// Reads the host variables again, because a job stores only their names.
pub(super) async fn host_variables(
    session: &Session,
    file: Option<&Path>,
    view: &JobView,
    transport: &dyn LoginTransport,
) -> Result<NodeVariables, EngineError> {
    let inherited = session.caller.handover.inherited_variables();
    if let (None, None, Some(name)) = (file, &inherited, view.definition.variables.first()) {
        let job = &view.definition.job;
        let what =
            format!("job {job} uses host variables such as {name}, whose values are not stored");
        return Err(EngineError::usage(what).hint("add --hosts-variables FILE again"));
    }
    let variables = match (file, inherited) {
        (None, Some(text)) => HostVariables::parse("as before".into(), &text)?,
        (file, _) => HostVariables::read(&session.caller, file)?,
    };
    let names = variables.names();
    if let Some(name) = view.definition.variables.iter().find(|name| !names.contains(*name)) {
        let what = format!("--hosts-variables no longer sets {name}, which the job used before");
        return Err(EngineError::usage(what).hint("add it to the file again"));
    }
    let of_nodes = variables.by_node(transport, view.job.topology(), &view.roster.hosts).await?;
    // Unused hosts may belong to other clusters of the original request.
    if let Err(unused) = variables.check_all_used() {
        session.caller.report(&unused.message);
    }
    Ok(of_nodes)
}
