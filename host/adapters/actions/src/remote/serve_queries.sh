# Makes a shell stay for one query or lease script after another. Such a script ends by calling
# `$quorate_end STATUS`. This is sent as one line: see `join_lines`.
# shellcheck disable=SC2034,SC2154,SC3013
quorate_end=report_end
report_end() {
  printf '%s ended %03d\n' "$mark" "$1"
  printf '%s ended %03d\n' "$mark" "$1" >&2
}
# Whether another process, with the directory $1 in /proc, writes to this shell's output or errors.
shares_output() {
  [ "$1" != "/proc/$$" ] || return 1
  [ "$1/fd/1" -ef "/proc/$$/fd/1" ] || [ "$1/fd/2" -ef "/proc/$$/fd/2" ]
}
# Ends the shell with the query's status if its program, process $1, has left something that may
# still print, such as the `tee` of a wrapper. That is a member of its group, of whatever user, or a
# newer process with our output. Only the message tells a group that is gone from another user's.
require_no_leftovers() {
  [ -n "$apart" ] || exit "$code"
  case $(LC_ALL=C; kill -0 "-$1" 2>&1) in *'o such process'*) ;; *) exit "$code" ;; esac
  [ -d "/proc/$$" ] || exit "$code"
  # The last field is the newest process ID. If the IDs have wrapped, any process may be newer.
  { read -r c </proc/loadavg && [ "${c##* }" -ge "$1" ]; } 2>/dev/null || set -- 0
  for c in /proc/[0-9]*; do [ "${c#/proc/}" -gt "$1" ] && shares_output "$c" && exit "$code"; done
}
while IFS= read -r c; do eval "$c"; done
