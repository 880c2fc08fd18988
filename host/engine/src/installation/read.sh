# Prints the paths of a node's Cassandra, and then its cassandra.yaml. $1 is --conf-dir, or empty.
# The function `look` is look.sh of plugins/lib/lifecycle.
# shellcheck shell=sh
LC_ALL=C
export LC_ALL
paths=$(look paths "$1" stopped) || exit
printf '\nquorate-paths\n%s\n' "$paths"
while read -r name path; do
  case $name in conf) conf=$path ;; yaml) yaml=$path ;; home) home=$path ;; storage) storage=$path ;; esac
done <<END
$paths
END
if grep -qs '^[^#]*cassandra[._]storagedir' "$conf/cassandra-env.sh" "$conf"/jvm*.options; then
  # An option that moves the storage directory is known only to a running process.
  echo quorate-unknown-storage
elif [ "$storage" = "$home/data" ] && [ ! -d "$storage/data" ] && [ ! -f "$home/bin/cassandra" ]; then
  # The login's CASSANDRA_HOME is outdated, or not mounted.
  echo quorate-unknown-storage
fi
echo quorate-yaml
# Comments are most of the file. Cassandra also takes a lone CR for the end of a line.
sed "/$(printf '\r')./!s/^#.*//" "$yaml" && printf '\nquorate-end\n'
