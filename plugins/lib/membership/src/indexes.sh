#!/bin/sh
# Compacts each secondary index that has a table of its own, and prints its name. SAI has none.
# The arguments call nodetool.
# C* impact: load
run() {
    output=$("$@" </dev/null) || {
        printf '%s\n' "$output" | tail -n 5 >&2
        exit 1
    }
}

run "$@" tablestats
indexes=$(printf '%s\n' "$output" | awk '
    /^Keyspace ?: / { keyspace = $NF }
    /^\t\tTable \(index\): / { print keyspace "." $NF }
')
# A tombstone of an index expires when the second of its write has passed.
[ -z "$indexes" ] || sleep 1
for name in $indexes; do
    keyspace=${name%%.*} index=${name#*.}
    run "$@" flush "$keyspace" "${index%%.*}"
    run "$@" compact "$keyspace" "$index"
    printf '%s\n' "$name"
done
