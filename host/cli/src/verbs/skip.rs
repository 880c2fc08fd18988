//! `skip`: leaves one node out of a job.
use crate::{args::SkipArgs, control::job_handle::JobHandle};
use quorate_engine::{EngineError, Session};
use quorate_journal::JobView;
use quorate_ports::Instruction;
use quorate_ring::NodeId;
use quorate_schedule::NodePhase;

/// Skips a node. Returns the exit code.
pub(crate) async fn skip(args: &SkipArgs) -> Result<u8, EngineError> {
    let handle = JobHandle::find(&args.job).await?;
    let view = handle.view().await?;
    let node = Session::find_node(&view, &args.node)?;
    handle.instruct(Instruction::Skip(node), &confirmation(&view, node)).await?;
    Ok(0)
}

/// Returns the message for a skipped node. `view` is the job before the instruction.
pub(crate) fn confirmation(view: &JobView, node: NodeId) -> String {
    let (job, key) = (&view.definition.job, view.key(node));
    let again = format!("to run on it later, use `quorate continue {job} --retry {key}`");
    match view.job.nodes().get(&node).map(|run| run.phase) {
        Some(NodePhase::Waiting) => format!("job {job} skips {key}; {again}"),
        None | Some(NodePhase::Done | NodePhase::Skipped | NodePhase::Failed)
            if view.job.next_stage().is_some() =>
        {
            format!("job {job} skips {key} in all later stages")
        }
        _ => format!(
            "job {job} no longer waits for {key}. Work on it had begun, so check whether it is \
             drained or stopped; {again}"
        ),
    }
}
