# One call of the interface `files`, as an action: VERB PATH [NAME=VALUE]... New content comes on
# standard input. The script prints a file's facts, each ended by NUL, and never its content. Each
# verb may run again after it was killed. The exit status tells the error's code: 3 is `absent`, 4
# `too-large`, 5 `changed`, 6 `denied`, and any other `file`.
#
# The verb `print` serves `peer-files`. It runs as a query, and prints only the file's content.
umask 077
export LC_ALL=C
verb=$1 given=$2
shift 2
most= source= new= bytes= replaces= wish= backup= dry= at= staged= work= hasher= limited=
# This script lies in JOB/NODE,STAGE,ATTEMPT,SEQ. Several nodes may share a file system.
action=${0%/*}
job=${action%/*}
node=${action##*/}
node=${node%%,*}
store=$job/files,$node
beside=.quorate-${job##*/},$node

fail() {
  printf '%s\n' "$1" >&2
  [ -z "$staged" ] || rm -f "$staged"
  exit "${2:-1}"
}
trap '[ -z "$work" ] || rm -rf "$work"' EXIT
trap 'exit 143' HUP INT TERM

for word; do
  case $word in
  most=*) most=${word#*=} ;;
  source=*) source=${word#*=} ;;
  sha256=*) new=${word#*=} ;;
  size=*) bytes=${word#*=} ;;
  replaces=*) replaces=${word#*=} ;;
  mode=*) wish=${word#*=} ;;
  backup=*) backup=${word#*=} ;;
  from-mib=*) at=${word#*=} ;;
  readable=* | writable=*) limited=1 ;;
  dry-run) dry=1 ;;
  staged) staged=$store/upload ;;
  *) fail "$word is no option of files" ;;
  esac
done
for word in 'openssl dgst -sha256 -r' 'shasum -a 256' sha256sum; do
  ! command -v "${word%% *}" >/dev/null 2>&1 || hasher=$word
done
[ -n "$hasher" ] || fail "the node has none of sha256sum, shasum and openssl"
me=$(id -u) || fail "id doesn't tell the account"

# Sets `sum` to the digest of file $1.
digest() {
  [ -r "$1" ] || fail "$1 can't be read by this account (see --sudo)"
  sum=$($hasher <"$1") || fail "$1 can't be read"
  sum=${sum%% *}
}

# Root follows another account's link on the way to $1 only where the link leads to that account's
# own: else whoever may write the configuration could have root write anywhere.
check_links() {
  rest=$1
  while [ -n "$rest" ]; do
    if [ -L "$rest" ]; then
      # The shell drops line ends that a target ends with, and would check another name.
      maker=$(stat -c %u "$rest") && to=$(readlink -n "$rest" && echo .) || fail "the link $rest can't be read"
      to=${to%.}
      case $to in *[[:cntrl:]]*) fail "the link $rest leads to a name with a control character" ;; esac
      case $to in /*) ;; *) to=${rest%/*}/$to ;; esac
      [ -e "$to" ] && there=$to || there=${to%/*}/
      [ "$maker" = 0 ] || [ "$maker" = "$(stat -L -c %u "$there")" ] ||
        fail "the link $rest is of account $maker, and leads to what isn't that account's"
      (trap - EXIT && check_links "$to") || exit
    fi
    rest=${rest%/*}
  done
}

# Sets path, size, mode, modified, owner and sha to the facts of $1. Where nothing is there, all
# but path are empty; sha is empty for all but regular files, and where $2 is given.
look() {
  size= mode= modified= owner= sha=
  path=$(readlink -f "$1" 2>/dev/null) || path=$1
  [ ! -L "$path" ] || fail "the link $1 can't be followed"
  [ "$me" != 0 ] || [ "$path" = "$1" ] || check_links "$1"
  if [ ! -e "$path" ]; then
    # A file behind a closed directory must not count as absent.
    above=${path%/*}
    while [ ! -d "$above/" ]; do above=${above%/*}; done
    [ -x "$above/" ] || fail "$above is closed to this account (see --sudo)"
    return 0
  fi
  if [ -f "$path" ] && [ -z "${2:-}" ]; then
    digest "$path"
    sha=$sum
  fi
  facts=$(stat -c '%s %a %Y %u:%g' "$path") || fail "stat tells nothing of $path"
  set -- $facts
  size=$1 mode=$2 modified=$3 owner=$4
}

regular() {
  [ -n "$mode" ] || fail "there is no file $path" 3
  [ -f "$path" ] || fail "$path is no regular file"
}

# Whether this account can give a new file the owner and the group of the file last looked at.
ownable() {
  [ "$me" != 0 ] || return 0
  [ "$me" = "${owner%:*}" ] || return 1
  case " $(id -G) " in
  *" ${owner#*:} "*) ;;
  *) [ -g "${path%/*}/" ] && [ "$(stat -c %g "${path%/*}/")" = "${owner#*:}" ] ;;
  esac
}

writable() {
  [ -d "${1%/*}/" ] || fail "there is no directory ${1%/*}"
  [ -w "${1%/*}/" ] || fail "this account can't write in ${1%/*}/ (see --sudo)"
}

tell() {
  replaceable=false
  if [ -n "$sha" ] && [ -w "${path%/*}/" ] && { [ -z "$owner" ] || ownable; }; then
    replaceable=true
  fi
  printf '%s\0' "$path" "$sha" "$size" "$mode" "$modified" "$replaceable" "${1:-}"
}

expected() {
  [ "$sha" != "$replaces" ] || return 0
  [ -n "$sha" ] || fail "$path is gone; nothing was changed" 5
  [ -n "$replaces" ] || fail "$path is there already; nothing was changed" 5
  fail "somebody else has changed $path: its SHA-256 is $sha, not $replaces; the file stays" 5
}

# Writes standard input to a file and to the disk, with these operands of dd.
pour() {
  said=$(dd bs=1048576 conv=fsync "$@" 2>&1) || fail "${said%%
*} (for $given)"
}

# Makes ./new from standard input, in a closed directory beside $1, with digest $2, mode $3 and,
# unless it is empty, owner $4. The file $5, if given, passes on its ACL and its SELinux context.
# Relative names keep the owner of the directory above from leading root elsewhere meanwhile.
prepare() {
  work=${1%/*}/$beside
  [ ! -e "$work" ] || rm -rf "$work"
  mkdir "$work" && cd "$work" && [ -O . ] && [ ! -L "$work" ] || fail "$work can't be made"
  pour of=new
  [ -z "$4" ] || chown "$4" new || fail "$1 can't be given to $4 (see --sudo)"
  if [ -n "$5" ]; then
    # BusyBox knows neither this option nor ACLs.
    said=$(cp --attributes-only --preserve=mode "$5" new 2>&1) || case $said in
    *option*) ;;
    *) fail "$1 can't keep its permissions: $said" ;;
    esac
    if [ -e /sys/fs/selinux/enforce ] && context=$(stat -c %C "$5" 2>/dev/null); then
      [ "$context" = "$(stat -c %C new)" ] || chcon "$context" new ||
        fail "$1 can't keep the SELinux context $context"
    fi
  fi
  digest new
  [ "$sum" = "$2" ] || fail "the content for $1 has changed on its way; nothing was written"
  chmod "$3" new || fail "$1 can't get the mode $3"
}

commit() {
  mv -fT new "$1" || fail "$1 can't be replaced"
  cd / && rmdir "$work" && work=
  # Not every file system can sync a directory, and the content is on the disk already.
  sync "${1%/*}/" 2>/dev/null
}

# Empties `backup` where an earlier try has made the backup.
check_backup() {
  if [ -L "$backup" ] || [ "$backup" -ef "$path" ]; then
    fail "the backup $backup is a link, or the file itself; nothing was changed"
  fi
  [ "$me" != 0 ] || check_links "$backup"
  if [ -e "$backup" ]; then
    [ -f "$backup" ] && digest "$backup" && [ "$sum" = "$sha" ] ||
      fail "the backup $backup is there already, with other content; nothing was changed"
    backup=
  else
    writable "$backup"
  fi
}

replace() {
  expected
  writable "$path"
  model=
  if [ -n "$sha" ]; then
    ownable || fail "this account can't keep the owner of $path, $owner (see --sudo)"
    model=$path new_mode=$mode new_owner=$owner
    [ -z "$backup" ] || check_backup
  fi
  new_mode=${wish:-$new_mode}
  # A write within listed directories makes no such file, not even as a copy or a backup.
  if [ -n "$limited" ] && [ "$(((0$new_mode | 0${backup:+$mode}) & 06000))" != 0 ]; then
    fail "$path or its backup would get the setuid or setgid bit of another file; nothing was changed"
  fi
  if [ -n "$dry" ]; then
    size=$bytes mode=${new_mode#0} modified=$(date +%s)
    return 0
  fi
  if [ -n "$sha" ] && [ -n "$backup" ]; then
    prepare "$backup" "$sha" "$mode" "$owner" "$path" <"$path" || fail "$path can't be read"
    commit "$backup"
  fi
  [ -z "$source" ] || exec <"$source"
  target=$path
  prepare "$target" "$new" "$new_mode" "$new_owner" "$model"
  # Writing may have taken long.
  look "$target"
  expected
  commit "$target"
  look "$target" unread
}

write() {
  new_mode=600 new_owner=
  if [ -n "$source" ]; then
    look "$source"
    regular
    new=$sha bytes=$size new_mode=$mode
    ! ownable || new_owner=$owner
  fi
  source=${source:-$staged}
  case $given in */) fail "$given names a directory" ;; esac
  look "$given"
  [ -z "$mode" ] || regular
  # An earlier try may have been killed after its rename.
  [ -n "$dry" ] || [ ! -d "${path%/*}/$beside" ] || rm -rf "${path%/*}/$beside"
  needed=
  if [ "$sha" != "$new" ]; then
    needed=needed
    replace
  elif [ -n "$wish" ] && [ "$((0$wish))" != "$((0$mode))" ]; then
    [ "$me" = 0 ] || [ -O "$path" ] || fail "this account can't set the mode of $path (see --sudo)"
    [ -n "$dry" ] || chmod "$wish" "$path" || fail "$path can't get the mode $wish"
    mode=${wish#0}
  fi
  [ -z "$staged" ] || rm -f "$staged"
  sha=$new
  tell "$needed"
}

open_store() {
  [ -d "$store" ] || mkdir "$store" || fail "$store can't be made"
}

readable() {
  look "$given" unread
  regular
  [ "$size" -le "$most" ] || fail "$path has $size bytes, more than $most" 4
  [ -r "$path" ] || fail "$path can't be read by this account (see --sudo)"
}

# The copy is what the run reads, now and whenever the run is repeated.
keep_copy() {
  readable
  open_store
  work=$store/reading
  head -c "$((most + 1))" "$path" >"$work" || fail "$path can't be copied to $store"
  size=$(stat -c %s "$work") || fail "stat tells nothing of $work"
  [ "$size" -le "$most" ] || fail "$path has more than $most bytes" 4
  digest "$work"
  sha=$sum
  if [ ! -f "$store/$sha" ]; then
    pour "of=$work" conv=notrunc,fsync </dev/null
    mv "$work" "$store/$sha" || fail "$path can't be copied to $store"
    work=
  fi
  tell "$store/$sha"
}

# Sets `real` to path $1 with its links followed, as far as the path exists.
resolve() {
  known=$1 missing=
  # The dot keeps the shell from dropping line ends that a name ends with.
  until real=$(readlink -fn "${known:-/}" 2>/dev/null && echo .); do
    [ -n "$known" ] && [ ! -L "$known" ] || return 1
    missing=/${known##*/}$missing known=${known%/*}
  done
  real=${real%.}
  real=${real%/}$missing
  case $real in *[[:cntrl:]]*) return 1 ;; esac
}

# Fails unless path $2 leads into a directory that one of the further words lists as $1.
confine() {
  access=$1 asked=$2
  shift 2
  resolve "$asked" || fail "a link in $asked can't be followed" 6
  reached=$real
  # A listed directory may itself be looked at, but not be replaced.
  [ "$access" = writable ] || reached=$reached/
  for word; do
    [ "${word%%=*}" = "$access" ] && resolve "${word#*=}" || continue
    case $reached in "$real"/*) return 0 ;; esac
  done
  fail "$asked leads out of the $access directories of the plugin's manifest" 6
}

if [ -n "$limited" ]; then
  case $verb in
  stat | read | print) confine readable "$given" "$@" ;;
  *) confine writable "$given" "$@" ;;
  esac
  [ -z "$source" ] || confine readable "$source" "$@"
  [ -z "$backup" ] || confine writable "$backup" "$@"
fi

case $verb in
stat)
  look "$given"
  [ -z "$mode" ] || tell
  ;;
read) keep_copy ;;
print)
  readable
  head -c "$((most + 1))" "$path" || fail "$path can't be read"
  ;;
write | put | copy) write ;;
send)
  open_store
  # dd cuts the file where it begins to write, so that a part may come twice.
  pour "of=$staged" "seek=$at"
  ;;
remove)
  look "$given"
  [ -n "$mode" ] || exit 0
  regular
  expected
  rm -f "$path" || fail "$path can't be removed"
  sync "${path%/*}/" 2>/dev/null || true
  ;;
*) fail "$verb is no verb of files" ;;
esac
