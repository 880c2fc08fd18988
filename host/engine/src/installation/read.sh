# The function `look` is look.sh of plugins/lib/lifecycle.
# shellcheck shell=sh disable=SC2034 # The caller may use the variables.
LC_ALL=C
export LC_ALL

# print_installation CONF_DIR. Prints the paths of a node's Cassandra, and then its cassandra.yaml.
# Leaves the paths in variables. The argument may be empty.
print_installation() {
  conf=$1 yaml='' home='' log='' storage=''
  paths=$(look paths "$1" stopped) || return
  printf '\nquorate-paths\n%s\n' "$paths"
  while read -r name path; do
    case $name in
    conf) conf=$path ;; yaml) yaml=$path ;; home) home=$path ;; log) log=$path ;; storage) storage=$path ;;
    esac
  done <<END
$paths
END
  if grep -qs '^[^#]*cassandra[._]storagedir' "$conf/cassandra-env.sh" "$conf"/jvm*.options; then
    # An option that moves the storage directory is known only to a running process.
    storage='' && echo quorate-unknown-storage
  elif [ "$storage" = "$home/data" ] && [ ! -d "$storage/data" ] && [ ! -f "$home/bin/cassandra" ]; then
    # The login's CASSANDRA_HOME is outdated, or not mounted.
    storage='' && echo quorate-unknown-storage
  fi
  echo quorate-yaml
  # Comments are most of the file. Cassandra also takes a lone CR for the end of a line.
  sed "/$(printf '\r')./!s/^#.*//" "$yaml" && printf '\nquorate-end\n'
}
