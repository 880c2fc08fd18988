# Appends the next $1 bytes of standard input to the empty file $2, and reads nothing beyond them.
# Returns 2 if the input ends before, and 1 if they cannot be written, with the reason on standard
# error. One read of a pipe returns only what has arrived, which is usually everything.
receive() {
  set -- "$1" "$2" "$1"
  while [ "$3" -gt 0 ]; do
    if ! report=$(LC_ALL=C dd bs="$3" count=1 2>&1 >>"$2"); then
      printf '%s\n' "${report%%[01]+[01] records in*}" >&2
      return 1
    fi
    case $report in *'1+0 records out'*) return 0 ;; esac
    report=$(wc -c <"$2") || return 1
    # shellcheck disable=SC2004 # Some wc print blanks before the number.
    set -- "$1" "$2" "$(($1 - $report))" "$3"
    [ "$3" -lt "$4" ] || return 2
  done
}
