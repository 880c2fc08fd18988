# Finds and checks the files that Cassandra needs besides its configuration. Prints lines of a name
# and a value. The journal keeps the output, so of the JVM's options only paths are printed.
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin

# jvm_options CONF_DIR HOME: prints one option on each line, and `end` if the list is complete. The
# stock cassandra-env.sh names a password file that it does not use, so it is run, as nodetool does.
jvm_options() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  CASSANDRA_CONF=$1 CASSANDRA_HOME=${2:-/usr/share/cassandra} sh -c '
    # The stock file creates the log directory, which would then belong to this login.
    mkdir() { :; }
    JVM_OPTS=$(cat "$CASSANDRA_CONF"/jvm.options "$CASSANDRA_CONF"/jvm*-server.options | grep "^-")
    for file in "${QUORATE_TEST_PROC:-}/etc/default/cassandra" "$CASSANDRA_CONF/cassandra-env.sh"; do
      [ ! -f "$file" ] || . "$file" >&2
    done
    set -f
    printf "%s\n" $JVM_OPTS end' 2>/dev/null </dev/null
}

# readable ACCOUNT FILE: prints `yes`, `no`, or nothing if this login cannot tell.
readable() {
  # shellcheck disable=SC2016 # The inner shell expands this.
  check='if [ -r "$0" ]; then echo yes; else echo no; fi'
  if ! uid=$(id -u "$1" 2>/dev/null) || [ "$uid" = "$(id -u)" ]; then
    sh -c "$check" "$2"
  elif [ "$(id -u)" != 0 ] || ! su -s /bin/sh -c "$check" "$1" "$2" 2>/dev/null </dev/null; then
    for gid in $(id -G "$1"); do
      case $(stat -L -c '%u %g %A' "$2") in "$uid "*" -r"* | *" $gid -"???r* | *r??) echo yes && return ;; esac
    done
  fi
}

step=$1
shift
case $step in
needed) # CONF_DIR HOME [remote]: `remote` says that the service opens JMX to the network.
  if [ -n "${3:-}" ] || grep -qs 'Dcassandra[.]jmx[.]remote[.]port=' "${QUORATE_TEST_PROC:-/proc}"/[0-9]*/cmdline; then
    export LOCAL_JMX=no
    echo 'access remote'
  fi
  jvm_options "$1" "$2" | awk -v jmx=com.sun.management.jmxremote. '
    function need(kind, name,    path) {
      path = option[name]
      sub(/^=/, "", path)
      sub(/^file:\/+/, "/", path)
      if (path != "" && path != "NONE") print kind " " path
    }
    # The agent of the JVM has logins and TLS by default, and the server of Cassandra has not.
    function is_on(name) { return option[name] == "" ? has_agent : tolower(option[name]) == "true" }
    /^-D.*=/ { at = index($0, "="); option[substr($0, 3, at - 3)] = substr($0, at + 1) }
    /^end$/ { print "options complete" }
    END {
      has_agent = option[jmx "port"] != ""
      has_logins = is_on(jmx "authenticate")
      has_jaas = option[has_agent ? jmx "login.config" : "cassandra.jmx.remote.login.config"] != ""
      if (has_logins && has_jaas) need("jmx", "java.security.auth.login.config")
      if (has_logins && !has_jaas) need(has_agent ? "private" : "jmx", jmx "password.file")
      if (has_agent ? has_logins : option["cassandra.jmx.authorizer"] == "") need("jmx", jmx "access.file")
      if (is_on(jmx "ssl")) {
        need("jmx", "javax.net.ssl.keyStore")
        need("jmx", "javax.net.ssl.trustStore")
        need("jmx", jmx "ssl.config.file")
      }
    }'
  cat "$1"/cassandra-env.sh "$1"/jvm*.options 2>/dev/null | sed -E 's/(^|[[:space:]])#.*//' |
    grep -oE -e '-(javaagent|agentpath):/[A-Za-z0-9_./+-]+' | while IFS=: read -r _ file; do
    [ ! -f "$file" ] || echo "agent $file"
  done
  for file in "$1"/jmxremote.password "$1"/jmxremote.access; do
    [ ! -e "$file" ] || printf 'usual %s\n' "$file"
  done
  ;;
check) # ACCOUNT PATH...
  account=$1
  shift
  for file; do
    if ! mode=$(stat -L -c %a "$file" 2>&1); then
      case $mode in *'Permission denied'*) state=unknown ;; *) state=missing ;; esac
    else
      case $(readable "$account" "$file"):$mode in
      yes:*00) continue ;;
      yes:*) state=shared ;;
      no:*) state=closed ;;
      *) state=unknown ;;
      esac
    fi
    printf '%s %s\n' "$state" "$file"
  done
  ;;
*)
  echo "unknown step $step" >&2
  exit 1
  ;;
esac
exit 0
