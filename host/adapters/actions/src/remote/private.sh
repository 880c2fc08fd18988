# Lays down the private files of a query in a directory of its own, readable by the login alone, and
# removes them however it ends. Given before it: mark, root. The lifeline is standard input: the
# bytes come first on it. Memory is preferred to a disk: what a killed shell leaves behind goes with
# the next start of the machine.
mask=$(umask)
umask 077
unable() {
  printf '%s\n' "$mark $1" >&2
  exit 1
}
program=
private=/dev/shm/$mark
tidy() {
  # A signal to all that belongs to the login must not end the removal either.
  trap '' HUP INT PIPE TERM
  [ -z "$program" ] || kill -TERM "-$program" 2>/dev/null || kill -TERM "$program" 2>/dev/null
  program=
  rm -rf "$private"
}
trap tidy EXIT
# A signal may come before the first line of tidy: an exit behind it would end the shell, and tidy
# nothing.
trap 'tidy; exit 129' HUP
trap 'tidy; exit 130' INT
# Where nobody listens any more, dash dies of telling how the program ended.
trap 'tidy; exit 141' PIPE
trap 'tidy; exit 143' TERM
if ! mkdir "$private" 2>/dev/null; then
  [ -n "$root" ] || root=${QUORATE_REMOTE_DIR:-}
  [ -n "$root" ] || [ -n "${HOME:-}" ] || unable "HOME is not set on the node"
  [ -n "$root" ] || root=$HOME/.quorate
  case $root in
  /*) ;;
  *) root=$HOME/$root ;;
  esac
  private=$root/private/$mark
  said=$(mkdir -p "$root/private" 2>&1) || unable "$private: $said"
  unshared "$root/private" "" || unable "$shared"
  said=$(mkdir "$private" 2>&1) || unable "$private: $said"
fi
lay() {
  said=$(receive "$2" "$private/$1" 2>&1 >"$private/$1") ||
    unable "$private: ${said:-$1 arrived incomplete}"
}
