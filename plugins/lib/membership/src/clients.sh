#!/bin/sh
# Lists a node's client connections without quorate's own, and changes nothing.
#   stats NODETOOL...                      asks Cassandra 4.0 or newer
#   sockets ADDRESS 'PORT...' NODETOOL...  asks the kernel; an empty ADDRESS stands for any
# The answer:
#   client TEXT    one of the first five clients
#   clients N      the number of clients. A step that cannot count them fails
#   named N        the connections that name their driver, which no port probe does
#   own ADDRESS    the address whose connections were taken for quorate's
# C* impact: none
set -u

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

is_cql_closed() {
    "$@" statusbinary 2>&1 | grep -qx 'not running'
}

stats() {
    if ! output=$("$@" clientstats --all 2>&1); then
        # A node that has never opened its CQL port has no client metrics.
        is_cql_closed "$@" && echo 'clients 0' && return
        fail "nodetool clientstats failed: $(printf '%s\n' "$output" | grep -E '^(error|nodetool): |not found')"
    fi
    # The column Keyspace may be empty, and a driver's name may have spaces.
    printf '%s\n' "$output" | awk '
        function cell(name, next_name,    text) {
            text = substr($0, index(header, name), index(header, next_name) - index(header, name))
            sub(/ +$/, "", text)
            return text
        }
        /^Address .*Driver-Name +Driver-Version/ { header = $0; next }
        /^Total connected clients: [0-9]/ { total = $4; header = "" }
        header != "" && NF {
            rows++
            driver = cell("Driver-Name", "Driver-Version")
            if (driver == "quorate") next
            client = $1
            gsub(/^.*\/|:[0-9]+$/, "", client)
            user = cell("User", "Keyspace")
            if (user !~ /^(undefined|anonymous)?$/) client = substr(user, 1, 60) "@" client
            if (driver != "undefined" && driver != "") {
                named++
                client = client " (" substr(driver, 1, 60) ")"
            }
            if (!seen[client]++ && ++clients <= 5) print "client " client
        }
        END {
            if (total == "") exit 1
            if (total > rows && !clients++) print "client a connection that nodetool does not list"
            printf "clients %d\nnamed %d\n", clients, named
        }' || fail 'unexpected output of nodetool clientstats'
}

sockets() {
    address=$1 ports=$2 login=${SSH_CONNECTION:-}
    shift 2
    output=$(PATH=$PATH:/usr/sbin:/sbin ss -tanep) || fail 'cannot list the sockets: ss (iproute2) failed'
    # quorate comes through an SSH tunnel, or directly from where its login comes. An account other
    # than root sees its own sshd as a socket without a process.
    printf '%s\n' "$output" | awk -v address="$address" -v ports=" $ports " -v uid="$(id -u)" -v login="${login%% *}" '
        function host(endpoint) { sub(/:[^:]*$/, "", endpoint); return endpoint }
        {
            gsub(/\[|\]|::ffff:/, "")
            port = substr($4, length(host($4)) + 2)
            is_cql = index(ports, " " port " ") && (address == "" || host($4) == address)
        }
        $1 == "LISTEN" && is_cql { listens = 1 }
        $1 == "ESTAB" {
            if (is_cql) peer[$5 " " $4] = host($5)
            is_tunnel[$4 " " $5] = /users:\(\("sshd/ || (!/users:/ && index($0, " uid:" uid " "))
        }
        END {
            for (ends in peer) {
                client = peer[ends]
                is_local = ends in is_tunnel
                if (is_local && is_tunnel[ends]) continue
                if (!is_local && client == login) own = client
                else if (!seen[client]++ && ++clients <= 5) print "client " client
            }
            printf "clients %d\nown %s\n", clients, own
            exit !listens && !clients
        }' || is_cql_closed "$@" ||
        fail "ss shows no CQL port ($ports), so Cassandra may run in another network namespace"
}

step=$1
shift
case $step in
stats) stats "$@" ;;
sockets) sockets "$@" ;;
*) fail "unknown step $step" ;;
esac
