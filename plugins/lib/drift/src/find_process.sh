# Prints the node's paths as look.sh does, and sets $process and $words if it sees the node's
# Cassandra. It takes the arguments of `paths`, and runs after the functions of look.sh.
# shellcheck shell=sh disable=SC2034,SC2154,SC3013 # The scripts share their variables.
LC_ALL=C
export LC_ALL
newline='
'

# Handles the usual machine with two programs: one Cassandra, whose command line has absolute paths.
# look.sh needs twenty processes for that, which would double the time of a large job.
find_usual_process() {
  file=$(exec grep -Els "$main_class" "$proc"/[0-9]*/cmdline)
  case $file in '' | *"$newline"*) return 1 ;; esac
  words=$(exec tr '\0' '\n' 2>/dev/null <"$file")
  process=${file%/*} conf='' storage='' previous='' is_cassandra=''
  set -f
  IFS=$newline
  for word in $words; do
    case $previous in -cp | -classpath) conf=${word%%:*} ;; esac
    case $word in
    -Dcassandra.storagedir=*) storage=${word#*=} ;;
    -Dcassandra.config=*) is_cassandra='' && break ;;
    org.apache.cassandra.service.Cassandra[D]aemon) is_cassandra=yes ;;
    esac
    previous=$word
  done
  unset IFS
  set +f
  yaml=$conf/cassandra.yaml
  case $is_cassandra:$conf:$storage in yes:/*:/*) ;; *) return 1 ;; esac
  [ -f "$yaml" ] && [ "${1:-${CASSANDRA_CONF:-$conf}}" -ef "$conf" ] || return 1
  printf '%s %s\n' conf "$conf" yaml "$yaml" storage "$storage"
}

find_any_process() {
  paths "$@"
  [ -n "$found" ] || return 1
  for file in $(cassandra_cmdlines); do
    read_process "$file" || continue
    its_yaml=$(configured_yaml)
    if is_same "$conf" "${its_yaml%/*}" || is_same "$conf" "$(directory "$(first_on_class_path)")"; then
      return 0
    fi
  done
  return 1
}

if find_usual_process "$@" || find_any_process "$@"; then echo "process yes"; else process='' words=''; fi
