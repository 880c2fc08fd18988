//! Sets up a job's use of CQL: the statements of its command, and polls of nodes without CQL.
use crate::{
    access::open_adapters::ClusterAccess, cql_requests::job_statements::JobStatements,
    prepare::secret_arguments::JobSecrets,
};
use quorate_ports::{CommandHost, CqlStatements};
use quorate_schedule::Policy;
use std::sync::Arc;

/// Returns the port for the command's statements; `None` if it runs none.
pub(crate) fn open_statements(
    access: &ClusterAccess,
    command: &dyn CommandHost,
    secrets: &JobSecrets,
) -> Option<Arc<dyn CqlStatements>> {
    let cql = access.cql.clone().filter(|_| command.uses_cql())?;
    Some(Arc::new(JobStatements { cql, secrets: secrets.clone() }))
}

/// Lets the polls of a job that closes CQL ports use nodetool for those nodes.
pub(crate) fn expect_closed_ports(access: &ClusterAccess, policy: &Policy) {
    if let Some(cql) = &access.cql
        && policy.stages.iter().any(|stage| stage.planned.without_clients)
    {
        cql.expect_closed_ports();
    }
}
