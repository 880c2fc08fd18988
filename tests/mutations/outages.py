"""The mistakes about outages that a job did not cause, and about copies of a job."""
from mutations import ADMISSION, Mutation

OUTAGES_RS = "host/core/schedule/src/job/unexpected_outages.rs"
OTHER_JOBS = "host/runner/src/drive/other_job_actions.rs"
REMOTE = "host/adapters/actions/src/remote"

OUTAGES = [
    Mutation(
        "news-affects-no-run",
        "a node is drained although its neighbour has long been known to be dead",
        OUTAGES_RS,
        "self.external_outages.affected.extend(affected);",
        "drop(affected);",
        by="schedule/random/no_start_breaks_the_guarantee",
    ),
    Mutation(
        "runs-do-not-hear-news",
        "the guard objects, and the run drains its node all the same",
        "host/runner/src/host_calls/driver_link.rs",
        "self.must_ask.borrow().contains(&node)",
        "self.must_ask.borrow().contains(&NodeId(u32::MAX))",
        by="runner/crashes/no_drain_follows_news_of_a_dead_neighbour",
    ),
    Mutation(
        "down-node-stays-admitted",
        "a node that was admitted as down is drained after it came back by itself",
        "host/runner/src/host_calls/driver_link.rs",
        "self.admitted_down.borrow().contains(&node)",
        "self.admitted_down.borrow().contains(&NodeId(u32::MAX))",
        by="runner/returning_node/returned_node_waits_for_a_dead_replica",
    ),
    Mutation(
        "held-run-and-dead-target-wait",
        "a run waits for a dead target, which waits for that run",
        ADMISSION,
        "_ if goes_first || unblocks =>",
        "_ if goes_first || unblocks && goes_first =>",
        by="schedule/outages/dead_target_starts_before_the_run_that_it_holds",
    ),
    Mutation(
        "withheld-and-delivered",
        "a drain is delivered after a long break, on a permit from before it",
        "host/adapters/actions/src/delivery.rs",
        "if starts && progress.sent && !watch.may_deliver() {",
        "if starts && !progress.sent && !watch.may_deliver() && progress.claimed {",
        by="actions/lib/withheld_action_is_not_delivered_again",
    ),
    Mutation(
        "other-actions-are-not-out",
        "a node goes down beside one that a killed job's action is about to stop",
        "host/core/schedule/src/job/liveness_signals.rs",
        ".chain(occupied);",
        ".chain(occupied.take(0));",
        by="schedule/random/no_start_breaks_the_guarantee",
    ),
    Mutation(
        "other-actions-are-not-found",
        "a continued job drains a node beside an action that another job left behind",
        OTHER_JOBS,
        "action.identity.nonce != fences.own_nonce",
        "action.identity.nonce == fences.own_nonce",
        by="runner/crashes/job_survives_crash_at_every_record",
    ),
    Mutation(
        "start-before-the-check",
        "a node starts before the others were checked for actions, or on a round from before their end",
        ADMISSION,
        "                && self.external_outages.trusts_round(newest.queried_at)\n",
        "                && (self.external_outages.trusts_round(newest.queried_at) || newest.queried_at > 0)\n",
        by="schedule/outages/action_of_another_job_holds_its_node_and_neighbours",
    ),
    Mutation(
        "blocked-run-waits-for-ever",
        "a job never ends, because a command waits for a node that the job has given up",
        "host/core/schedule/src/job/stop_and_finish.rs",
        "if self.are_runs_stuck() {",
        "if self.are_runs_stuck() && now == 0 {",
        by="schedule/outages/job_stops_when_a_given_up_node_blocks_a_run",
    ),
    Mutation(
        "stuck-job-leaves-the-port-closed",
        "a job stops while the node of a blocked command accepts no clients",
        "host/runner/src/host_calls/outage_hold.rs",
        "if closed_by.is_none() || state == CassandraState::Serving {",
        "if closed_by.is_none() || state != CassandraState::Down {",
        by="runner/blocked_runs/stuck_job_reopens_the_cql_port_before_it_stops",
    ),
    Mutation(
        "program-without-a-fence",
        "a program that outlives its supervisor is seen by no other job",
        f"{REMOTE}/supervise.sh",
        '  fence_program "$program" "${20:--}"\n',
        "",
        by="actions/lib/running_action_is_listed_until_its_program_ends",
    ),
    Mutation(
        "copy-counts-attempts-alone",
        "a copy of a job runs a command again under another attempt number",
        f"{REMOTE}/supervise.sh",
        "! preceded || unstarted",
        "true || unstarted",
        by="actions/lib/unknown_action_of_any_attempt_refuses_a_copy",
    ),
    Mutation(
        "idle-job-keeps-the-lease",
        "a job that waits days for its window blocks every other job",
        "host/runner/src/drive/lease_renewal.rs",
        "if *self.is_idle.borrow_and_update() {",
        "if *self.is_idle.borrow_and_update() && self.nodes.len() > 5 {",
        by="runner/leases/job_holds_no_lease_while_its_window_is_closed",
    ),
]
