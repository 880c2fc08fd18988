# Reads a machine's state and changes nothing. It runs after daemon.sh and has_sstables.sh. Each
# line of the answer starts with "fact".
# shellcheck shell=sh
LC_ALL=C
export LC_ALL

# machine NO_DATA COMMIT_LOG DATA_DIRECTORY... NO_DATA is the answer if no SSTable is found.
machine() {
  no_data=$1 commit_log=$2
  shift 2
  # A package's directory is a wrong guess if the login names another installation.
  case $no_data:${CASSANDRA_CONF:-}${CASSANDRA_HOME:-} in no:* | : | :/usr/share/cassandra) ;; *) set -- ;; esac
  if [ -n "$(cassandra_cmdlines)" ]; then
    echo "fact process yes"
  elif sees_all_processes; then
    echo "fact process no"
  fi
  [ $# = 0 ] || echo "fact data $(printf '%s\n' "$@" | has_sstables "$no_data")"
  for directory; do
    find -L "$directory/" -name '*-Data.db' 2>/dev/null | grep -q . || echo "fact lacks-directory"
  done
  if [ -n "$commit_log" ]; then
    find -L "$commit_log/" -name 'CommitLog-*' 2>/dev/null | grep -q . || echo "fact lacks-directory"
  fi
  for directory in "$@" ${commit_log:+"$commit_log"}; do
    # A table may be on another disk. The names of a device and its mount point may hold blanks.
    printf '%s\0' "$directory" "$directory"/*/*-????????????????????????????????/ |
      xargs -0 df -Pk 2>/dev/null | awk '!seen[$1, $NF]++' |
      sed -nE 's/.* ([0-9]+) +[0-9]+ +([0-9]+) +[0-9]+% +\/.*/fact disk \2 \1/p'
  done
  awk '$1 == "MemTotal:" { total = $2 } $1 == "MemAvailable:" { print "fact memory", $2, total }' \
    /proc/meminfo 2>/dev/null
}

# resolve NAME... Prints each name with the addresses that it has on this machine.
resolve() {
  for name; do
    printf 'fact host %s%s\n' "$name" "$(getent ahosts "$name" 2>/dev/null | awk '{ printf " %s", $1 }')"
  done
}

step=$1
shift
case $step in machine) machine "$@" ;; resolve) resolve "$@" ;; esac
echo "fact end"
