//! A start with changed files, and the way back: for `configure` and for `settings-change`.
use crate::{Paths, Started, process::is_serving, try_start};
use quorate_sdk::{Failure, Host, Node, Nodetool, Remedy, Script, Shell, WaitResult};
use quorate_service::Service;

/// The suffix of the old file's copy, which exists until Cassandra has served with the new file.
/// It has no job id, so that any later attempt or job can roll back.
pub const OLD_COPY_SUFFIX: &str = ".quorate-was";

/// The default time in which a node must become healthy with changed files.
pub const ROLL_BACK_MINUTES: u64 = 10;

/// Gates whose failure is the node's fault even if it believes that it serves: its peers don't see
/// it, clients don't reach it, or it started as another node.
const NODE_FAULT_GATES: [&str; 3] = ["not-up", "not-serving", "other-node"];

/// The first start of a stopped Cassandra whose files have changed.
pub struct TrialStart<'a, H> {
    /// The node.
    pub node: &'a Node<H>,
    /// Its service.
    pub service: &'a Service,
    /// Its paths.
    pub paths: &'a Paths,
    /// The time limit of each start, as for [`try_start`].
    pub wanted_ms: u64,
}

impl<H: Host + Nodetool + Script + Shell> TrialStart<'_, H> {
    /// Starts Cassandra, and waits until it is healthy. If the node fails, calls `restore` with the
    /// cause, and starts it with the old files.
    ///
    /// # Errors
    /// Code `rolled-back`: the node serves with its old files. `down`: it does not start with those
    /// either. Else the error of `restore`, or one that says which files are in place.
    pub fn run(
        &self,
        restore: impl FnOnce(&Failure) -> Result<(), Failure>,
    ) -> Result<WaitResult, Failure> {
        let Self { node, service, paths, wanted_ms } = *self;
        let start = || try_start(node, service, paths, wanted_ms);
        let cause =
            match start().map_err(|failure| failure.because("the new files are in place"))? {
                Started::Healthy(healthy) => return Ok(healthy),
                Started::Not(cause) => cause,
            };
        let serves = is_serving(node)?;
        if serves && !is_node_fault(&cause) {
            return Err(cause.because(
                "not rolled back, because the node is serving with the new configuration",
            ));
        }
        restore(&cause)?;
        let context =
            |failure: Failure| failure.because(format!("{cause}; the old files were restored"));
        if serves {
            service.check(node).map_err(context)?;
            if let Err(failure) = quorate_service::drain(node) {
                node.warn(&format!("stopping Cassandra without a drain: {failure}"));
            }
        }
        service.halt(node).map_err(context)?;
        let Started::Not(again) = start().map_err(context)? else {
            return Err(Failure::new("rolled-back", format!("rolled back, healthy: {cause}"))
                .with_remedy(Remedy::CorrectChange));
        };
        let (code, state) = match !is_node_fault(&again) && is_serving(node).map_err(context)? {
            true => ("rolled-back", "rolled back, serving but not healthy"),
            false => ("down", "down with the old configuration"),
        };
        Err(Failure::new(code, format!("{state}: {again}; with the new configuration: {cause}")))
    }
}

fn is_node_fault(failure: &Failure) -> bool {
    failure.extra.gate.as_deref().is_some_and(|gate| NODE_FAULT_GATES.contains(&gate))
}
