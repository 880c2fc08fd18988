# shellcheck shell=sh

# Prints the first of the usual directories that holds a cassandra.yaml, or nothing.
# A caller that only reads logs may set $nodetool_path, to try that installation too. Nobody else
# does, because it may be a mere client, whose empty directories say nothing about the node.
usual_conf() (
  # Tests put a node's /etc and /opt below this directory.
  root=${QUORATE_TEST_PROC:-}
  tool=${nodetool_path:+$(readlink -f "${nodetool_path:-}" 2>/dev/null)}
  for usual in ${CASSANDRA_HOME:+"$CASSANDRA_HOME/conf"} ${tool:+"${tool%/bin/*}/conf"} \
    "$root/etc/cassandra/conf" "$root/etc/cassandra" "$root/opt/cassandra/conf" "${HOME:-}/conf"; do
    if [ -f "$usual/cassandra.yaml" ]; then printf '%s\n' "$usual" && exit; fi
  done
)
