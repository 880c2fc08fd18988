# shellcheck shell=sh
# Finds Cassandra's configuration and data for the check-in, which runs without quorate.

# find_conf DIRECTORY. Sets $conf to the directory of cassandra.yaml, and $home to its parent.
find_conf() {
  conf=${1:-${CASSANDRA_CONF:-$(usual_conf)}}
  conf=${conf%/}
  home=${CASSANDRA_HOME:-${conf%/*}}
}

# setting KEY. Prints the key's values, and none on a machine without a configuration.
setting() {
  [ -z "$conf" ] || yaml_values "$conf/cassandra.yaml" "$1"
}

# Prints the data directories, or the one that Cassandra uses if its configuration names none.
# Fails if they are unknown.
data_directories() {
  directories=$(setting data_file_directories) || return 1
  if [ -z "$directories" ]; then
    ! grep -qs '^[^#]*cassandra[._]storagedir' "$conf/cassandra-env.sh" "$conf"/jvm*.options || return 1
    case $home in '' | /etc | /etc/* | /usr/share/cassandra) directories=/var/lib/cassandra/data ;;
    *)
      directories=$home/data/data
      [ -d "$directories" ] || [ -f "$home/bin/cassandra" ] || return 1
      ;;
    esac
  fi
  # A relative path starts at the working directory of a process that no longer runs.
  ! printf '%s\n' "$directories" | grep -qv '^/' && printf '%s\n' "$directories"
}

# Prints yes if a data directory has an SSTable, no if none has, and nothing if that is unknown.
has_data() {
  directories=$(data_directories) || return 0
  # Without its configuration, the data may be anywhere.
  printf '%s\n' "$directories" | has_sstables "${conf:+no}"
}
