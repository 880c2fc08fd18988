"""The mistakes in stages and in claims on replicas."""
from mutations import Mutation

STAGES = [
    Mutation(
        "a-failed-canary-holds-nothing",
        "a change rolls over the cluster after its canary has failed",
        "host/core/schedule/src/job/stages.rs",
        "self.in_phase(NodePhase::Failed).any(holds)",
        "self.in_phase(NodePhase::Running).any(holds)",
        by="schedule/stages",
    ),
    Mutation(
        "a-stage-forgets-who-is-out",
        "a node goes beside one that an earlier stage left out",
        "host/core/schedule/src/state.rs",
        "self.nodes.retain(|_, run| run.out || run.phase == NodePhase::Failed);",
        "self.nodes.clear();",
        by="schedule/stages",
    ),
    Mutation(
        "one-yes-passes-everything",
        "--yes-through of an early stage passes a later point of no return",
        "host/core/schedule/src/stage_selection.rs",
        ">= Some(index)",
        ">= Some(index.min(0))",
        by="schedule/stages",
    ),
    Mutation(
        "a-timeout-keeps-its-data",
        "a second replica's SSTables are moved beside a node whose scrub has timed out",
        "host/core/schedule/src/state.rs",
        "run.lacks_data |=\n"
        "                        self.risks_data && observes && run.phase == NodePhase::Running;",
        "",
        by="schedule/stages",
    ),
    Mutation(
        "a-claim-needs-no-lease",
        "two jobs repair one replica",
        "host/core/schedule/src/scheduler/advance.rs",
        ".or_else(|| self.lease.hold(&self.job, &self.observed, &self.readmissions, now))",
        "",
        by="schedule/claims",
    ),
    Mutation(
        "a-claim-ends-with-its-process",
        "after a crash a segment begins beside one that still runs",
        "host/runner/src/drive/node_runs.rs",
        "self.scheduler.restore_claim(node, &replicas);",
        "drop(replicas);",
        by="runner/crashes",
    ),
]
