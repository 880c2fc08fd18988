"""The mistakes in the limits and rules of self-healing, and in check-in."""
from mutations import Mutation

SOURCES = "host/core/fleet/src"


def mutation(name: str, harm: str, by: str, file: str, old: str, new: str = "") -> Mutation:
    return Mutation(name, harm, f"{SOURCES}/{file}.rs", old, new, by=f"fleet/{by}")


def limit(name: str, harm: str, test: str, file: str, old: str, new: str = "") -> Mutation:
    return mutation(f"heal-{name}", harm, f"healing_limits/{test}", f"healing/{file}", old, new)


def dropped_hold(name: str, harm: str, test: str, call: str) -> Mutation:
    return limit(name, harm, test, "holds", f"holds.extend({call});", f"let _ = {call};")


def rule(name: str, harm: str, test: str, file: str, old: str, new: str = "") -> Mutation:
    return mutation(f"heal-{name}", harm, f"healing_rules/{test}", f"healing/{file}", old, new)


LIMITS = [
    limit(
        "acts-on-a-proposal", "a rule that may only propose restarts a node", "proposing_rule_does_not_act",
        "holds", "if it.mode(*rule) != HealMode::Act {", "if it.mode(*rule) == HealMode::Off {",
    ),
    dropped_hold(
        "two-at-a-time", "a second repair is queued behind the first", "one_action_at_a_time_in_a_cluster",
        "self.busy_hold(finding)",
    ),
    limit(
        "no-pause-for-a-node", "a node that crashes after each start is restarted again and again",
        "node_is_repaired_once_in_six_hours", "holds", "NODE_PAUSE_MS: u64 = 6 * HOUR_MS", "NODE_PAUSE_MS: u64 = 0",
    ),
    limit(
        "no-cluster-budget", "a fault that wanders restarts all nodes of a cluster", "cluster_has_three_actions_a_day",
        "holds", "CLUSTER_DAY: usize = 3", "CLUSTER_DAY: usize = 4",
    ),
    limit(
        "no-fleet-budget", "a wrong rule restarts nodes in all clusters", "fleet_has_ten_actions_an_hour",
        "holds", "FLEET_HOUR: usize = 10", "FLEET_HOUR: usize = 11",
    ),
    limit(
        "ignores-a-down-node", "a node is restarted while another one is down",
        "another_node_that_is_down_holds_the_action", "rules", "down.or(silent)", "silent",
    ),
    limit(
        "ignores-a-silent-observer", "a node is restarted while another one cannot be asked",
        "another_node_that_is_down_holds_the_action", "rules", "down.or(silent)", "down",
    ),
    dropped_hold(
        "ignores-a-silent-port", "a node is restarted while another one serves no client",
        "another_silent_port_holds_the_action", "probe_hold(cluster, finding)",
    ),
    limit(
        "ignores-a-leaving-node", "a node is restarted while it streams to a leaving one",
        "topology_change_holds_the_action", "rules", "find(&is_changing, None).or(", "None.or(",
    ),
    limit(
        "ignores-a-foreign-lease", "a node that another job has stopped is started",
        "foreign_lease_and_its_end_hold_the_action", "review", "diagnosis.holds.extend(lease.clone());",
    ),
    dropped_hold(
        "ignores-a-suspension", "the server acts in a suspended cluster", "suspension_holds_even_an_allowed_command",
        "suspension_hold(cluster, now)",
    ),
    dropped_hold(
        "ignores-a-blackout", "a repair is queued in a blackout, and begins on old evidence",
        "blackout_holds_the_action", "window_hold(cluster, now)",
    ),
    dropped_hold(
        "acts-after-a-take-over", "a new leader acts before it knows the cluster",
        "start_and_take_over_are_followed_by_ten_quiet_minutes", "self.start_hold(cluster, &settings, now)",
    ),
    dropped_hold(
        "acts-after-a-job", "a node that a job has just left is restarted", "running_job_and_its_end_hold_the_node",
        "self.job_end_hold(finding, &settings, now)",
    ),
    dropped_hold(
        "acts-while-blind", "a server that is cut off acts on the few clusters it sees",
        "blind_server_neither_reads_nor_acts", "self.blind_hold(cluster)",
    ),
    limit(
        "never-demotes", "a rule that does harm goes on", "two_failures_turn_a_rule_to_propose",
        "state", "MAX_FAILURES: u32 = 2", "MAX_FAILURES: u32 = 3",
    ),
    dropped_hold(
        "ignores-the-breaker", "the server acts during an outage of the network",
        "outage_in_three_clusters_trips_the_breaker", "self.breaker()",
    ),
    limit(
        "breaker-needs-four", "an outage in three clusters counts as three faults",
        "outage_in_three_clusters_trips_the_breaker", "breaker", "MAX_CLUSTERS: usize = 3", "MAX_CLUSTERS: usize = 4",
    ),
    limit(
        "breaker-ignores-a-tenth", "the breaker of a small fleet never trips",
        "two_clusters_trip_the_breaker_only_in_a_small_fleet", "breaker", " || is_tenth)", ")",
    ),
    limit(
        "ignores-a-rollback", "budgets that a restored database has lost are spent again",
        "rollback_of_the_database_trips_the_breaker", "breaker", "reset_at.is_none_or(|reset| reset < at)", "false",
    ),
    dropped_hold(
        "ignores-a-decline", "a node on which an operator works is replaced",
        "declined_finding_holds_its_node_until_that_recovers", "self.declined_hold(finding)",
    ),
    limit(
        "restarts-a-recovered-node", "a queued restart begins after its node has recovered",
        "task_begins_only_while_its_finding_holds", "actions",
        'return self.withdraw(finding, "the fault is gone")', "return Vec::new()",
    ),
    limit(
        "checks-limits-only-once", "a queued restart begins after another node went down",
        "task_begins_only_while_its_finding_holds", "actions", "holds.first().map(", "holds.get(99).map(",
    ),
]

RULES = [
    rule(
        "does-not-wait", "a node is restarted after a short pause of its JVM", "each_rule_acts_after_its_wait",
        "review", "is_known || !has_lasted ||", "is_known ||",
    ),
    rule(
        "trusts-one-observer", "a node that is only cut off from one peer is restarted",
        "node_that_one_observer_sees_up_is_not_stopped", "rules", "statuses.iter().all(", "statuses.iter().any(",
    ),
    rule(
        "replaces-a-running-machine", "a machine that is only cut off is replaced, and comes back",
        "replace_dead_needs_the_provider_and_an_empty_spare", "rules", "self.check_power(&mut diagnosis);",
    ),
]

CHECK_IN = [
    mutation(
        "check-in-reuses-a-token", "a join token admits any number of machines",
        "check_in/join_token_is_limited_in_uses_and_time", "check_in/admission",
        "token.uses >= token.max_uses", "false",
    ),
    mutation(
        "check-in-rekeys-a-member", "a check-in changes the host keys of a member",
        "check_in/check_in_never_replaces_the_key_of_a_member", "check_in/admission",
        "report.host_keys.clone_from(&machine.report.host_keys);",
    ),
    mutation(
        "check-in-claims-a-foreign-node", "a join token of one cluster gives keys to a node of another",
        "check_in/check_in_never_gives_a_key_to_another_clusters_node", "check_in/admission",
        "self.clusters.values().all(|it| it.member_at(address).is_none())", "cluster.member_at(address).is_none()",
    ),
]

HEALING = LIMITS + RULES + CHECK_IN
