#!/bin/sh
# C* description: Show nodetool status from every node
# C* strategy: all
# C* cluster-parallel: true
# C* dc-parallel: true
# C* nodetool: true
# C* dry-run: true
# C* roles: only-reads
# C* group: check
# C* position: 50
# C* example: -c prod
# C* example: -c prod --table shop
# C* no-canary: it changes nothing
# C* argument: {"option": "--table", "name": "TABLE", "description": "Show how much each node owns of this keyspace", "value-name": "KS[.TABLE]", "repeated": true, "roles": ["identifier", "keyspaces"]}
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Only this keyspace", "hidden": true, "roles": ["identifier", "keyspaces"]}

. ./shared/common.sh

parse_tables
end_dry_run
# nodetool sees only the keyspace of a table.
case $chosen in *.*) check_names_exist ;; esac
[ -n "$chosen" ] || tool status
for keyspace in $keyspaces; do
  [ "$keyspace" = "$keyspaces" ] || echo "Keyspace: $keyspace"
  tool status -- "$keyspace" || explain_failure
done
