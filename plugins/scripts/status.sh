#!/bin/sh
# C* description: Show nodetool status from every node
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* roles: only-reads
# C* group: check
# C* position: 50
# C* example: -c prod
# C* example: -c prod --keyspace-name shop
# C* no-canary: it changes nothing
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Show how much each node owns of this keyspace", "roles": ["identifier", "keyspaces"]}

. ./shared/common.sh

check_name --keyspace-name "$KEYSPACE"
tool status ${KEYSPACE:+-- "$KEYSPACE"}
