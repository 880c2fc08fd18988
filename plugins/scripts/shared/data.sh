# Where a node keeps its data. The configuration is found as the components find it.
look() (
  set +eu
. ./../lib/lifecycle/src/daemon.sh
. ./../lib/lifecycle/src/usual_conf.sh
. ./../lib/lifecycle/src/look.sh
)

. ./../lib/lifecycle/src/yaml_values.sh

paths_under() {
  [ -r "$yaml" ] || fail "$(id -un) cannot read $yaml; use --sudo"
  yaml_values "$yaml" "$1" ||
    fail "cannot read $1 in $yaml; write the key at the start of a line, with plain paths"
}

check_readable() {
  [ -d "$1" ] && [ -r "$1" ] && [ -x "$1" ] || fail "$(id -un) can't read the directory $1; use --sudo"
}

# Prints the paths on standard input as the kernel resolves them, and each directory once. A
# relative path starts at the working directory of the Cassandra that uses $conf.
distinct_directories() (
  while IFS= read -r directory; do
    case $directory in
    /*) ;;
    *)
      base=$(look working-directory "$conf") || exit
      [ -n "$base" ] || fail "$yaml has the relative path $directory, and Cassandra's working directory isn't known; use --sudo"
      directory=$base/$directory
      ;;
    esac
    check_readable "$directory"
    for known; do
      [ ! "$known" -ef "$directory" ] || continue 2
    done
    set -- "$@" "$directory"
    (cd -P "$directory" && pwd -P) || exit
  done
)

is_data() {
  [ -d "$1" ] && case $1 in */lost+found/) false ;; esac
}

# Calls a function with the directory of every table, each with a slash at its end.
each_table() {
  found=$(look paths "$CONF_DIR") || exit
  conf=$(printf '%s\n' "$found" | sed -n 's/^conf //p')
  yaml=$(printf '%s\n' "$found" | sed -n 's/^yaml //p')
  storage=$(printf '%s\n' "$found" | sed -n 's/^storage //p')
  data=$(paths_under data_file_directories) || exit
  system_data=$(paths_under local_system_data_file_directory) || exit
  [ -n "$data$storage" ] || fail "$yaml does not set data_file_directories, and the default is unknown"
  data=$(printf '%s\n' "${data:-$storage/data}" ${system_data:+"$system_data"} | distinct_directories) || exit
  printf '%s\n' "$data" | while IFS= read -r directory; do
    for keyspace in "$directory"/*/; do
      is_data "$keyspace" || continue
      check_readable "$keyspace"
      for table in "$keyspace"*/; do
        is_data "$table" || continue
        check_readable "$table"
        "$1" "$table" || exit
      done
    done
  done
}
