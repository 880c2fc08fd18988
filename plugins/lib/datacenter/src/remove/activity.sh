#!/bin/sh
# Tells clients that send requests from idle ones. There may be thousands of connections, so the
# first sample stays on the node.
#   sample NAME NODETOOL...           saves the request count of each connection
#   compare NAME LIMIT NODETOOL...    prints "busy ADDRESS" for the first clients that have a new
#                                     connection, or one with more than LIMIT new requests; then
#                                     "count N"
# C* impact: none
set -eu
step=$1 file=$HOME/.quorate-dc/$2.clients
shift 2

# Prints ADDRESS:PORT REQUESTS for each driver. Cells may be blank, so the header gives the columns.
counts() {
    output=$("$@" clientstats --all) || exit
    printf '%s\n' "$output" | awk '
        /^Address / { column = index($0, "Requests"); next }
        /^Total connected clients:/ { is_known = column || $4 == 0; exit }
        column && NF {
            split(substr($0, column), cell, " ")
            if (cell[1] !~ /^[0-9]+$/) exit
            if (cell[2] != "quorate") print $1, cell[1]
        }
        END { exit !is_known }' || {
        echo 'nodetool clientstats shows no request counts' >&2
        exit 1
    }
}

if [ "$step" = sample ]; then
    mkdir -p "${file%/*}"
    counts "$@" >"$file"
    exit
fi
limit=$1
shift
now=$(counts "$@")
printf '%s\n' "$now" | awk -v limit="$limit" '
    !is_second { before[$1] = $2; next }
    NF && (!($1 in before) || $2 < before[$1] || $2 - before[$1] > limit) {
        sub(/.*\//, "", $1)
        sub(/:[0-9]+$/, "", $1)
        if (!seen[$1]++ && ++count <= 5) print "busy " $1
    }
    END { print "count " count + 0 }' "$file" is_second=1 -
