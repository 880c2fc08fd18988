# Finds volumes: the symbolic links and mount points below a data directory, with which operators
# put a keyspace or a table on another disk. Neither a rename nor a hard link can leave one.
# shellcheck shell=sh
newline='
'

mount_points() {
  [ -r "${QUORATE_TEST_PROC:-/proc}/mounts" ] || return 0
  # The kernel writes a blank as \040, which printf knows as \0040.
  printf '%b\n' "$(sed 's/^[^ ]* //; s/ .*//; s/\\/\\0/g' "${QUORATE_TEST_PROC:-/proc}/mounts")"
}

free_kibibytes() { LC_ALL=C df -Pk "$1" | sed -nE '2s/.* ([0-9]+) +[0-9]+% +\/.*/\1/p'; }

# Prints the kernel's number of the device that holds a directory. The names that df shows don't
# tell devices apart: one disk may have several, and different file systems may have the same.
device_of() {
  source=$(df -P "$1" | awk 'NR == 2 { print $1 }')
  # Subvolumes of one disk have numbers of their own, but share the disk's free space.
  if [ -b "$source" ]; then stat -L -c %t:%T "$source"; else stat -L -c %d "$1"; fi
}

# has_line TEXT LINE
has_line() {
  case $newline$1$newline in *"$newline$2$newline"*) ;; *) return 1 ;; esac
}

# Tables from before Cassandra 2.1 have no id in their names, so their files decide.
is_table() {
  case ${1##*-} in
  *[!0-9a-f]*) ;;
  ????????????????????????????????) return 0 ;;
  esac
  [ "${1##*/}" != _paxos_repair_state ] || return 0
  set -- "$1"/*-Data.db
  [ -e "$1" ]
}

# Succeeds for a directory that has a table, or nothing yet.
is_keyspace() (
  status=0
  for entry in "$1"/*; do
    case ${entry##*/} in '*' | lost+found | quorate-*) continue ;; esac
    ! is_table "$entry" || return 0
    status=1
  done
  return $status
)

# print_if_volume PATH TEST: the test says whether the path is for SSTables. It needs the variables
# of list_volumes, and changes the working directory.
print_if_volume() {
  if ! cd -P "$1" 2>/dev/null; then
    if [ -L "$1" ] && [ ! -f "$1" ] && "$2" "$1"; then printf 'broken %s\n' "$1"; fi
  elif [ ! -L "$1" ] && ! has_line "$points" "$PWD"; then
    return 0
  elif "$2" "$1"; then
    printf 'data %s\n' "$1"
    # A target inside the data directory must keep its place too.
    case $PWD in "$real"/*) printf 'other %s\n' "$data${PWD#"$real"}" ;; esac
  else
    printf 'other %s\n' "$1"
  fi
}

# list_volumes DATA_DIRECTORY...: prints `KIND PATH` for each volume. The kind is `data` for a
# keyspace, table or index, `broken` for such a link that cannot be followed, or else `other`.
list_volumes() (
  points=$(mount_points)
  for data; do
    cd -P "$data" 2>/dev/null || continue
    real=$PWD
    for keyspace in "$data"/*; do
      case ${keyspace##*/} in *[!A-Za-z0-9_]*)
        print_if_volume "$keyspace" false
        continue
        ;;
      esac
      print_if_volume "$keyspace" is_keyspace
      for table in "$keyspace"/*; do
        print_if_volume "$table" is_table
        is_table "$table" || continue
        for index in "$table"/.[!.]*; do print_if_volume "$index" true; done
        for name in snapshots backups; do print_if_volume "$table/$name" false; done
      done
    done
    case $points in *"$real"/*)
      printf '%s\n' "$points" | while IFS= read -r point; do
        case $point in "$real"/*) printf 'other %s\n' "$data${point#"$real"}" ;; esac
      done
      ;;
    esac
  done | awk '!seen[substr($0, length($1) + 2)]++'
)

# Prints the paths of the volumes for SSTables, each before those inside it.
data_volumes() { list_volumes "$@" | sed -n 's/^data //p'; }

# Prints the paths of all volumes that exist.
all_volumes() { list_volumes "$@" | sed -nE 's/^(data|other) //p'; }

# Cassandra cannot start with such a link, and its disk may come back with old data.
refuse_broken_links() {
  set -- "$(list_volumes "$@" | sed -n '/^broken /{s///p;q;}')"
  [ -n "$1" ] || return 0
  printf '%s\n' "cannot follow the link $1: mount its disk and create its target, or use --sudo" >&2
  exit 1
}

# Prints `KIBIBYTES PATH` of the live data in each data directory and volume. du counts a file only
# for the first path that has it. A compaction may remove files meanwhile.
live_sizes() {
  { printf '%s\n' "$@" && data_volumes "$@"; } | LC_ALL=C sort -r | tr '\n' '\0' |
    xargs -0 du -skH --exclude=snapshots --exclude=backups 2>/dev/null || :
}

# Prints the KiB that data directories with volumes can take until one file system is full, if new
# data spreads like the present data. Without any data, that is the sum of the free space. The data
# directories themselves count as one, because Cassandra divides each table among them.
room_with_volumes() (
  directories=$(printf '%s\n' "$@") has_data=
  for data; do
    for file in "$data"/*/*/*-Data.db; do
      [ ! -e "$file" ] || has_data=yes
      break
    done
  done
  live_sizes "$@" | while read -r size path; do
    if has_line "$directories" "$path"; then kind=directory; else kind=volume; fi
    echo "$kind $size $(stat -L -c %d "$path") $(free_kibibytes "$path")"
  done | awk -v has_data="$has_data" '
    NF < 4 { is_unknown = 1 }
    $1 == "directory" { is_main[$3] = 1 }
    { size[$3] += $2; total += $2; free[$3] = $4 }
    END {
      for (device in free) {
        group = device in is_main ? "main" : device
        used[group] += size[device]; left[group] += free[device]; room += free[device]
      }
      for (group in used)
        if (has_data && left[group] * total < room * used[group])
          room = left[group] * total / used[group]
      if (NR && !is_unknown) printf "%.0f\n", room
    }'
)
