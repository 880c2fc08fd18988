# Sends what the action prints from the byte offsets given (out, err) until it has ended. ls -ln is
# the one way to a size that POSIX has and that doesn't read the file. Environment and working
# directory stay as they are, for whatever runs next in this shell. Standard input is at 3. A
# program that opens its own output with `>` (>/dev/stderr) empties the file: that is told, and
# sending begins anew. It shows where the file is shorter than what was sent, or its first line is
# another.
exec 4>&1
# Copies $3 bytes from offset $2 of file $1 in one read and one write. Where the offset is no
# multiple of the length, a first dd moves the position that both share. It needs a subshell.
copy() {
  export LC_ALL=C
  [ $(($2 % $3)) -ne 0 ] || exec dd if="$1" bs="$3" skip=$(($2 / $3)) count=1
  exec <"$1"
  dd bs=1 skip=$(($2 - 1)) count=1 >/dev/null 2>&1
  exec dd bs="$3" count=1
}
# Frames of file $1 from offset $2 to $3: `NAME OFFSET LENGTH`, the bytes, an end of line, the mark.
# Where there are fewer bytes, the file was emptied meanwhile: `emptied NAME` behind them takes the
# frame back.
send() {
  at=$2
  while [ "$at" -lt "$3" ]; do
    length=$((262144 - at % 262144))
    [ $((at + length)) -le "$3" ] || length=$(($3 - at))
    say "$1 $at $length"
    case $(exec 2>&1 >&4; copy "$dir/$1" "$at" "$length") in
    *"1+0 records in"*) ;;
    *" records in"*)
      printf '\n'
      return 1
      ;;
    esac
    # Whatever else came between is told by this not being where it belongs.
    printf '\n%s\n' "$mark" || exit 1
    at=$((at + length))
  done
}
# Whether file $1, of size $2, doesn't go on from offset $3. $4: its first line, as far as that is
# known. Sets `line`. After a reset of the node a file may be shorter as well: its program is gone
# then, without a status, and has emptied nothing.
emptied() {
  if [ "$2" -lt "$3" ]; then
    [ -n "$ended" ] || supervised
    return
  fi
  [ "$3" -gt 0 ] && [ -n "$4" ] || return 1
  line=
  IFS= read -r line <"$dir/$1"
  [ "$line" != "$4" ]
}
# The first line of file $1, of size $2, in `line`: whole, and none where that would take long.
first() {
  line=
  [ "$2" -le 65536 ] && IFS= read -r line <"$dir/$1" || line=
}
# Waits for $1 seconds, or until the supervisor signals the end. A shell ignores SIGURG without a
# trap, and a missed one only costs the rest of the pause. A `sleep` that an earlier action left
# running serves again.
doze() {
  if [ -z "$sleeper" ] || ! kill -0 "$sleeper"; then
    [ -z "$sleeper" ] || wait "$sleeper"
    sleep "$1" >/dev/null 3<&- 4>&- &
    sleeper=$!
  fi
  trap : URG
  [ -s "$dir/status" ] || wait "$sleeper"
  set -- "$?"
  trap - URG
  [ "$1" -le 128 ] && [ ! -s "$dir/status" ] || return 0
  sleeper=
  # Not every `sleep` takes fractions.
  [ "$1" -eq 0 ] || sleep 1
}
polls=0 quiet=0 first_out= first_err=
while :; do
  # Looked for before the sizes: what was printed before the end is in them.
  ended=
  [ -s "$dir/status" ] && ended=1
  if [ "$out$err" = 00 ] && [ -f "$dir/out" ] && [ -f "$dir/err" ] && [ ! -s "$dir/out" ] && [ ! -s "$dir/err" ]; then
    # Nothing so far: no process is needed to see that.
    new_out=0 new_err=0
  else
    # In the C locale `err` comes first. The size is the fifth word of a line.
    lines=$(TIME_STYLE=locale LS_BLOCK_SIZE=1 LC_ALL=C ls -ln "$dir/err" "$dir/out" 2>/dev/null)'
'
    set -f
    set -- ${lines%%
*}
    new_err=${5:-}
    set -- ${lines#*
}
    new_out=${5:-}
    set +f
  fi
  if [ -z "$new_err" ] || [ -z "$new_out" ]; then
    say "lost its files are gone from $dir"
    exit 0
  fi
  if emptied out "$new_out" "$out" "$first_out"; then
    say "emptied out"
    out=0 first_out=
  fi
  if emptied err "$new_err" "$err" "$first_err"; then
    say "emptied err"
    err=0 first_err=
  fi
  more=
  if [ -z "$ended" ]; then
    # In rounds, so that neither stream waits for the whole of the other.
    [ $((new_out - out)) -le 4194304 ] || { new_out=$((out + 4194304)) more=1; }
    [ $((new_err - err)) -le 4194304 ] || { new_err=$((err + 4194304)) more=1; }
  fi
  quiet=$((quiet + 1)) polls=$((polls + 1))
  if [ "$new_out" -gt "$out" ]; then
    [ -n "$first_out" ] || { first out "$new_out"; first_out=$line; }
    if send out "$out" "$new_out"; then
      out=$new_out quiet=0
    else
      say "emptied out"
      out=0 first_out= quiet=0
      continue
    fi
  fi
  if [ "$new_err" -gt "$err" ]; then
    [ -n "$first_err" ] || { first err "$new_err"; first_err=$line; }
    if send err "$err" "$new_err"; then
      err=$new_err quiet=0
    else
      say "emptied err"
      err=0 first_err= quiet=0
      continue
    fi
  fi
  if [ -n "$ended" ]; then
    line=
    read -r line <"$dir/status"
    set -- $line
    case ${1:-}:${2:-} in
    exit:[0-9]* | timeout:[0-9]*) say "status $1 $2" ;;
    *)
      # A power cut may take what was written last.
      remove_secrets
      say "lost its exit status was only partly written"
      exit 0
      ;;
    esac
    break
  fi
  [ -z "$more" ] || continue
  # Each look costs the node processes. A short action ends within the first pauses, and a quiet one
  # ends up with one look a second.
  if [ "$polls" -le 2 ]; then
    pause=0.25
  elif [ "$quiet" -le 10 ]; then
    pause=0.1
  elif [ "$quiet" -le 20 ]; then
    pause=0.3
  else
    pause=1
    # Writing is how this loop learns that nobody listens any more.
    [ $((quiet % 5)) -ne 0 ] || say beat
    if ! supervised && [ ! -s "$dir/status" ] && { [ -s "$dir/pid" ] || [ "$quiet" -gt 35 ]; }; then
      [ ! -s "$dir/pid" ] || remove_secrets
      say "lost its supervisor process is gone (killed, or the node rebooted) and left no exit status"
      exit 0
    fi
  fi
  doze "$pause" 2>/dev/null
done
# The end is told, and whoever listens may say on the same channel that it is written down.
IFS= read -r word <&3 && [ "$word" = forget ] || exit 0
