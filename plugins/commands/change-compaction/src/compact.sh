# shellcheck shell=sh
# Runs the major compaction. With a jar of jmxterm, it first changes the tables' options.
# It follows the shared parts of the bundled scripts, which set $chosen.
# shellcheck disable=SC2154

# Prints the line with which jmxterm connects as this call of nodetool does. jmxterm reads the line
# from its input, so that the password is no argument of any process.
opening() {
  host=${JMX_HOST:-127.0.0.1} port=7199 user='' file='' password=''
  while [ $# -gt 1 ]; do
    case $1 in -h) host=$2 ;; -p) port=$2 ;; -u) user=$2 ;; -pwf) file=$2 ;; esac
    shift
  done
  if [ -n "$file" ]; then
    password=$(awk -v user="$user" '$1 == user { print $2; exit }' "$file" | sed 's/[\\#]/\\&/g')
    case $password in
    '') fail "$file has no password for $user" ;;
    -* | *'&&'*) fail "jmxterm cannot use the password of $user: it starts with - or contains &&" ;;
    esac
  fi
  printf '%s\n' "open $host:$port${file:+ -u $user -p $password}"
}

jmx() {
  printf '%s\n' "$open" "$1" | java -jar "$JMXTERM_JAR" -n -e
}

bean_of() {
  echo "org.apache.cassandra.db:columnfamily=${1#*.},keyspace=${1%.*},type=ColumnFamilies"
}

# Prints the class that options name, without its package.
class_of() {
  printf '%s\n' "$1" | sed -nE 's/.*"class" *: *"([^"]*\.)?([^".]+)".*/\2/p'
}

change_with_jmxterm() {
  wanted=$(printf '%s' "$PARAMETERS" | tr -d ' \t\r\n')
  class=$(class_of "$wanted")
  for name in $chosen; do
    before=$(jmx "get -s -b $(bean_of "$name") CompactionParametersJson") || explain_failure
    [ -n "$(class_of "$before")" ] || fail "jmxterm shows no compaction options for $name; nothing was changed"
    printf '%s before: %s\n' "$name" "$before"
  done
  [ "$STOP" = no ] || tool stop COMPACTION
  for name in $chosen; do
    jmx "set -b $(bean_of "$name") CompactionParametersJson $wanted"
    now=$(jmx "get -s -b $(bean_of "$name") CompactionParametersJson")
    [ "$(class_of "$now")" = "$class" ] || fail "$name did not accept the new options; it has $now"
    printf '%s now: %s\n' "$name" "$now"
  done
}

# Without a jar, the command has checked the names over JMX, which starts no JVM.
if [ -z "$JMXTERM_JAR" ]; then
  # shellcheck disable=SC2317,SC2329 # The shared parts call it.
  check_names_exist() { :; }
fi
check_tables
if [ -n "$JMXTERM_JAR" ]; then
  [ -r "$JMXTERM_JAR" ] || fail "$(id -un) can't read $JMXTERM_JAR"
  open=$(opening "$@")
fi
# The jar can be any program, so only a job runs it.
end_dry_run
[ -z "$JMXTERM_JAR" ] || change_with_jmxterm
set -f
# shellcheck disable=SC2086 # Each flag is a word.
compact $FLAGS
