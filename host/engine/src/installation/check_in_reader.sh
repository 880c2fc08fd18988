# shellcheck shell=sh
# The reader of the check-in, which runs without quorate and so without a YAML parser.

# find_conf DIRECTORY. Sets $conf to the directory of cassandra.yaml, and $home to its parent.
find_conf() {
  conf=${1:-${CASSANDRA_CONF:-$(usual_conf)}}
  conf=${conf%/}
  home=${CASSANDRA_HOME:-${conf%/*}}
}

# conf_lines NAME. Prints a file of $conf. Cassandra also takes a lone CR for the end of a line.
conf_lines() {
  tr '\r' '\n' 2>/dev/null <"$conf/$1"
}

# setting KEY. Prints each value of a top-level key of cassandra.yaml, which may be a list. The last
# occurrence counts. Fails without output if the file is unreadable, or has the key in a form that
# needs a YAML parser, such as an alias.
setting() {
  [ -z "$conf" ] || [ -r "$conf/cassandra.yaml" ] || return 1
  conf_lines cassandra.yaml | tr -d '\000' | LC_ALL=C awk -v key="$1" -v quotes="\"'" '
    function add(text) {
      gsub(/^[ \t]+|[ \t]+$/, "", text)
      if (text == "" || text == "~" || text == "null") return
      if (text ~ "^[" quotes "].*[" quotes "]$") text = substr(text, 2, length(text) - 2)
      if (text ~ /^[*&!|>{[]|\\/ || text ~ "[" quotes "]") is_unknown = 1
      values = values text "\n"
    }
    NR == 1 { sub(/^[^\t -~]+/, "") }
    { sub(/(^|[ \t])#.*/, "") }
    !NF { next }
    form != "flow" && /^[^ \t-]/ { form = "" }
    sub("^[" quotes "]?" key "[" quotes "]?[ \t]*:", "") { form = "open"; values = "" }
    $0 ~ "(^|[^a-z_])" key "([^a-z_]|$)" { is_unknown = 1 }
    form == "" || !NF { next }
    form == "open" && sub(/^[ \t]*\[/, "") { form = "flow" }
    form == "flow" {
      if (sub(/\][ \t]*$/, "")) form = ""
      count = split($0, items, ",")
      for (number = 1; number <= count; number++) add(items[number])
      next
    }
    sub(/^[ \t]*-[ \t]/, "") || form == "open" { add($0); form = "block"; next }
    { is_unknown = 1 }
    END {
      if (is_unknown || form == "flow") exit 1
      printf "%s", values
    }'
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
