# shellcheck shell=sh

# disks KIND:DIRECTORY... Prints `directory KIND:DIRECTORY` for each, the lines of df, and the tags
# of snapshots that are older than 30 days. The kind is `data` or `commitlog`.
disks() {
  has_snapshots=
  for entry; do
    printf 'directory %s\n' "$entry"
    path=${entry#*:}
    shift
    set -- "$@" "$path"
    [ "${entry%%:*}" = data ] || continue
    [ -r "$path" ] && [ -x "$path" ] || printf 'closed %s\n' "$path"
    for keyspace in "$path"/*/; do
      case $keyspace in */lost+found/) continue ;; esac
      [ ! -d "$keyspace" ] || [ -r "$keyspace" ] || printf 'closed %s\n' "$path"
    done
    for snapshot in "$path"/*/*/snapshots/*; do
      [ ! -d "$snapshot" ] || has_snapshots=yes
      break
    done
  done
  [ $# -gt 0 ] || return 0
  echo df
  LC_ALL=C df -Pk "$@" 2>/dev/null || echo "df-failed yes"
  [ -n "$has_snapshots" ] || return 0
  for path; do
    printf '%s\0' "$path"/*/*/snapshots/*
  done | xargs -0 sh -c 'find "$@" -prune -type d -mtime +29' sh 2>/dev/null |
    awk -F / '!seen[$NF]++ && ++count <= 100 { print "snapshot", $NF }'
}
