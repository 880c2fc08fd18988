# Finds and checks the files that Cassandra needs besides its configuration. Prints lines of a name
# and a value. The journal keeps the output, so of the JVM's options only paths are printed.
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin

# jvm_options CONF_DIR HOME: prints one option on each line, `. FILE` for each included script, and
# `end` if the list is complete. The stock cassandra-env.sh names a password file that it does not
# use, so it is run, as nodetool does.
jvm_options() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  CASSANDRA_CONF=$1 CASSANDRA_HOME=${2:-/usr/share/cassandra} sh -c '
    # The stock file creates the log directory, which would then belong to this login.
    mkdir() { :; }
    JVM_OPTS=$(cat "$CASSANDRA_CONF"/jvm.options "$CASSANDRA_CONF"/jvm*-server.options | grep "^-")
    PS4="+ "
    set -x
    for file in "${QUORATE_TEST_PROC:-}/etc/default/cassandra" "$CASSANDRA_CONF/cassandra-env.sh"; do
      [ ! -f "$file" ] || . "$file" >/dev/null
    done
    set +x -f
    printf "option %s\n" $JVM_OPTS "-Djava.class.path=${CLASSPATH:-}:${EXTRA_CLASSPATH:-}" end' 2>&1 </dev/null |
    sed -nE -e 's/^option //p' -e "s/^[+]+ ([.]|source) '?([^']*)'?\$/. \\2/p"
}

# named_files CONF_DIR HOME: reads the lines of jvm_options. Prints `agent FILE` or `used FILE` for
# each file that exists, and `lost FILE` for one that does not, although a start needs it.
named_files() {
  home=${2:-/usr/share/cassandra}
  awk -v conf="$1" '
    /^[.] \// { print "script " substr($0, 3) }
    /^-D(com[.]sun[.]management|javax[.]net[.]ssl|java[.]security[.]auth)/ { next }
    /^-Dcassandra[.]metricsReporterConfigFile=[^\/]/ { sub(/=/, "=" conf "/") }
    /^-(D|javaagent:|agentpath:|agentlib:|Xbootclasspath)/ {
      gsub(/file:\/+/, "/")
      count = split($0, parts, /[=:,;]/)
      for (i = 2; i <= count; i++) if (parts[i] ~ /^\/[^\/]/) {
        kind = parts[1] !~ /^-(javaagent|agentpath)$/ ? "value" : i == 2 ? "agent" : "argument"
        print kind " " parts[i]
      }
    }' | while read -r kind file; do
    case $file in
    *.log | *.pid | */etc/default/cassandra | "$1"/cassandra-env.sh | "$1"/cassandra-rackdc.properties) continue ;;
    esac
    if [ -f "$file" ]; then
      [ "$kind" = agent ] || kind=used
      printf '%s %s\n' "$kind" "$file"
    elif [ -d "$home/lib" ] || [ "$file" = "${file#"$home"/}" ]; then
      case $kind:$file in
      script:* | agent:* | argument:*.yaml | argument:*.yml | argument:*.properties) printf 'lost %s\n' "$file" ;;
      esac
    fi
  done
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
  options=$(jvm_options "$1" "$2")
  printf '%s\n' "$options" | named_files "$1" "$2"
  printf '%s\n' "$options" | awk -v jmx=com.sun.management.jmxremote. '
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
others) # CONF_DIR HOME: the checksums of the settings that are not copied, and the libraries.
  cd "$1" || exit
  lib=${2:-/usr/share/cassandra}/lib etc=${QUORATE_TEST_PROC:-}/etc
  set --
  for file in *.conf *.config *.properties *.sh *.xml *.yaml *.yml hotspot_compiler triggers/*.jar \
    "$etc/default/cassandra" "$etc/sysconfig/cassandra"; do
    case $file in
    cassandra.yaml | cassandra-env.sh | cassandra-rackdc.properties | cassandra-topology.properties) ;;
    *) [ ! -f "$file" ] || set -- "$@" "$file" ;;
    esac
  done
  [ $# = 0 ] || cksum -- "$@" 2>/dev/null | sed -E 's/^([0-9]+) [0-9]+ /file \1 /'
  # Another patch release has other versions of the same libraries.
  printf '%s\n' "$lib"/*.jar | sed -e '/[*]/d' -e 's|.*/|file 0 lib/|' -e 's/-[0-9].*/-*.jar/' | sort -u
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
