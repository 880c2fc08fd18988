"""The mistakes in the server's queues, schedules and permissions."""
from mutations import Mutation

SOURCES = "host/core/fleet/src"

FLEET = [
    Mutation(
        "a-crash-frees-the-cluster",
        "a second restart begins beside an interrupted one, whose node is still down",
        f"{SOURCES}/queue.rs",
        "task.phase == Phase::Running || task.is_interrupted",
        "task.phase == Phase::Running",
        by="fleet/simulation",
    ),
    Mutation(
        "half-an-upgrade-blocks-nothing",
        "a repair begins in a cluster that is half upgraded",
        f"{SOURCES}/queue.rs",
        "!task.is_front() && !task.holds_queue",
        "task.is_front() && !task.holds_queue",
        by="fleet/simulation",
    ),
    Mutation(
        "a-later-blackout-is-ignored",
        "a job continues in a blackout that was saved after it began",
        f"{SOURCES}/queue.rs",
        '&["not-between"][..]',
        "&WINDOW_SETTINGS[..0]",
        by="fleet/simulation",
    ),
    Mutation(
        "any-stop-is-a-parking",
        "the server continues a job that an operator has stopped",
        f"{SOURCES}/run_outcome.rs",
        "StopReason::Requested => task.parking.is_some(),",
        "StopReason::Requested => true,",
        by="fleet/simulation",
    ),
    Mutation(
        "parking-renews-stop-after",
        "a parked job runs on more nodes than --stop-after allows",
        f"{SOURCES}/run_outcome.rs",
        "TaskChange::Parked(left),",
        "TaskChange::Parked(task.options.stop_after),",
        by="fleet/simulation",
    ),
    Mutation(
        "continue-drops-the-approval",
        "an operator runs --force alone, by stopping and continuing the task",
        f"{SOURCES}/task_control.rs",
        "flags.extend(task.approval.iter().flat_map(|approval| approval.flags.clone()));",
        "",
        by="fleet/simulation",
    ),
    Mutation(
        "an-edit-follows-the-clock-back",
        "a schedule that is edited after the clock went back runs its slots again",
        f"{SOURCES}/slots.rs",
        "old.handled_until.max(now)",
        "old.handled_until.min(now)",
        by="fleet/simulation",
    ),
    Mutation(
        "a-failure-meets-the-deadline",
        "repairs fail for longer than gc_grace_seconds, and the schedule is never overdue",
        f"{SOURCES}/fleet.rs",
        "schedule.last_task = Some((task.id.clone(), *result));",
        "(schedule.last_task, schedule.last_success) = (Some((task.id.clone(), *result)), Some(at));",
        by="fleet/simulation",
    ),
    Mutation(
        "a-repeated-hour-runs-twice",
        "a schedule with a list of hours runs twice in the night when summer time ends",
        f"{SOURCES}/timing.rs",
        "FixedTimeRule::NoWildcard",
        "FixedTimeRule::SingleValue",
        by="fleet/cron",
    ),
    Mutation(
        "a-path-leaves-the-secrets",
        "a cluster's settings make the server read any file of its machine",
        f"{SOURCES}/cluster.rs",
        '"" | ".." | "~" | "-"',
        '"" | "~" | "-"',
        by="fleet/settings",
    ),
]
