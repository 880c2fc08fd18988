# shellcheck shell=sh

# find_conf DIRECTORY. Sets $conf to the directory of cassandra.yaml, and $home to its parent.
find_conf() {
  conf=${1:-${CASSANDRA_CONF:-}}
  for usual in ${CASSANDRA_HOME:+"$CASSANDRA_HOME/conf"} /etc/cassandra/conf /etc/cassandra \
    /opt/cassandra/conf "${HOME:-}/conf"; do
    [ -n "$conf" ] || [ ! -f "$usual/cassandra.yaml" ] || conf=$usual
  done
  conf=${conf%/}
  home=${CASSANDRA_HOME:-${conf%/*}}
}

# conf_lines NAME. Prints a file of $conf. Cassandra also takes a lone CR for the end of a line.
conf_lines() {
  tr '\r' '\n' 2>/dev/null <"$conf/$1"
}

# setting KEY. Prints each value of a top-level key of cassandra.yaml, which may be a list.
setting() {
  conf_lines cassandra.yaml | awk -v key="$1" -v quotes="\"'" '
    function show(text) {
      gsub("^[][ \t" quotes "]+|[][ \t" quotes "]+$", "", text)
      if (text != "") print text
    }
    { sub(/(^|[ \t])#.*/, "") }
    is_list && /^[ \t]*-/ { sub(/^[ \t]*-/, ""); show($0); next }
    /^[^ \t]/ { is_list = 0 }
    $0 ~ "^" key "[ \t]*:" {
      is_list = 1
      count = split(substr($0, index($0, ":") + 1), values, ",")
      for (number = 1; number <= count; number++) show(values[number])
    }'
}

# Prints the data directories, or those that Cassandra uses if its configuration names none.
data_directories() {
  setting data_file_directories | grep . && return
  case $home in '' | /etc | /etc/* | /usr/share/cassandra) echo /var/lib/cassandra/data ;;
  *) printf '%s\n' "$home/data/data" ;;
  esac
}

# Prints yes if a data directory has an SSTable, no if none has, and nothing if that is unknown.
has_data() {
  [ -z "$conf" ] || [ -r "$conf/cassandra.yaml" ] || return 0
  data_directories | {
    # Without its configuration, the data may be anywhere.
    answer=${conf:+no}
    while IFS= read -r directory; do
      # A directory below a closed one looks absent.
      parent=$directory
      while [ ! -e "$parent/" ] && [ "$parent" != "${parent%/*}" ]; do parent=${parent%/*}; done
      if [ ! -x "$parent/" ]; then
        answer=
      elif [ -d "$directory" ]; then
        case $(LC_ALL=C find -L "$directory/" -name '*-Data.db' 2>&1 | head -n 100) in
        *-Data.db*) echo yes && exit ;;
        ?*) answer= ;;
        esac
      fi
    done
    echo "$answer"
  }
}
