#!/bin/sh
# C* description: Take a snapshot on all nodes at once
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* roles: none
# C* group: data
# C* position: 60
# C* example: -c prod --tag before-change
# C* example: -c prod --tag daily --keyspace-name shop --ttl 7d
# C* no-canary: snapshots are taken on all nodes at once
# C* argument: {"option": "--tag", "name": "TAG", "description": "Name of the snapshot", "required": true, "roles": ["identifier"]}
# C* argument: {"option": "--ttl", "name": "TTL", "description": "Delete the snapshot after this time, such as 3d (needs Cassandra 4.1)", "roles": ["identifier"]}
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Only this keyspace", "roles": ["identifier", "keyspaces"]}
# C* argument: {"option": "--table", "name": "TABLE", "description": "Only this table of the keyspace", "roles": ["identifier"]}

. ./shared/common.sh

check_tables
is_plain_tag "$TAG" || fail "--tag '$TAG' is invalid: use letters, digits and _.:+=@-, and do not start with . or -"
if [ -n "$TTL" ]; then
  case ${TTL%[smhd]} in '' | "$TTL" | *[!0-9]*) fail "--ttl takes a time such as 12h or 3d, not '$TTL'" ;; esac
  release_is_from 4 1 || fail "--ttl needs Cassandra 4.1 or later; no snapshot was taken"
fi
tool snapshot -t "$TAG" ${TTL:+--ttl "$TTL"} ${TABLE:+-cf "$TABLE"} ${KEYSPACE:+-- "$KEYSPACE"}
