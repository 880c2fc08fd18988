#!/bin/sh
# Prints "counters KEYSPACE" for each of the keyspaces that has a counter table, by the schema.cql
# files in a snapshot of all tables: TAG 'KEYSPACE...' DATA_DIRECTORY...
# C* impact: none
set -eu
export LC_ALL=C
tag=$1 keyspaces=$2
shift 2
# Each column has a line of its own. The counters of a super column family appear as a map.
counter_column='(^[[:space:]]*[a-z0-9_]+|") counter([ ,;)]|$)|[ ,]counter>'

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

check_readable() {
    [ ! -d "$1" ] || { [ -r "$1" ] && [ -x "$1" ]; } || fail "cannot read $1"
}

# has_counters KEYSPACE/TABLE DATA_DIRECTORY...: only one of the directories gets the schema.
has_counters() {
    table=$1
    shift
    for base; do
        schema=$base/$table/snapshots/$tag/schema.cql
        if grep -qs 'CREATE ' "$schema"; then
            grep -Eq "$counter_column" "$schema"
            return
        fi
    done
    fail "the snapshot of $table has no readable schema.cql"
}

has_snapshot=
for data; do
    check_readable "$data"
    for snapshot in "$data"/*/*/snapshots/"$tag"; do
        [ ! -d "$snapshot" ] || has_snapshot=yes
    done
done
[ -n "$has_snapshot" ] || fail "no data directory has the snapshot $tag"

for keyspace in $keyspaces; do
    for data; do
        check_readable "$data/$keyspace"
        for dir in "$data/$keyspace"/*; do
            check_readable "$dir"
            check_readable "$dir/snapshots"
            if [ -d "$dir/snapshots/$tag" ] && has_counters "${dir#"$data"/}" "$@"; then
                echo "counters $keyspace"
                continue 3
            fi
        done
    done
done
