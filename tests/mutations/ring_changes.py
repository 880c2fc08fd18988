"""The mistakes in the rule for topology changes."""
from mutations import GUARD, Mutation

RULE = "host/core/schedule/src/guard/change_rule.rs"
REPLICATION = "host/core/schedule/src/ring_change/replication.rs"
COMPLETION = "host/core/schedule/src/ring_change/completion.rs"
MACHINES = "host/core/schedule/src/job/machines.rs"
LIFECYCLE = "schedule/ring_changes/lifecycle::"
ORACLE = "schedule/ring_changes/verdicts::verdicts_match_oracle"

RING_CHANGES = [
    Mutation(
        "ring-ignores-joining-node",
        "a change starts while another node joins",
        RULE,
        "NodeMode::Joining | NodeMode::Leaving | NodeMode::Moving",
        "NodeMode::Leaving | NodeMode::Moving",
        by=ORACLE,
    ),
    Mutation(
        "ring-removes-live-node",
        "a node that has come back is removed",
        RULE,
        "Some(ChangeViolation::DeadIsUp(dead))",
        "None",
        by=ORACLE,
    ),
    Mutation(
        "ring-ignores-down-node",
        "a change starts while a replica is down",
        RULE,
        "**id != node || !is_own_concern(cause)",
        "**id == node && !is_own_concern(cause)",
        by=ORACLE,
    ),
    Mutation(
        "ring-allows-two-schemas",
        "a node streams while the schema is in dispute",
        RULE,
        "(schemas > 1)",
        "(schemas > 2)",
        by=ORACLE,
    ),
    Mutation(
        "ring-adopts-foreign-node",
        "the job works on a node that somebody else has started",
        RULE,
        "if is_foreign ||",
        "if is_foreign &&",
        by="schedule/ring_changes/jobs::foreign_node_at_new_address_stops_job",
    ),
    Mutation(
        "ring-goes-below-factor",
        "a keyspace is left with one replica too few",
        REPLICATION,
        "(nodes_left < factor)",
        "(nodes_left + 1 < factor)",
        by=ORACLE,
    ),
    Mutation(
        "ring-misses-rack-change",
        "a fourth node in a new rack gets all data",
        REPLICATION,
        "factor <= others.len()",
        "factor < others.len()",
        by=ORACLE,
    ),
    Mutation(
        "ring-streams-from-dead-node",
        "a range whose replicas are all dead is lost without consent",
        REPLICATION,
        "other == node || self.also_dead.contains(other)",
        "other == node",
        by=ORACLE,
    ),
    Mutation(
        "ring-wipes-only-roles",
        "a live node discards the only copy of some roles",
        REPLICATION,
        "\"system_auth\" && self.dead.is_some()",
        "\"system_auth\"",
        by=ORACLE,
    ),
    Mutation(
        "ring-accepts-other-tokens",
        "a node that joined elsewhere counts as the replacement",
        COMPLETION,
        ".eq(tokens_of(before, dead))",
        ".eq(tokens_of(topology, node))",
        by="schedule/ring_changes/jobs::replacement_is_confirmed_only_with_old_tokens",
    ),
    Mutation(
        "ring-trusts-one-observer",
        "a node is stopped while another still sends it requests",
        COMPLETION,
        "round.views.iter().find(",
        "round.views.iter().take(1).find(",
        by="schedule/ring_changes/jobs::leave_is_done_when_no_observer_lists_node",
    ),
    Mutation(
        "ring-continues-after-failure",
        "--max-failures lets a change follow one that may still run",
        "host/core/schedule/src/scheduler/change_rules.rs",
        "    failed_change_cause(job)\n",
        "    failed_change_cause(job).filter(|_| false)\n",
        by="schedule/ring_changes/jobs::max_failures_allows_no_second_change",
    ),
    Mutation(
        "ring-rule-needs-guard",
        "an unguarded job changes the ring beside another change",
        GUARD,
        "Some(rule) => rule.check(topology, outages, node),",
        "Some(rule) => rule.check(topology, outages, node).filter(|_| guard.is_enabled),",
        by=ORACLE,
    ),
    Mutation(
        "ring-cleanup-resumes-unchecked",
        "after a crash, a cleanup deletes the data of pending ranges",
        "host/core/schedule/src/scheduler/admission.rs",
        "job.policy().is_guarded() || job.policy().excludes_other_changes()",
        "job.policy().is_guarded()",
        by="schedule/ring_changes/jobs::unguarded_start_and_readmission_wait_for_other_change",
    ),
    Mutation(
        "machine-of-member-is-deleted",
        "a machine is deleted while its node is in the ring",
        MACHINES,
        "if !self.topology.gone.contains(&node) {",
        "if false {",
        by=LIFECYCLE + "machine_of_leaving_node_is_not_deletable",
    ),
    Mutation(
        "machine-takes-address-of-member",
        "a new host's actions reach a member",
        MACHINES,
        "self.topology.member_or_new_host(address).is_none()",
        "true",
        by=LIFECYCLE + "new_machine_never_takes_address_of_member",
    ),
    Mutation(
        "data-center-leaves-with-replicas",
        "a data center leaves while a keyspace lives there",
        REPLICATION,
        "has_replicas(center) && !is_exempt",
        "false && !is_exempt",
        by=LIFECYCLE + "data_center_leaves_only_without_replicas",
    ),
]
