//! Checks a job that begins a maintenance.
use super::{
    PreflightContext,
    lease_check::{abandoned_job, shared_directory},
};
use crate::{EngineError, EngineErrorCode, Session, node_condition::read_node_locks};
use quorate_contract::ArgumentRole;
use quorate_journal::JobDefinition;
use quorate_ports::NodeConditions as _;
use quorate_schedule::MaintenanceMark;
use quorate_views::{downtime_limit_text, rough_duration};

/// Returns warnings.
///
/// # Errors
/// Another job has the lock of a node that is down. It may start that node at any moment, and the
/// mark needs no cluster lock.
pub(crate) async fn check(
    session: &Session,
    job: &JobDefinition,
    context: &PreflightContext<'_>,
) -> Result<Vec<String>, EngineError> {
    let (mut warnings, down) = (Vec::new(), context.down());
    if !job.policy.leaves_down {
        return Ok(warnings);
    }
    let PreflightContext { logins, topology, hosts, .. } = *context;
    let directory = shared_directory(topology, context.lease_dir.as_deref());
    for node in job.targets.intersection(&down) {
        let host = &hosts[node.index()];
        let key = &host.key;
        let locks = read_node_locks(&**logins, &directory, (topology, *node), host).await;
        let locks = locks.unwrap_or_else(|error| {
            warnings.push(format!("cannot check whether a job works on {key}: {}", error.message));
            Vec::new()
        });
        for lock in locks {
            if abandoned_job(session, &lock).await.is_none() {
                let (holder, other) = (&lock.holder, &lock.holder.job);
                let what = format!("{holder} works on {key}, and may start Cassandra there");
                return Err(EngineError::not_started(what)
                    .with_code(EngineErrorCode::LeaseHeld)
                    .hint("try again when that job is done with the node")
                    .hint(format!("or ask its operator to run `quorate cancel {other} --kill`"))
                    .hint("if that job's process is dead, its lock ends within ten minutes"));
            }
        }
    }
    let limit = context.reader().gc_grace(topology, hosts, &down).await;
    let length = job
        .command
        .roles()
        .value(ArgumentRole::MaintenanceTime, &job.command.arguments)
        .and_then(serde_json::Value::as_u64);
    let planned_s = MaintenanceMark::new(None, None, length, "", 0).until / 1000;
    if planned_s > limit.seconds {
        warnings.push(format!(
            "the maintenance is planned for {}, but a node that is down for longer than {} must \
             be replaced",
            rough_duration(planned_s),
            downtime_limit_text(&limit)
        ));
    }
    Ok(warnings)
}
