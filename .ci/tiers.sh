# What .ci/run and .ci/nightly share: a machine that has what the tiers need, and counting. To be
# sourced from the repository's root.
set -uo pipefail

passed=0
failed=0
log=$(mktemp)
faults=$(mktemp)
QUORATE_HOME=$(mktemp -d)
export QUORATE_HOME
# A shell that the scripts for nodes aren't tried under is a failure here.
export QUORATE_ALL_SHELLS=1
# Each crate is built once here, and nobody debugs: both would only write gigabytes. A test that
# fails still names its line.
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false
trap 'stop_started_tiers; rm -rf "$log" "$log".* "$faults" "$QUORATE_HOME"' EXIT

# A real sshd and sudo for their tier, a registry, rclone and PostgreSQL for theirs, and a BusyBox:
# one of the shells that the scripts for nodes are tried under.
missing=
for program in /usr/sbin/sshd busybox sudo docker-registry shellcheck rclone /usr/sbin/pgbouncer pg_ctlcluster; do
    command -v "$program" >/dev/null || missing+=" $program"
done
if [[ -n $missing ]]; then
    apt-get update -qq && apt-get install -y -qq openssh-server busybox-static sudo docker-registry shellcheck rclone \
        postgresql pgbouncer ||
        echo "not there, and can't be installed:$missing"
fi

# tier NAME COMMAND…: runs it, adds up its closing lines "N passed, N failed".
tier() {
    local name=$1 begun=$SECONDS
    shift
    echo "=== $name: $*"
    "$@" 2>&1 | tee "$log"
    count "$name" "${PIPESTATUS[0]}" $((SECONDS - begun)) "$log"
}

# start_tier NAME COMMAND…: runs it in the background, for tiers that mostly wait. `finish_tiers`
# waits for all of them, then prints and counts each.
started=()
start_tier() {
    local name=$1 begun=$SECONDS
    shift
    echo "=== $name: $*" >"$log.$name"
    # In a process group of its own, where Python does not ignore SIGINT.
    set -m
    {
        "$@" </dev/null >>"$log.$name" 2>&1
        echo "$? $((SECONDS - begun))" >"$log.$name.end"
    } &
    set +m
    started+=("$name")
}

# Interrupts the tiers that still run, so that they remove their servers.
stop_started_tiers() {
    local group
    ((${#started[@]} > 0)) || return 0
    for group in $(jobs -pr); do kill -INT -- "-$group"; done
    wait
}

finish_tiers() {
    local name status seconds
    wait
    for name in "${started[@]}"; do
        cat "$log.$name"
        read -r status seconds <"$log.$name.end" || status=1 seconds=0
        count "$name" "$status" "$seconds" "$log.$name"
    done
    started=()
}

# count NAME STATUS SECONDS LOG
count() {
    local name=$1 status=$2 seconds=$3 log=$4 sum
    sum=$(grep -E '^[0-9]+ passed, [0-9]+ failed$' "$log" | tail -n 1)
    if [[ -z $sum ]]; then
        # No count of its own: the tier is one test.
        sum="$((status == 0)) passed, $((status != 0)) failed"
    elif ((status != 0)) && [[ $sum == *", 0 failed" ]]; then
        sum="${sum%%,*}, 1 failed"
    fi
    read -r p _ f _ <<<"$sum"
    passed=$((passed + p))
    failed=$((failed + f))
    echo "=== $name: $sum, $seconds s" | tee -a "$faults"
    if ((f > 0)); then
        # What cargo's tests say behind "failures:", and the lines in which the other tiers name a
        # test.
        awk '/^failures:$/ { on = 1 } on || /^(FAILED |error)/ { print } /^test result:/ { on = 0 }' "$log" |
            tail -n 200 >>"$faults"
    fi
}

# cargo_tests ARGUMENT…: runs `cargo test`, and sums its results. It fails if no test matched.
cargo_tests() {
    local out status
    out=$(cargo test --no-fail-fast "$@" 2>&1)
    status=$?
    echo "$out"
    sed -nE 's/^test result: [^.]*\. ([0-9]+) passed; ([0-9]+) failed;.*/\1 \2/p' <<<"$out" |
        awk '{ p += $1; f += $2 } END { print p + 0 " passed, " f + 0 " failed"; exit p + f == 0 }' || return
    return $status
}

# store_tests [FILTER]: backups, purges and restores with a real rclone.
store_tests() (
    cd plugins && cargo_tests --workspace --test store -- --ignored "$@"
)

# The tests of the crates that need a PostgreSQL.
postgres_tests() {
    export -f cargo_tests
    python3 tests/server/postgres.py bash -c 'cargo_tests --workspace --lib -- --ignored postgres::'
}

# The last lines: each tier's time and what failed in it, which is all that some keep of a long
# output, and the sum.
conclude() {
    echo "=== in all $SECONDS s"
    cat "$faults"
    echo "$passed passed, $failed failed"
    ((failed == 0))
}
