"""The mistakes in who may start nodes, of several jobs: what each would do to somebody's cluster, and where it is made."""
from mutations import Mutation

LEASE = "host/core/schedule/src/lease.rs"
FENCE = "host/adapters/actions/src/remote/fence.sh"

LEASES = [
    Mutation(
        "half-a-lease",
        "two operators restart two halves of a replica set, each with half of the lease",
        LEASE,
        "of.saturating_sub(1).max(of / 2 + usize::from(of > 0))",
        "(of / 2).max(usize::from(of > 0))",
        by="schedule/leases",
    ),
    Mutation(
        "an-old-lease-is-a-lease",
        "a job starts a node long after another one took its lease",
        LEASE,
        "now < *until && now.saturating_sub(*asked) <= OLDEST_MS",
        "now < *until && *asked <= now",
        by="schedule/leases",
    ),
    Mutation(
        "thief-does-not-wait",
        "a job begins while the one that it took the lease from still starts nodes",
        LEASE,
        "const NOTICE_MS: u64 = 30_000;",
        "const NOTICE_MS: u64 = 0;",
        by="schedule/leases",
    ),
    Mutation(
        "stopped-node-fenced-off",
        "a node stays stopped: another job's fence refuses its start",
        FENCE,
        "  if [ -n \"$first\" ] && besieged; then\n    unfit=\"fenced $rival\"\n    return 1\n  fi\n  mine=",
        "  if besieged; then\n    unfit=\"fenced $rival\"\n    return 1\n  fi\n  mine=",
        by="actions/lib/a_node_is_fenced_from_the_first",
    ),
    Mutation(
        "fence-without-a-rival",
        "two jobs work on one node at the same time",
        "host/runner/src/host_calls/builder.rs",
        "first: is_first",
        "first: false",
        by="runner/leases/whoever_gets_the_lease",
    ),
    Mutation(
        "who-comes-back-is-passed-over",
        "two jobs have the lease for good, once one of them took it back",
        "host/adapters/actions/src/remote/lease.sh",
        '|| ! [ "$made" -le "${victim#*.}" ] 2>/dev/null || return 0',
        "|| return 0",
        by="actions/lib/a_lease_is_stolen_back",
    ),
    Mutation(
        "fenced-off-for-good",
        "a node that another job left down is never tried again, and counts as failed",
        "host/runner/src/host_calls/actions.rs",
        "Err(error) if error.kind == FaultKind::Fenced => self.fenced(action.id, error).await,",
        "",
        by="runner/leases/a_node_where_another_job_is_at_work",
    ),
]
