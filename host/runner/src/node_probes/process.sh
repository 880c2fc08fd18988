# Reads whether Cassandra's process exists, and how its log ends. Changes nothing.
# $1 is --conf-dir, and $2 the log directory of an earlier answer; both may be empty.
# Each line of the answer starts with "process". process_sample.rs describes them.
# shellcheck disable=SC2154 # It runs after daemon.sh, which sets $proc and $process.
LC_ALL=C
export LC_ALL
# Tests put a node's /proc, /etc and /var below this directory.
system=${QUORATE_TEST_PROC:-}
conf=${1:-${CASSANDRA_CONF:-}} logs=${2:-} has_process='' own_conf=''

# Succeeds if $process is known to belong to another node on this machine.
is_other_node() {
  [ -d "$conf" ] || return 1
  yaml=$(configured_yaml)
  status=1
  for directory in "${yaml%/*}" "$(first_on_class_path)"; do
    case $directory in /*) ;; *) continue ;; esac
    ! is_same "$conf" "$directory" || return 1
    [ ! -d "$directory" ] || status=0
  done
  return "$status"
}

while IFS= read -r file; do
  read_process "${file:-/dev/null}" || continue
  has_process=yes
  ! is_other_node || continue
  echo "process pid ${process##*/}"
  own_conf=$(first_on_class_path)
  directory=$(property logdir)
  [ ! -r "$directory/system.log" ] || logs=$directory
done <<END
$(cassandra_cmdlines)
END

# With hidepid, an account does not see the first process. In a container, that is another program.
init=$(cat "$proc/1/comm" 2>/dev/null)
case $has_process:$init in :systemd | :init) echo "process absent" ;; esac
if [ "$init" = systemd ] &&
  { systemctl list-jobs; systemctl list-units --state=activating; } 2>/dev/null | grep -qi cassandra; then
  echo "process pending"
fi

usual=$(nodetool_path=$(command -v nodetool) usual_conf)
for directory in "$logs" "${CASSANDRA_LOG_DIR:-}" "${conf:+$conf/../logs}" \
  "${CASSANDRA_HOME:+$CASSANDRA_HOME/logs}" "${usual:+${usual%/*}/logs}" \
  "$system/var/log/cassandra" "$system/opt/cassandra/logs"; do
  log=$directory/system.log
  if [ -z "$directory" ] || [ ! -r "$log" ]; then continue; fi
  changed=$(stat -L -c %Y "$log" 2>/dev/null || date -r "$log" +%s) || continue
  age=$(($(date +%s) - changed))
  printf 'process logs %s\nprocess age %s\n' "$directory" "$((age > 0 ? age : 0))"
  last_start "$log" | sed 's/^/process /'
  break
done

# docs/reference/unrepaired-nodes.md describes these lines.
for directory in "$conf" "$own_conf" "$usual"; do
  file=$directory/cassandra-env.sh
  if [ -z "$directory" ] || [ ! -f "$file" ]; then continue; fi
  for limit in until-repaired until-joined; do
    if grep -qs "^[^#]*\" # quorate $limit" "$file"; then echo "process $limit $file"; fi
  done
  break
done
echo "process end"
