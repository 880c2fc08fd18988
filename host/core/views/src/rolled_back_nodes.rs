//! Recognises nodes whose command rolled its change back, as `configure` and `upgrade` do after a
//! failed start.
use quorate_journal::{JobView, Remedy, remedy_of};
use quorate_schedule::{NodePhase, NodeRun};

/// Whether the command rolled its change back and then saw the node pass every gate.
fn is_rolled_back(view: &JobView, run: &NodeRun) -> bool {
    run.outcome.as_ref().and_then(|outcome| remedy_of(&view.definition.command, outcome))
        == Some(Remedy::CorrectChange)
}

/// Whether a failed node is shown as still out. A failure ends a job before another round can
/// confirm the node, so after a healthy roll-back the command's word is the newest.
pub(crate) fn is_still_out(view: &JobView, run: &NodeRun) -> bool {
    run.out && !(view.job.end().is_some() && run.gate.is_none() && is_rolled_back(view, run))
}

/// Returns the clause that follows the message of a failed command. A node counts as unavailable
/// until it is verified, but is called so only if something speaks against it.
pub(crate) fn health_suffix(view: &JobView, run: &NodeRun) -> &'static str {
    match is_still_out(view, run) {
        false => "",
        true if run.gate.is_some() || run.outcome.is_none() || run.lacks_data => {
            "; still unavailable"
        }
        true => "; health not verified",
    }
}

/// Whether nodes have failed in the present stage, and all of them were rolled back.
pub(crate) fn all_rolled_back(view: &JobView) -> bool {
    let mut failed = view.job.in_phase(NodePhase::Failed).peekable();
    failed.peek().is_some() && failed.all(|node| is_rolled_back(view, &view.job.nodes()[&node]))
}
