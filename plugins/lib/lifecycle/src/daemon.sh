# Finds Cassandra's processes, and reads its log. look.sh and the host's probes begin with this.
# shellcheck shell=sh
proc=${QUORATE_TEST_PROC:-/proc}
# The brackets keep this script from finding itself.
main_class='org[.]apache[.]cassandra[.]service[.]CassandraDaemon|com[.]datastax[.]bdp[.]DseModule'

# Prints the cmdline file of each process that mentions Cassandra's main class, wrappers included.
cassandra_cmdlines() {
  grep -Els "$main_class" "$proc"/[0-9]*/cmdline
}

# With hidepid, an account sees neither the first process nor Cassandra's.
sees_all_processes() {
  grep -qs . "$proc/1/cmdline"
}

# read_process CMDLINE. Sets $process to its directory and $words to its arguments. Fails unless it
# is a Cassandra.
read_process() {
  process=${1%/*}
  words=$(tr '\0' '\n' 2>/dev/null <"$1") && printf '%s\n' "$words" | grep -Eqx "$main_class"
}

# Makes an unquoted $words yield its lines, which costs far less than sed. Call it in a subshell.
split_at_lines() {
  set -f
  IFS='
'
}

# property NAME. Prints a system property of $process. The last value counts.
property() (
  split_at_lines
  value=
  for word in $words; do
    case $word in "-Dcassandra.$1="*) value=${word#*=} ;; esac
  done
  printf '%s\n' "$value"
)

# Prints the path of the yaml of $process, if a property names it.
configured_yaml() {
  case $words in *-Dcassandra.config=*) property config | sed 's|^file:/*|/|; s/%20/ /g' ;; esac
}

# Cassandra's start script puts the configuration first on the class path.
first_on_class_path() (
  split_at_lines
  previous=
  for word in $words; do
    case $previous in -cp | -classpath) printf '%s\n' "${word%%:*}" && exit ;; esac
    previous=$word
  done
)

# is_same DIR PATH. Succeeds if a path of $process leads to the directory. In a container, the path
# means something else than it does here.
is_same() {
  # shellcheck disable=SC3013 # dash, bash and BusyBox have it.
  [ -n "$2" ] && { [ "$1" -ef "$2" ] || [ "$1" -ef "$process/root$2" ]; }
}

# last_start LOG. Prints `start` and the beginning of the last start's first line, `error` and the
# last error since then with its causes, and `fatal` if Cassandra exits after that error.
last_start() {
  tail -n 5000 "$1" | awk '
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
      if (start != "") print "start " start
      if (error != "") print "error " substr(error, 1, 8000)
      if (is_fatal) print "fatal"
    }'
}
