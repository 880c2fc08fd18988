//! Says what to do next when a job has ended with failed nodes.
use crate::rolled_back_nodes::all_rolled_back;
use quorate_journal::{JobView, Remedy, remedy_of};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, Outcome, RestartState};

/// Returns the operator's choices, one per line. `job` is the argument for `continue`.
pub(crate) fn advice_after_failure(view: &JobView, job: &str, has_nodes_left: bool) -> Vec<String> {
    let mut advice = advice_after_restart(view, job);
    if view.job.failures_after_restart().count() == view.job.failed_nodes().len() {
        return advice;
    }
    advice.extend(general_advice(view, job, has_nodes_left));
    let failures = retryable_failures(view);
    if failures.is_empty() || !failures.iter().all(NodeFailure::asks_for_retry) {
        advice.extend(advice_to_create_again(view));
    }
    advice
}

/// Says how to go on after a node has failed whose command is done.
fn advice_after_restart(view: &JobView, job: &str) -> Vec<String> {
    let Some((node, state)) = view.job.failures_after_restart().next() else { return Vec::new() };
    let (key, failure) = (view.key(node), state.failure().unwrap_or_default());
    let start = match state == RestartState::WentDown {
        true => format!("run `quorate node start {key}`, then "),
        false => String::new(),
    };
    vec![
        format!("{key} {failure}; to find the cause: `quorate node log {key} --warnings`"),
        format!("if this job's change is not the cause: {start}`quorate continue {job}`"),
    ]
}

/// Says how to start over with other flags; `None` unless the job creates a cluster.
fn advice_to_create_again(view: &JobView) -> Option<String> {
    let (first, job) = (view.job.policy().first_node()?, &view.definition.job);
    let has_machines = view.definition.machine_name(first).is_some();
    let mut steps = vec![format!("`quorate cancel {job}`")];
    if has_machines {
        steps.push(format!("`quorate machines delete --job {job}`"));
    }
    if !view.job.topology().new_hosts.contains(&first) {
        let flag = if has_machines { "--delete-machines" } else { "--purge" };
        steps.push(format!("`quorate delete -c NAME --via nodetool {flag}`"));
    }
    Some(format!("to change a flag: {}, then create the cluster again", steps.join(", ")))
}

fn general_advice(view: &JobView, job: &str, has_nodes_left: bool) -> Vec<String> {
    let retry = format!("`quorate continue {job} --retry-failed`");
    let failures = retryable_failures(view);
    let with_remedy = |remedy| failures.iter().find(|failure| failure.remedy == Some(remedy));
    let all_need = |remedy| {
        !failures.is_empty() && failures.iter().all(|failure| failure.remedy == Some(remedy))
    };
    if !view.lost_nodes().is_empty() {
        // The command may still run there.
        return vec![format!(
            "check the nodes whose result is unknown, then run `quorate continue {job} \
             --retry-lost`"
        )];
    }
    if let Some(failure) = with_remedy(Remedy::Manual) {
        return vec![failure.message.replace(char::is_control, " ")];
    }
    if let Some(node) = node_lacking_data(view) {
        let key = view.key(node);
        return vec![format!(
            "{key} may lack data, and counts as unavailable until you run `quorate continue {job} \
             --retry {key}`"
        )];
    }
    if all_rolled_back(view) {
        // A retry would repeat the change that has just failed.
        return vec!["rolled back and healthy: correct the change, then start a new job".into()];
    }
    if failures.iter().any(|failure| failure.code == "service" && failure.remedy.is_none()) {
        return vec![format!(
            "the service command failed: run {retry} with the right --sudo or --service"
        )];
    }
    // If the arguments worked on another node, the failed ones may be at fault.
    let has_worked = view.job.in_phase(NodePhase::Done).next().is_some();
    if all_need(Remedy::CorrectArgument) && !has_worked {
        return vec!["an argument is wrong: correct it, then start a new job".into()];
    }
    if all_need(Remedy::NewJob) {
        return vec!["a retry cannot help: start a new job".into()];
    }
    let mut advice = Vec::new();
    if !failures.is_empty() {
        let rest = if has_nodes_left { " and run the rest" } else { "" };
        advice.push(format!("to retry the failed nodes{rest}: fix the cause, then {retry}"));
    }
    let first_node = view.job.policy().first_node();
    // A new cluster cannot do without its first node.
    if view.job.in_phase(NodePhase::Failed).any(|node| Some(node) == first_node) {
        return advice;
    }
    let may_leave_out = !view.job.needs_all_nodes();
    if may_leave_out && view.job.next_stage().is_some() && !view.job.has_pending_stage() {
        advice.push(format!(
            "to continue without a failed node: `quorate skip {} NODE`, then `quorate continue \
             {job}`",
            view.definition.job
        ));
    } else if may_leave_out && has_nodes_left {
        advice.push(format!(
            "to run the rest and leave the failed nodes as they are: `quorate continue {job}`"
        ));
    }
    // Commands give the code `refused` both for arguments and for the state of a node.
    let may_be_argument = with_remedy(Remedy::CorrectArgument).is_some()
        || failures.iter().any(|failure| failure.code == "refused" && !failure.asks_for_retry());
    if first_node.is_none() && may_be_argument {
        advice.push("to change an argument: start a new job".into());
    }
    advice
}

/// Says how to finish commands that failed nodes block. `job` has `--reopen` if a retry needs it.
pub(crate) fn advice_for_blocked_runs(view: &JobView, job: &str) -> String {
    // No poll confirms such a node, however healthy it looks.
    let needs_retry = |node: &NodeId| {
        let run = &view.job.nodes()[node];
        let is_unclear = view.unsettled.contains_key(node) || view.diverged.contains(node);
        run.out && (run.lacks_data || is_unclear)
    };
    let nodes = view.job.in_phase(NodePhase::Failed).filter(needs_retry);
    let flags: Vec<String> = nodes.map(|node| format!("--retry {}", view.key(node))).collect();
    let step = match flags.is_empty() {
        true => {
            format!("bring the failed nodes back, then `quorate continue {}`", view.definition.job)
        }
        false => {
            format!("check the failed nodes, then `quorate continue {job} {}`", flags.join(" "))
        }
    };
    format!("to finish the blocked commands: {step}")
}

/// The failure of a node. It is empty for a node that timed out.
#[derive(Default)]
struct NodeFailure<'a> {
    code: &'a str,
    message: &'a str,
    remedy: Option<Remedy>,
}

impl NodeFailure<'_> {
    /// Returns `true` if the command says that this job can go on, as after `quorate set`.
    fn asks_for_retry(&self) -> bool {
        self.remedy == Some(Remedy::Retry)
    }
}

/// Returns the failure of each node that `--retry-failed` would run.
fn retryable_failures(view: &JobView) -> Vec<NodeFailure<'_>> {
    let failed = view.job.in_phase(NodePhase::Failed).filter(|node| view.job.may_retry(*node));
    failed
        .map(|node| match &view.job.nodes()[&node].outcome {
            Some(outcome @ Outcome::Failed { code, message, .. }) => {
                NodeFailure { code, message, remedy: remedy_of(&view.definition.command, outcome) }
            }
            _ => NodeFailure::default(),
        })
        .collect()
}

/// Returns a node of the current stage that may lack data. No round confirms it, however healthy it
/// looks.
fn node_lacking_data(view: &JobView) -> Option<NodeId> {
    let mut failed = view.job.in_phase(NodePhase::Failed);
    failed.find(|node| view.job.nodes()[node].lacks_data && view.job.is_in_stage(*node))
}
