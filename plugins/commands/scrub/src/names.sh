#!/bin/sh
# Prints KEYSPACE.TABLE for each table. The arguments call nodetool.
# C* impact: none
stats=$("$@" tablestats) || exit
printf '%s\n' "$stats" | awk '/^Keyspace ?: / { keyspace = $NF } /^\t\tTable: / { print keyspace "." $NF }'
