#!/bin/sh
# C* description: Flush memtables to disk
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Only this keyspace"}
# C* argument: {"option": "--table", "name": "TABLE", "description": "Only this table of the keyspace"}

. ./shared/common.sh

check_tables
on_tables flush
