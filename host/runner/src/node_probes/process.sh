# Reads whether Cassandra's process exists, and how its log ends. Changes nothing.
# $1 is --conf-dir, and $2 the log directory of an earlier answer; both may be empty.
# Each line of the answer starts with "process". process_sample.rs describes them.
LC_ALL=C
export LC_ALL
# Tests put a node's /proc, /etc and /var below this directory.
system=${QUORATE_TEST_PROC:-}
proc=${QUORATE_TEST_PROC:-/proc}
# The brackets keep this script from finding itself.
main_class='org[.]apache[.]cassandra[.]service[.]CassandraDaemon|com[.]datastax[.]bdp[.]DseModule'
conf=${1:-${CASSANDRA_CONF:-}} logs=${2:-} has_process=''

# property NAME. Prints a system property of the process with the arguments $words.
property() {
  printf '%s\n' "$words" | sed -n "s/^-Dcassandra\\.$1=//p" | tail -n 1
}

# Succeeds if that process is known to belong to another node on this machine.
is_other_node() {
  [ -d "$conf" ] || return 1
  yaml=$(property config | sed 's|^file:/*|/|; s/%20/ /g')
  # Cassandra's start script puts the configuration first on the class path.
  first=$(printf '%s\n' "$words" | sed -nE '/^-(cp|classpath)$/{n;s/:.*//;p;q;}')
  status=1
  for directory in "${yaml%/*}" "$first"; do
    case $directory in /*) ;; *) continue ;; esac
    # shellcheck disable=SC3013 # dash, bash and BusyBox have it.
    if [ "$conf" -ef "$directory" ] || [ "$conf" -ef "$process/root$directory" ]; then return 1; fi
    [ ! -d "$directory" ] || status=0
  done
  return "$status"
}

while IFS= read -r file; do
  words=$(tr '\0' '\n' 2>/dev/null <"${file:-/dev/null}")
  printf '%s\n' "$words" | grep -Eqx "$main_class" || continue
  process=${file%/*} has_process=yes
  ! is_other_node || continue
  echo "process pid ${process##*/}"
  directory=$(property logdir)
  [ ! -r "$directory/system.log" ] || logs=$directory
done <<END
$(grep -Els "$main_class" "$proc"/[0-9]*/cmdline)
END

# With hidepid, an account does not see the first process. In a container, that is another program.
init=$(cat "$proc/1/comm" 2>/dev/null)
case $has_process:$init in :systemd | :init) echo "process absent" ;; esac
if [ "$init" = systemd ] &&
  { systemctl list-jobs; systemctl list-units --state=activating; } 2>/dev/null | grep -qi cassandra; then
  echo "process pending"
fi

beside=$(readlink -f "$(command -v nodetool)" 2>/dev/null)
for directory in "$logs" "${CASSANDRA_LOG_DIR:-}" "${conf:+$conf/../logs}" \
  "${CASSANDRA_HOME:+$CASSANDRA_HOME/logs}" "${beside:+${beside%/bin/*}/logs}" \
  "$system/var/log/cassandra" "$system/opt/cassandra/logs"; do
  log=$directory/system.log
  if [ -z "$directory" ] || [ ! -r "$log" ]; then continue; fi
  changed=$(stat -L -c %Y "$log" 2>/dev/null || date -r "$log" +%s) || continue
  age=$(($(date +%s) - changed))
  printf 'process logs %s\nprocess age %s\n' "$directory" "$((age > 0 ? age : 0))"
  tail -n 5000 "$log" | awk '
    # An error may quote a setting, and the journal keeps what is printed here.
    function redacted(line) {
      if (!match(tolower(line), /pass(word|wd|phrase)|secret/)) return line
      return substr(line, 1, RSTART + RLENGTH - 1) " ..."
    }
    /^(TRACE|DEBUG|INFO|WARN|ERROR)/ { in_error = 0 }
    /Configuration location/ { start = substr($0, 1, index($0, "Configuration location")) }
    /Configuration location|Cassandra version:|Starting listening for CQL|Startup complete/ {
      error = ""; is_fatal = 0
    }
    # An exception follows on the next line, and its causes after the stack trace.
    in_error && (NR == in_error + 1 && /^[^ \t]/ || /^Caused by: |^ in .*, line [0-9]+, column/) {
      error = error " | " redacted($0)
    }
    /^ERROR/ {
      ends = /encountered during startup|Fatal configuration error|Exiting (forcefully|due to)/ ||
        /^ERROR +\[main\].* CassandraDaemon[.]java/
      # The errors of the shutdown must not hide its cause.
      if (ends || !is_fatal) { error = redacted($0); is_fatal = ends; in_error = NR }
    }
    END {
      if (start != "") print "process start " start
      if (error != "") print "process error " substr(error, 1, 8000)
      if (is_fatal) print "process fatal"
    }'
  break
done
echo "process end"
