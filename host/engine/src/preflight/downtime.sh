# Finds out when the Cassandra of a node that is down last served.
# $1 and $2 are the directories of its logs and its commit log, and $3 is that of its configuration.
# Each is empty if it is unknown.
# Prints lines that begin with "downtime": `seconds N`, or `at-least N` if only failed starts left
# traces; `unknown WHY`.
#
# A running node writes its commit log every few minutes, and logrotate doesn't touch that. A failed
# start does, so system.log is read for the time at which the node last served.
LC_ALL=C
export LC_ALL
system=${QUORATE_TEST_PROC:-}
now=$(date +%s)

modified() {
  stat -L -c %Y "$1" 2>/dev/null || date -r "$1" +%s 2>/dev/null
}

# newest_first DIRECTORY PATTERN. Prints the names that match.
newest_first() {
  # shellcheck disable=SC2010 # Only ls sorts by time, and Cassandra's file names are plain.
  ls -t "$1" 2>/dev/null | grep -E "$2"
}

logs=${1:-${CASSANDRA_LOG_DIR:-}} commit_log=$2 conf=${3:-${CASSANDRA_CONF:-}}
# The logs may be readable although the directory of the configuration is closed.
home=${CASSANDRA_HOME:-} conf=${conf%/}
[ -n "$home" ] || [ ! -f "${conf%/*}/bin/cassandra" ] || home=${conf%/*}
[ -n "$logs" ] || logs=$home/logs
[ -n "$commit_log" ] || [ ! -d "$home/data/commitlog" ] || commit_log=$home/data/commitlog
: "${commit_log:=$system/var/lib/cassandra/commitlog}"
[ -d "$logs" ] || logs=$system/var/log/cassandra

# The newest logs, oldest first, each after a line with the time of its last change.
history() {
  newest_first "$logs" '^system\.log' | head -n 5 | sed '1!G;h;$!d' | while IFS= read -r name; do
    printf '\nquorate-file %s\n' "$(modified "$logs/$name")"
    case $name in
    *.gz) gzip -dc "$logs/$name" ;;
    *.zip) unzip -p "$logs/$name" ;;
    *) cat "$logs/$name" ;;
    esac 2>/dev/null
  done
}

# `served`: the last line of a node that served. `tried`: the first of the failed starts since then.
# Either is 0 if there is none. The log has local time, so it is compared with the local time now.
read -r served tried <<EOF
$(history | awk -v now="$now" -v clock="$(date '+%Y-%m-%d %H:%M:%S')" '
  function seconds(text, f, year, month, days) {
    split(text, f, /[^0-9]/)
    year = f[1] - (f[2] + 0 < 3)
    month = (f[2] + 9) % 12
    days = year * 365 + int(year / 4) - int(year / 100) + int(year / 400)
    days += int((153 * month + 2) / 5) + f[3]
    return days * 86400 + f[4] * 3600 + f[5] * 60 + f[6]
  }
  function time(at) {
    if (stamp == "") return changed
    at = now - seconds(clock) + seconds(stamp)
    return at < changed ? at : changed
  }
  function note() { if (!out && seen) served = time() }
  function leave() { out = 1; if (!tried) tried = time() }
  $1 == "quorate-file" { note(); changed = $2 + 0; stamp = ""; seen = 0; next }
  NF == 0 { next }
  {
    starts = /Configuration location|Node configuration:|Cassandra version:|Loading settings from/
    fails = /during startup/
    if (starts || fails) note()
    if (match($0, /20[0-9][0-9]-[01][0-9]-[0-3][0-9][ T][0-2][0-9]:[0-5][0-9]:[0-5][0-9]/) && RSTART < 100)
      stamp = substr($0, RSTART, RLENGTH)
    seen = 1
  }
  # The lines just before this error belong to the start that failed.
  fails && !out && time() - served < 600 { served = served_before; tried = tried_before }
  starts || fails { leave(); next }
  /Stopping gossip by operator/ { note(); leave(); next }
  out && /Starting listening for CQL|Startup complete|Not starting native|Starting gossip by operator/ {
    served_before = served; tried_before = tried; out = 0; tried = 0
  }
  END { note(); printf "%.0f %.0f\n", served, tried }')
EOF
: "${served:=0}" "${tried:=0}"

written=$(newest_first "$commit_log" '\.log$' | while IFS= read -r name; do
  at=$(modified "$commit_log/$name") || continue
  if [ "$tried" = 0 ] || [ "$at" -lt $((tried - 60)) ]; then
    echo "$at"
    break
  fi
done)
# A failed start may have replayed and removed the newest segments.
[ -n "$written" ] && { [ "$tried" = 0 ] || [ "$written" -gt "$served" ]; } && served=$written

if [ "$served" != 0 ]; then
  echo "downtime seconds $((now > served ? now - served : 0))"
elif [ "$tried" != 0 ]; then
  echo "downtime at-least $((now > tried ? now - tried : 0))"
else
  echo "downtime unknown $(id -un) can read neither a commit log in $commit_log nor a system.log in $logs"
fi
