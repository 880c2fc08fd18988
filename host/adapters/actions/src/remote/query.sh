# Runs "$@", set before this, without input. The channel's own standard input is a lifeline: when it
# ends, because the caller gave up or the connection broke, the program is ended too.
# It is sent as one line: see `join_lines`. In a shell that stays, `quorate_end` is set.
exec 3<&0
apart=
command -v setsid >/dev/null 2>&1 && apart=setsid
{
  # A shell ignores these for what it starts in the background; some can undo it.
  trap - INT QUIT
  exec $apart "$@"
} </dev/null 3<&- &
program=$!
(
  # In bash, this variable limits the time of `read`.
  unset TMOUT
  IFS= read -r line <&3
  kill -TERM "-$program" || kill -TERM "$program"
  sleep 5
  kill -KILL "-$program" || kill -KILL "$program"
) >/dev/null 2>&1 &
lifeline=$!
exec 3<&-
wait "$program"
code=$?
# The lifeline must be gone before the next script arrives, or it would read that.
{ kill -KILL "$lifeline"; wait "$lifeline"; } 2>/dev/null
set -- "$program"
program=
${quorate_end:+require_no_leftovers "$1"}
"${quorate_end:-exit}" "$code"
