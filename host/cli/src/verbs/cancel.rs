//! `cancel`: ends a job permanently.
use crate::{
    args::CancelArgs,
    control::job_handle::JobHandle,
    invoked_name::with_server_flag,
    runbook::local_progress,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, InstructionDelivery};
use quorate_journal::JobView;
use quorate_ports::{Instruction, JobId, Outcome};
use quorate_schedule::NodePhase;

/// Cancels a job. Returns the exit code.
pub(crate) async fn cancel(args: &CancelArgs) -> Result<u8, EngineError> {
    let handle = JobHandle::find(&args.job).await?;
    let job = &handle.job;
    let response = handle.session.instruct(job, Instruction::Cancel { kill: args.kill }).await?;
    match response.describe(job) {
        _ if response == InstructionDelivery::Stored => {
            print_idle_job(&handle.view().await?, args.kill)
        }
        None => print_line(&with_server_flag(&confirmation(job, args.kill))),
        Some(text) => eprint_line(&with_server_flag(&text)),
    }
    if response == InstructionDelivery::Followed {
        unconfirmed_node_lines(&handle.view().await?).iter().for_each(|line| print_line(line));
    }
    print_leftovers(&handle.view().await?);
    if let Some(id) = handle.session.home.unfinished_runbook_of(job)
        && local_progress::read(&handle.session, id).await?.1.state == "cancelled"
    {
        print_line(&with_server_flag(&runbook_is_cancelled(id)));
    }
    if args.kill && response == InstructionDelivery::Followed {
        print_killed_nodes(&handle.session.wait_until_released(job).await?);
    }
    Ok(0)
}

/// Returns the message for a runbook that has ended with one of its jobs.
pub(crate) fn runbook_is_cancelled(id: &str) -> String {
    format!(
        "its runbook is cancelled too, on all clusters, even if you reopen the job; see `quorate \
         runbook show {id}`"
    )
}

/// Says what the job leaves on the nodes, in its command's words.
pub(crate) fn print_leftovers(view: &JobView) {
    if let Some(line) = quorate_views::if_stopped_line(view) {
        print_line(&with_server_flag(&line));
    }
}

/// Says what is left to do for a cancelled job that no process runs.
fn print_idle_job(view: &JobView, kills: bool) {
    let job = &view.definition.job;
    let count = |phase| view.job.in_phase(phase).count();
    let unfinished = count(NodePhase::Running) + count(NodePhase::Confirming);
    if unfinished == 0 {
        print_line(&format!("job {job} is cancelled"));
    } else {
        let nodes = quorate_views::counted(unfinished, "node");
        print_line(&format!(
            "job {job} will start no more nodes, but its work on {nodes} is unfinished, and a \
             command may still run there"
        ));
        let purpose = if kills { "kill such commands" } else { "finish that work" };
        eprint_line(&with_server_flag(&format!(
            "the job is not running; the request takes effect there only later: to {purpose}, run \
             `quorate continue {job}`, which starts no other node"
        )));
    }
    // A provider may have created a machine without reporting it.
    let may_have_machine = view.job.topology().new_hosts.iter().any(|node| {
        view.definition.machine_name(*node).is_some()
            && view.job.machines().get(node).is_none_or(|it| !it.is_deleted)
    });
    if may_have_machine {
        print_line(&format!(
            "to delete its unused machines, run `quorate machines delete --job {job}`"
        ));
    }
}

/// Returns the message for a job that was cancelled.
pub(crate) fn confirmation(job: &JobId, kills: bool) -> String {
    // A killed command counts as failed.
    let (what, retry) = match kills {
        true => ("running commands will be killed", " --retry-failed"),
        false => ("running nodes will finish", ""),
    };
    format!(
        "job {job} is cancelled: {what}; if you change your mind, run `quorate continue {job} \
         --reopen{retry}`"
    )
}

/// Prints the state of each node whose command was killed.
pub(crate) fn print_killed_nodes(view: &JobView) {
    for (node, run) in view.job.nodes().iter().filter(|(_, run)| run.phase == NodePhase::Failed) {
        if let Some(Outcome::Failed { code, message, .. }) = &run.outcome
            && code == "killed"
        {
            print_line(&format!("{}: {message}", view.key(*node)));
        }
    }
}

/// Returns a line for each node whose health the job waits for. A node that its command broke never
/// becomes healthy.
pub(crate) fn unconfirmed_node_lines(view: &JobView) -> Vec<String> {
    let job = &view.definition.job;
    let line = |node| {
        let key = view.key(node);
        format!(
            "{key}: the job is waiting for this node to become healthy; to stop waiting, run \
             `quorate skip {job} {key}`"
        )
    };
    let kills = view.job.cancelled().is_some_and(|issued| issued.kills());
    let running = view.job.in_phase(NodePhase::Running);
    let starting = running.filter(|node| !kills && view.job.nodes()[node].gate.is_some());
    view.job.in_phase(NodePhase::Confirming).chain(starting).map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record};
    use quorate_journal::{JournalEntry, Record};
    use quorate_ring::NodeId;
    use quorate_schedule::{Policy, Transition};

    #[test]
    fn names_unconfirmed_node_with_skip_hint() {
        let topology = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=2").topology();
        let created = created_record(topology, Policy::default());
        let (job, key) = (created.job.clone(), created.hosts[1].key.clone());
        let started = |node| Transition::Started { node, attempt: 1, generation: None };
        let ended = Transition::Ended { node: NodeId(1), outcome: Outcome::Done("done".into()) };
        let steps = [started(NodeId(0)), started(NodeId(1)), ended].map(Record::Step);
        let records = [Record::Created(Box::new(created))].into_iter().chain(steps);
        let records: Vec<_> = records.map(|record| JournalEntry { at: 1, record }).collect();
        let lines = unconfirmed_node_lines(&JobView::fold(&records).unwrap());
        assert_eq!(lines.len(), 1, "the other's command runs");
        assert!(lines[0].contains(&format!("`quorate skip {job} {key}`")), "{}", lines[0]);
    }
}
