#!/bin/sh
# C* description: Show nodetool status from every node
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Show how much each node owns of this keyspace"}

. ./shared/common.sh

check_name --keyspace-name "$KEYSPACE"
tool status ${KEYSPACE:+-- "$KEYSPACE"}
