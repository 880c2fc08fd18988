"""The mistakes in what follows from the lookout's signs and from gauges."""
from mutations import Mutation

LOOKOUT = [
    Mutation(
        "a-suspect-is-not-out",
        "a node goes beside one that was killed a moment ago",
        "host/core/schedule/src/scheduler/readmissions.rs",
        "out.entry(*node).or_insert(OutCause::Suspected(*suspicion));",
        "let _ = (node, suspicion);",
        by="schedule/liveness",
    ),
    Mutation(
        "gossip-never-lags",
        "a round that still shows a dead node as up ends its suspicion",
        "host/core/schedule/src/liveness_state.rs",
        "const GOSSIP_LAG_MS: u64 = 60_000;",
        "const GOSSIP_LAG_MS: u64 = 1;",
        by="schedule/liveness",
    ),
    Mutation(
        "events-are-ignored",
        "a node goes beside one that was reported down",
        "host/core/schedule/src/liveness_state.rs",
        "signals.reported_down_at.filter(|at| queried_at <= *at)",
        "signals.reported_down_at.filter(|_| false)",
        by="schedule/liveness",
    ),
    Mutation(
        "lost-events-are-no-loss",
        "a round counts although events were missed since",
        "host/core/schedule/src/liveness_state.rs",
        "self.alarm = Some((now, what));",
        "let _ = (now, what);",
        by="schedule/liveness",
    ),
    Mutation(
        "heartbeats-never-stand-still",
        "a node goes beside one whose gossip has died",
        "host/core/schedule/src/liveness_state.rs",
        "const HEARTBEAT_STALL_MS: u64 = 10_000;",
        "const HEARTBEAT_STALL_MS: u64 = u64::MAX;",
        by="schedule/liveness",
    ),
    Mutation(
        "nobody-has-to-listen",
        "a node is confirmed while nobody would have told of its death",
        "host/core/schedule/src/scheduler/liveness_signals.rs",
        "listened.count() * 2 > self.reporters.len()",
        "listened.count() <= self.reporters.len()",
        by="schedule/liveness",
    ),
    Mutation(
        "gauges-last-between-rounds",
        "a node is confirmed whose compactions piled up in its stable time",
        "host/core/schedule/src/gates.rs",
        "self.limit().is_none()",
        "true",
        by="schedule/liveness",
    ),
    Mutation(
        "neighbours-are-never-busy",
        "a node goes while its neighbour delivers hints",
        "host/core/schedule/src/scheduler/admission.rs",
        "SelectionPurpose::Starting => self.observed.gauges.busy_hold(job, guard, node),",
        "SelectionPurpose::Starting => None,",
        by="schedule/liveness",
    ),
]
