# Makes a shell stay for one query or lease script after another. Such a script ends by calling
# `$quorate_end STATUS`. This is sent as one line: see `join_lines`.
# shellcheck disable=SC2034,SC2154
quorate_end=report_end
report_end() {
  printf '%s ended %03d\n' "$mark" "$1"
  printf '%s ended %03d\n' "$mark" "$1" >&2
}
# Ends the shell with the query's status unless the process group $1 is gone. A process that is
# left, such as the `tee` of a wrapper, may still print. The message tells a group that is gone from
# one of another user.
require_ended_group() {
  [ -n "$apart" ] || exit "$code"
  case $(LC_ALL=C; kill -0 "-$1" 2>&1) in *'o such process'*) ;; *) exit "$code" ;; esac
}
while IFS= read -r c; do eval "$c"; done
