# Looks at a node and changes nothing: `paths [CONF_DIR [stopped]]`, `working-directory CONF_DIR`,
# `position DIR CANDIDATE...`, `process`, `running CONF_DIR`, `last-error LOG`.
# It runs after daemon.sh and usual_conf.sh.
fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# A directory as $process names it, from the root and without `..`. Links stay where they can, since
# an upgrade may point them elsewhere.
directory() (
  case $1 in
  '') ;;
  /*) if cd "$1" && [ . -ef "$1" ]; then pwd; else printf '%s\n' "$1"; fi ;;
  *) cd -P "$process/cwd/$1" && pwd ;;
  esac 2>/dev/null
)

# Takes the paths of the Cassandra that runs: with $conf of the one that uses it. Sets $other to
# the configuration of a Cassandra that is known to use another one.
from_process() {
  wanted=$conf found= other=
  for file in $(cassandra_cmdlines); do
    read_process "$file" || continue
    its_yaml=$(configured_yaml)
    first=$(directory "$(first_on_class_path)")
    its_conf=$first
    [ -d "$its_conf" ] || its_conf=${its_yaml%/*}
    if [ -n "$wanted" ] && ! is_same "$wanted" "$first" && ! is_same "$wanted" "${its_yaml%/*}"; then
      if [ -d "$its_conf" ]; then other=$its_conf; else is_hidden=yes; fi
      continue
    fi
    [ -n "$wanted$its_conf" ] || fail "cannot find the configuration of the running Cassandra; set --conf-dir"
    # A yaml in a container is known here by the name that the operator gave.
    if [ -n "$wanted" ] && [ "$wanted/${its_yaml##*/}" -ef "$process/root$its_yaml" ]; then
      [ -z "$its_yaml" ] || its_yaml=$wanted/${its_yaml##*/}
    fi
    its_file=${its_yaml:-${wanted:-$its_conf}/cassandra.yaml}
    [ -z "$found" ] || [ "$found" = "$its_file" ] || [ "$found" -ef "$its_file" ] ||
      fail "several Cassandra processes run on this node's machine; choose one with --conf-dir"
    found=$its_file conf=${wanted:-$its_conf} yaml=$its_yaml
    logs=$(directory "$(property logdir)")
    storage=$(directory "$(property storagedir)")
    cwd=$(directory .)
  done
}

# Whether the configuration is that of a Debian or RPM package, under any name.
is_packaged() {
  case $conf in /etc/cassandra*) return 0 ;; esac
  [ "$conf" -ef /etc/cassandra ] || [ "$conf" -ef /etc/cassandra/conf ]
}

# paths CONF_DIR [stopped]: exits with 3 if Cassandra runs with another configuration, unless the
# caller knows that this node is stopped.
paths() {
  conf=${1:-${CASSANDRA_CONF:-}} home=${CASSANDRA_HOME:-} yaml= logs= storage= is_hidden=
  case $conf in /*) conf=$(directory "$conf") ;; esac
  from_process
  [ -n "$conf" ] || conf=$(usual_conf)
  [ -n "$conf" ] || fail "cannot find cassandra.yaml in the usual places; set --conf-dir"
  conf=${conf%/}
  : "${yaml:=$conf/cassandra.yaml}" "${logs:=${CASSANDRA_LOG_DIR:-}}"
  [ -f "$yaml" ] || fail "$(id -un) cannot find $yaml; check --conf-dir, or use --sudo"
  if [ -n "$other" ] && [ -z "$found$is_hidden${2:-}" ]; then
    if [ -n "$1" ]; then source=--conf-dir; else source=CASSANDRA_CONF; fi
    printf '%s\n' "no running Cassandra uses the configuration in $conf (from $source); the running one uses $other" >&2
    exit 3
  fi
  if [ -z "$home" ]; then
    # The name is tried first, since an upgrade may point a link in it elsewhere.
    for parent in "${conf%/*}" "$(cd -P "$conf/.." 2>/dev/null && pwd)"; do
      [ -n "$home" ] || [ ! -f "$parent/bin/cassandra" ] || home=$parent
    done
  fi
  case $home in '' | /usr/share/cassandra) package=yes ;; *) package= ;; esac
  [ ! "$home" -ef /usr/share/cassandra ] || package=yes
  if [ -n "$package" ] && is_packaged; then
    : "${logs:=/var/log/cassandra}" "${storage:=/var/lib/cassandra}"
  elif [ -n "$home" ]; then
    : "${logs:=$home/logs}" "${storage:=$home/data}"
  fi
  printf '%s %s\n' conf "$conf" yaml "$yaml" home "$home" log "${logs:+$logs/system.log}" storage "$storage"
}

case $1 in
paths) paths "${2:-}" "${3:-}" ;;
working-directory)
  conf=$2 cwd=
  from_process
  printf '%s\n' "$cwd"
  ;;
position)
  wanted=$2 index=0
  shift 2
  for candidate; do
    if [ "$candidate" -ef "$wanted" ]; then
      echo "$index"
      break
    fi
    index=$((index + 1))
  done
  ;;
process)
  if sees_all_processes && [ -z "$(cassandra_cmdlines)" ]; then echo none; else echo maybe; fi
  ;;
running)
  conf=$2 is_hidden=
  from_process
  if [ -n "$found" ]; then
    echo yes
  elif [ -z "$is_hidden" ] && sees_all_processes; then
    echo no
  fi
  ;;
last-error) last_start "$2" | sed -n 's/^error //p' | cut -c 1-2000 ;;
*) fail "unknown step $1" ;;
esac
