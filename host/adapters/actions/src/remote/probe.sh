# Tells what an action would find on this node: a line each, a word and its value. Given before the
# prelude's: run, a random name of the look; me, this node's key; nap, whether to leave something
# running; commons, where jobs see each other; "$@", programs that have to be there.
exec </dev/null
# From here on ls prints what POSIX says, sizes in bytes, whatever the environment asks for.
unset TIME_STYLE BLOCK_SIZE LS_BLOCK_SIZE BLOCKSIZE
LC_ALL=C
export LC_ALL
# Errors of programs may have several lines.
flat() {
  set -f
  set -- $*
  set +f
  say "$*"
}
now=$(date +%s.%N 2>/dev/null)
case $now in
*[!0-9.]* | *. | '') now=$(date +%s 2>/dev/null) ;;
esac
flat clock "$now"
flat user "$(id -un 2>/dev/null || id -u 2>/dev/null || echo "${USER:-?}")"
say "directory $root"
boot=
boot_id=${QUORATE_TEST_PROC:-/proc}/sys/kernel/random/boot_id
[ ! -r "$boot_id" ] || read -r boot <"$boot_id"
[ -z "$boot" ] || flat boot "$boot"
for tool in cat chmod dd ls mkdir mv rm sleep tail tr wc; do
  command -v "$tool" >/dev/null 2>&1 || say "missing $tool"
done
for program; do
  command -v "$program" >/dev/null 2>&1 || flat absent "$program"
done
apart=
if command -v setsid >/dev/null 2>&1; then
  apart=setsid
  say "detaching setsid"
else
  # Asked in this shell, as when an action starts.
  set -m 2>/dev/null
  case $- in
  *m*)
    set +m
    say "detaching job-control"
    ;;
  *) say "detaching no" ;;
  esac
fi
# The room where the directory is, or would be: what df shows before the percentage, and where that
# is mounted. Nothing where there is no disk behind it.
room() {
  left= mount=
  lines=$(df "$1" "$at" 2>/dev/null)
  set -f
  set -- ${lines##*
}
  set +f
  all= used= free=
  while [ $# -gt 0 ]; do
    case $1 in
    *%)
      shift
      mount=$*
      [ "$all" = 0 ] || left=$free
      return
      ;;
    esac
    all=$used used=$free free=$1
    shift
  done
}
at=$root
while [ ! -d "$at" ]; do
  at=${at%/*}
  [ -n "$at" ] || at=/
done
room -Pi
[ -z "$left" ] || say "files $left"
room -Pk
[ -z "$left" ] || say "kib $left"
kind=
if [ -n "$mount" ] && [ -r /proc/mounts ]; then
  while read -r device point type rest; do
    [ "$point" != "$mount" ] || kind=$type
  done </proc/mounts
fi
[ -n "$kind" ] || kind=$(stat -f -c %T "$at" 2>/dev/null)
[ -z "$kind" ] || flat system "$kind"
# Another directory's files must not be read for those of an action: a size by ls, a part by dd, as
# output is followed.
proved() {
  set -- "$1" $(ls -ln "$1" 2>/dev/null)
  [ "${6:-}" = 4096 ] || say "missing ls -ln"
  [ "$(dd if="$1" bs=4095 skip=1 count=1 2>/dev/null)" = x ] || say "missing dd"
}
places=$root/probes
mine=$places/$me,$$
have_directories() {
  [ -d "$root/actions" ] && [ -d "$places" ]
}
have_directories || mkdir -p "$root/actions" "$places" 2>/dev/null
# Where ls isn't there, that has been told.
if command -v ls >/dev/null 2>&1 && have_directories &&
  ! { unshared "$root/actions" "" && unshared "$places" ""; }; then
  flat unwritable "$shared"
elif said=$({ { have_directories || { mkdir -p "$root/actions" && mkdir -p "$places"; }; } &&
  printf '%4096s' x >"$mine"; } 2>&1); then
  proved "$mine"
  said=$({ printf '%s %s\n' "$run" "${boot:--}" >"$mine" && mv "$mine" "$places/$me"; } 2>&1) || flat unwritable "$said"
  # A mark is written before others are looked for: of two nodes with one directory one at least
  # sees the other.
  for other in "$places"/*; do
    case ${other##*/} in
    "$me" | *,*) continue ;;
    esac
    theirs= machine=
    { read -r theirs machine <"$other"; } 2>/dev/null
    [ "$theirs" != "$run" ] || flat sharing "${other##*/}" "$machine"
  done
else
  rm -f "$mine" 2>/dev/null
  # BusyBox fails without a word.
  flat unwritable "${said:-cannot write files; is the disk full?}"
fi
enter || flat unseen "$unfit"
for pid in "$root"/actions/*/*/pid; do
  dir=${pid%/pid}
  [ -f "$pid" ] && [ ! -f "$dir/status" ] && supervised || continue
  job=${dir%/*}
  flat live "${job##*/}" "${dir##*/}"
done
dir=$places/$me,nap
if [ -n "$nap" ] && [ -z "$shared" ] && command -v sleep >/dev/null 2>&1 &&
  { { mkdir "$dir" || { rm -rf "$dir" && mkdir "$dir"; }; } && echo "$run" >"$dir/probe"; } 2>/dev/null; then
  # It starts as a supervisor does. outlived.sh kills it; otherwise it ends after two minutes.
  said=$(
    [ -n "$apart" ] || set -m
    $apart sh -c '
      trap "" HUP
      began=-
      if [ -r "/proc/$$/stat" ]; then
        read -r line <"/proc/$$/stat"
        line=${line##*) }
        set -- "$1" $line
        began=${21:--}
      fi
      printf "%s %s\n" "$$" "$began" >"$1/pid"
      exec sleep 120 >/dev/null 2>&1 </dev/null
    ' sh "$dir" 2>&1 &
  )
fi
say "looked"
