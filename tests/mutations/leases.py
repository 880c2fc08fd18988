"""The mistakes in who may start nodes, of several jobs: what each would do to somebody's cluster, and where it is made."""
from mutations import Mutation

LEASE = "host/core/schedule/src/lease_state.rs"
FENCE = "host/adapters/actions/src/remote/fence.sh"

LEASES = [
    Mutation(
        "half-a-lease",
        "two operators restart two halves of a replica set, each with half of the lease",
        LEASE,
        "total.saturating_sub(1).max(total / 2 + usize::from(total > 0))",
        "(total / 2).max(usize::from(total > 0))",
        by="schedule/leases",
    ),
    Mutation(
        "an-old-lease-is-a-lease",
        "a job starts a node long after another one took its lease",
        LEASE,
        "now < *until && now.saturating_sub(*queried_at) <= MAX_VOTE_AGE_MS",
        "now < *until && *queried_at <= now",
        by="schedule/leases",
    ),
    Mutation(
        "thief-does-not-wait",
        "a job begins while the one that it took the lease from still starts nodes",
        LEASE,
        "const STEAL_NOTICE_MS: u64 = 30_000;",
        "const STEAL_NOTICE_MS: u64 = 0;",
        by="schedule/leases",
    ),
    Mutation(
        "stopped-node-fenced-off",
        "a node stays stopped: another job's fence refuses its start",
        FENCE,
        "  if [ -n \"$first\" ] && besieged; then\n    unfit=\"fenced $rival\"\n    return 1\n  fi\n  mine=",
        "  if besieged; then\n    unfit=\"fenced $rival\"\n    return 1\n  fi\n  mine=",
        by="actions/lib/fence_lasts_from_first_action_until_removed",
    ),
    Mutation(
        "fence-without-a-rival",
        "two jobs work on one node at the same time",
        "host/runner/src/host_calls/action_builder.rs",
        "is_first_action: is_first",
        "is_first_action: false",
        by="runner/leases/free_lease_adds_no_delay",
    ),
    Mutation(
        "who-comes-back-is-passed-over",
        "two jobs have the lease for good, once one of them took it back",
        "host/adapters/actions/src/remote/lease.sh",
        '|| ! [ "$made" -le "${victim#*.}" ] 2>/dev/null || return 0',
        "|| return 0",
        by="actions/lib/lease_stays_exclusive_when_stolen_back",
    ),
    Mutation(
        "ended-job-keeps-an-old-lease",
        "a job that was killed, continued and finished locks its cluster for ten minutes",
        "host/adapters/actions/src/remote/lease.sh",
        '[ "$made" -lt "$run" ] 2>/dev/null; then set --',
        "false; then set --",
        by="actions/lib/release_removes_the_lease_of_a_killed_run",
    ),
    Mutation(
        "release-overtakes-a-renewal",
        "a late renewal locks the cluster again after its job has ended",
        "host/runner/src/drive/lease_requests.rs",
        "let _alone = lock.write().await;",
        "let _alone = lock.read().await;",
        by="runner/leases/release_waits_for_a_renewal_under_way",
    ),
    Mutation(
        "fenced-off-for-good",
        "a node that another job left down is never tried again, and counts as failed",
        "host/runner/src/host_calls/action_runner.rs",
        "Err(error) if error.kind == TransportErrorKind::Fenced => {",
        "Err(error) if error.kind == TransportErrorKind::Fenced && false => {",
        by="runner/leases/fenced_node_waits_and_runs_later",
    ),
]
