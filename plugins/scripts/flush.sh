#!/bin/sh
# C* description: Flush memtables to disk
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* dry-run: true
# C* roles: none
# C* group: sstables
# C* position: 20
# C* example: -c prod
# C* example: -c prod --table shop
# C* argument: {"option": "--table", "name": "TABLE", "description": "Only this keyspace or table", "value-name": "KS[.TABLE]", "repeated": true, "roles": ["identifier", "keyspaces"]}
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Only this keyspace", "hidden": true, "roles": ["identifier", "keyspaces"]}

. ./shared/common.sh

check_tables
end_dry_run
on_tables flush
