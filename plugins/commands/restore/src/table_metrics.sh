#!/bin/sh
# Prints `KEYSPACE.TABLE NUMBER` for the line $1 of each table in `nodetool tablestats`, or with
# `tasks` the running and waiting tasks of MutationStage. The other arguments call nodetool.
# C* impact: none
label=$1 verb=tablestats
shift
[ "$label" != tasks ] || verb=tpstats
stats=$("$@" "$verb") || {
    printf '%s\n' "$stats" | tail -n 5
    exit 1
}
printf '%s\n' "$stats" | awk -v label="$label: " '
    $1 == "MutationStage" { print "tasks", $2 + $3 }
    /^Keyspace ?: / { keyspace = $NF; table = "" }
    /^\t\tTable \(index\): / { table = "" }
    /^\t\tTable: / { table = $NF }
    table != "" && index($0, label) == 3 { print keyspace "." table, $NF }'
