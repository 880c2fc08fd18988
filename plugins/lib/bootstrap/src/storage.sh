# Steps on the disk of a host that joins. Each may run twice, and none deletes anything.
set -eu
export LC_ALL=C

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Prints a directory, or its nearest parent that exists.
existing() (
  path=$1
  while [ ! -d "$path/" ]; do path=${path%/*}; done
  printf '%s\n' "${path:-/}"
)

# is_data ENTRY DIR...: whether an entry of a directory is Cassandra's, and holds none of the DIRs.
is_data() {
  [ -e "$1" ] || return 1
  case ${1##*/} in lost+found | quorate-* | *.quorate-* | *.jks | *.p12 | *.pem) return 1 ;; esac
  [ ! -f "$1/system.log" ] && [ ! -f "$1/cassandra.yaml" ] || return 1
  candidate=$1
  shift
  for other; do
    case $other/ in "$candidate"/*) return 1 ;; esac
  done
}

# choose_aside DIR ALL...: sets $aside to the place for the content of DIR, on the same mount.
# Inside a data directory, Cassandra's startup checks ignore what is below `backups`.
choose_aside() {
  real=$(cd -P "$1" && pwd)
  aside=$real.$tag
  for other; do
    [ -d "$other" ] || continue
    case $real in "$(cd -P "$other" && pwd)"/*) aside=$real/$tag/backups ;; esac
  done
  if [ ! -w "${real%/*}/" ] || [ "$(stat -c %d:%m "$real")" != "$(stat -c %d:%m "${real%/*}/")" ] ||
    mountpoint -q "$real" 2>/dev/null; then
    aside=$real/$tag/backups
  fi
}

step=$1
shift
case $step in
inspect) # DIR...
  for dir; do
    near=$(existing "$dir")
    if [ ! -x "$near" ] || { [ "$near" = "$dir" ] && [ ! -r "$dir" ]; }; then
      printf 'closed %s\n' "$dir"
      continue
    fi
    [ "$(stat -c %u:%a "$dir/lost+found" 2>/dev/null)" != 0:700 ] || printf 'unlistable %s\n' "$dir/lost+found"
    [ -w "$near" ] || printf 'read-only %s\n' "$dir"
    for entry in "$dir"/*; do
      is_data "$entry" "$@" || continue
      # A directory that cannot be read counts as data.
      [ -n "$(find -H "$entry" ! -type d 2>&1 | head -n 1)" ] || continue
      printf 'used %s\n' "$dir"
      break
    done
  done
  ;;
free) # DIR...: KiB, with each file system counted once.
  for dir; do
    near=$(existing "$dir")
    echo "$(stat -L -c %d "$near") $(df -Pk "$near" | sed -nE '2s/.* ([0-9]+) +[0-9]+% +\/.*/\1/p')"
  done | awk 'NF < 2 { bad = 1 } !seen[$1]++ { sum += $2 } END { if (!bad) printf "free %.0f\n", sum }'
  ;;
size) # DIR...: KiB of live data. A compaction may remove files meanwhile.
  du -skcH --exclude=snapshots --exclude=backups "$@" 2>/dev/null | awk 'END { print "size " $1 }'
  ;;
move) # TAG DIR...
  tag=$1
  shift
  umask 077
  # `system` goes first: without it, a node that starts cannot serve the rest as if it were all.
  for first in yes no; do
    for dir; do
      [ -d "$dir" ] || continue
      choose_aside "$dir" "$@"
      for entry in "$dir"/*; do
        [ $first = no ] || [ "$entry" = "$dir/system" ] || continue
        is_data "$entry" "$@" || continue
        [ ! -e "$aside/${entry##*/}" ] || fail "$aside/${entry##*/} already exists"
        if [ ! -d "$aside" ]; then
          mkdir -p "$aside"
          # Cassandra does not start if it cannot list a directory among its data.
          [ "$aside" = "$real.$tag" ] || chmod 755 "${aside%/*}" "$aside"
        fi
        mv "$entry" "$aside/"
      done
      [ $first = yes ] || [ ! -d "$aside" ] || printf 'moved %s\n' "$aside"
    done
  done
  ;;
create) # OWNER DIR...: Cassandra's account may be unable to create its directories.
  owner=$1
  shift
  [ "$(id -u)" = 0 ] && id "${owner%:*}" >/dev/null 2>&1 || exit 0
  umask 022
  for dir; do
    # shellcheck disable=SC2174 # The parents stay open to all.
    mkdir -p -m 750 "$dir"
    # Only a link that root has made is followed.
    [ "$(stat -c %u "$dir")$(stat -L -c %u "$dir")" != 00 ] || chown "${owner%:*}:" "$dir"
  done
  ;;
own) # OWNER FILE
  [ "$(stat -c %U:%G "$2")" = "$1" ] || chown -h "$1" "$2" ||
    fail "cannot give $2 to $1, who owns the donor's file; create that account, or use --sudo"
  ;;
rename) # FILE NEW_NAME
  [ ! -e "$1" ] || mv "$1" "$2"
  ;;
record) # NAME [LINE]...: appends to the record of a join, and prints it.
  file=$HOME/.quorate-join/$1
  shift
  if [ $# != 0 ]; then
    mkdir -p "${file%/*}"
    printf '%s\n' "$@" >>"$file"
    sync "$file" "${file%/*}"
  fi
  [ ! -e "$file" ] || cat "$file"
  ;;
*) fail "unknown step $step" ;;
esac
