#!/bin/sh
# C* description: Flush memtables to disk
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* roles: none
# C* group: sstables
# C* position: 20
# C* example: -c prod
# C* example: -c prod --keyspace-name shop
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Only this keyspace", "roles": ["identifier", "keyspaces"]}
# C* argument: {"option": "--table", "name": "TABLE", "description": "Only this table of the keyspace", "roles": ["identifier"]}

. ./shared/common.sh

check_tables
on_tables flush
