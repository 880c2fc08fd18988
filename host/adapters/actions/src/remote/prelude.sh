# Common to all scripts that go in on a channel. Given before it: mark, root, key.
# POSIX sh only: dash, BusyBox ash and bash run this.
umask 077
printf '%s\n' "$mark"
# What we say is found by the mark, whatever else is printed beside it.
say() {
  printf '%s %s\n' "$mark" "$*" || exit 1
}
# `unable` is the word for it, where that is another.
fault() {
  say "${unable:-fault} $(printf %s "$*" | tr '\n' ' ')"
  exit 0
}
[ -n "$root" ] || root=${QUORATE_REMOTE_DIR:-}
[ -n "$root" ] || [ -n "${HOME:-}" ] || fault "HOME is not set on the node, and no state directory was given"
[ -n "$root" ] || root=$HOME/.quorate
case $root in
/*) ;;
*) root=$HOME/$root ;;
esac
dir=$root/actions/$key
# Start time of process $1 in clock ticks since boot, and its state letter, as /proc tells them
# (fields 22 and 3 of stat; the name before them may hold blanks and parentheses). "-" where it does
# not.
inspect() {
  began=- state=-
  [ -r "/proc/$1/stat" ] || return 0
  line=
  { IFS= read -r line <"/proc/$1/stat"; } 2>/dev/null
  # The same as ${line##*) }, whose time grows with the square of the length.
  line=${line#"${line%) *}") }
  set -- $line
  state=${1:--} began=${20:--}
}
# Which boot this is, in `booted`, as the greeting tells it. A container has the boot id of its
# host, and a first process of its own. QUORATE_TEST_PROC is for tests that have a node start anew
# without its machine.
boots() {
  booted=
  boot_id=${QUORATE_TEST_PROC:-/proc}/sys/kernel/random/boot_id
  [ -r "$boot_id" ] || return 0
  read -r booted <"$boot_id"
  # No shell outlives the first process.
  began=${init_began:-}
  [ -n "$began" ] || inspect 1
  init_began=$began
  booted=$booted:${began#-}
}
# Whether the supervisor that wrote pid still runs. A process that has its number but began at
# another time is somebody else's.
supervised() {
  [ -f "$dir/pid" ] || return 1
  owner= owned=
  { read -r owner owned <"$dir/pid"; } 2>/dev/null
  [ -n "$owner" ] || return 1
  if [ "$owned" = - ]; then
    kill -0 "$owner" 2>/dev/null
    return
  fi
  inspect "$owner"
  [ "$began" = "$owned" ] && [ "$state" != Z ]
}
