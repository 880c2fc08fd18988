#!/bin/sh
# C* description: Check that no node has too many pending compactions
# C* impact: none
# C* strategy: all
# C* nodetool: true
# C* argument: {"option": "--max-pending", "name": "MAX_PENDING", "description": "Fail above this number", "default": "20"}

# quorate runs this script on each node, and saves its output. Any exit status but 0 fails the node.
#
# impact    What the script does to its node. Keep this line true when you change the script!
#             none  the node is not affected: no quorum check, no cluster lock
#             load  the node gets slower: quorum check and cluster lock
#             down  the node stops serving: quorum check and cluster lock
# strategy  all (every node at once), topology (no two replicas at once) or one.
#           Use topology or one with the impacts load and down.
# nodetool  With true, "$@" runs nodetool with the cluster's path, port and login.
# argument  Adds a flag. The script gets its value in the variable given by "name".
set -eu

fail() {
    echo "$*" >&2
    exit 1
}

case $MAX_PENDING in
'' | *[!0-9]*) fail "--max-pending must be a number, got '$MAX_PENDING'" ;;
esac

stats=$("$@" compactionstats) || fail "nodetool compactionstats failed: $stats"
pending=$(printf '%s\n' "$stats" | sed -n 's/^pending tasks:* *\([0-9][0-9]*\).*/\1/p')
[ -n "$pending" ] || fail "cannot find 'pending tasks' in the output of nodetool compactionstats"

[ "$pending" -le "$MAX_PENDING" ] || fail "$pending pending compactions, limit $MAX_PENDING"
echo "$pending pending compactions"
