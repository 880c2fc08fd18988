#!/bin/sh
# C* description: Run a major compaction
# C* strategy: topology
# C* impact: load
# C* dc-parallel: true
# C* nodetool: true
# C* roles: none
# C* group: sstables
# C* position: 10
# C* example: -c prod --keyspace-name shop --table orders
# C* example: -c prod --keyspace-name shop --split-output
# C* argument: {"option": "--keyspace-name", "name": "KEYSPACE", "description": "Keyspace to compact", "required": true, "roles": ["identifier", "keyspaces"]}
# C* argument: {"option": "--table", "name": "TABLE", "description": "Only this table of the keyspace", "roles": ["identifier"]}
# C* argument: {"option": "--split-output", "name": "SPLIT_OUTPUT", "description": "Write several SSTables instead of one large one (STCS)", "default": "no"}
# C* argument: {"option": "--check-space", "name": "CHECK_SPACE", "description": "Check the free disk space first", "default": "yes"}
# C* argument: {"option": "--conf-dir", "name": "CONF_DIR", "description": "Directory of cassandra.yaml (default: detected)", "roles": ["conf-dir"]}

. ./shared/common.sh
. ./shared/data.sh
. ./../lib/lifecycle/src/volumes.sh

# Prints a table's name, the kibibytes of its live files, those that are free, and its device.
measure() {
  path=${1%/}
  name=${path##*/} parent=${path%/*}
  name=${name%-*}
  [ "${parent##*/}" = "$KEYSPACE" ] && [ "$name" = "${TABLE:-$name}" ] || return 0
  free=$(free_kibibytes "$1")
  [ -n "$free" ] || fail "cannot read the free space of $1; skip this check with --check-space no"
  # A compaction may remove a file while ls looks.
  used=$(LC_ALL=C ls -Lln "$1" 2>/dev/null | awk '/^-/ { sum += $5 } END { printf "%.0f", sum / 1024 }')
  device=$(device_of "$1") || exit
  printf '%s\n' "$name $used $free $device"
}

check_tables
[ -n "$KEYSPACE" ] || fail "--keyspace-name is empty"
check_choice --split-output "$SPLIT_OUTPUT"
check_choice --check-space "$CHECK_SPACE"
if [ "$CHECK_SPACE" = yes ]; then
  sizes=$(each_table measure)
  [ -n "$sizes" ] || fail "the data directories do not contain $KEYSPACE${TABLE:+.$TABLE}"
  short=$(printf '%s\n' "$sizes" | awk '(sum[$1, $4] += $2) > $3 && !told++ {
    printf "%s may need %.0f MiB, but only %.0f MiB are free", $1, sum[$1, $4] / 1024, $3 / 1024 }')
  [ -z "$short" ] || fail "the compaction of $KEYSPACE.$short; skip this check with --check-space no"
fi
if [ "$SPLIT_OUTPUT" = yes ]; then compact -s; else compact; fi
