#!/bin/sh
# Prints the bytes of a keyspace on this node. Arguments: the keyspace, then the call of nodetool.
# nodetool prints over a kilobyte for each table, which can be more than a plugin gets.
# C* impact: none
keyspace=$1
shift
stats=$("$@" tablestats "$keyspace") || {
    printf '%s\n' "$stats" | tail -n 5
    exit 1
}
printf '%s\n' "$stats" | awk '
    /^\t\tSpace used \(live\): / { sum += $NF }
    END { printf "%.0f\n", sum }
'
