# shellcheck shell=sh

# Prints the first of the usual directories that holds a cassandra.yaml, or nothing.
usual_conf() (
  # Tests put a node's /etc and /opt below this directory.
  root=${QUORATE_TEST_PROC:-}
  for usual in ${CASSANDRA_HOME:+"$CASSANDRA_HOME/conf"} "$root/etc/cassandra/conf" \
    "$root/etc/cassandra" "$root/opt/cassandra/conf" "${HOME:-}/conf"; do
    if [ -f "$usual/cassandra.yaml" ]; then printf '%s\n' "$usual" && exit; fi
  done
  tool=$(readlink -f "$(command -v nodetool)" 2>/dev/null) || exit 0
  [ ! -f "${tool%/bin/*}/conf/cassandra.yaml" ] || printf '%s\n' "${tool%/bin/*}/conf"
)
