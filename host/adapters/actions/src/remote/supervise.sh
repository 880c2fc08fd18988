# The end of every bundle. Before it: launch (becomes the program), stage (writes its files), fence
# (tells other jobs of this one), preceded (looks for other copies of the job), and limit,
# limit_whole, limit_ms, grace. `sh BUNDLE DIR MASK APART MARK DIGEST PID BEGAN` claims the action
# and sees it through; the last two name the shell that follows it. Every process that is started
# here counts where an action is short. It is a function, so that all of it is read before its file
# is emptied.
supervise() {
  dir=$1 mask=$2 apart=$3 mark=$4 digest=$5 follower=$6 follower_began=$7
  # Nor must it die of telling somebody who is gone.
  trap '' HUP PIPE
  tell() {
    printf '%s %s\n' "$mark" "$*" 2>/dev/null
  }
  drop() {
    rm -rf "$0" "$dir/status.$$" "$dir/pid.$$" "$dir/stdin.$$" "$dir/script.$$" "$dir/private.$$"
  }
  began=-
  if [ -r "/proc/$$/stat" ]; then
    read -r line <"/proc/$$/stat"
    line=${line#"${line%) *}") }
    set -- $line
    began=${20:--}
  fi
  # Everything is written before the claim, the status at its full width: a disk that fills up later
  # can't keep the outcome from being recorded. Not with `:`, which ends the shell where it can't
  # open a file.
  staged() {
    true >>"$dir/out" && true >>"$dir/err" &&
      printf '%-63s\n' running >"$dir/status.$$" &&
      printf '%s %s\n' "$$" "$began" >"$dir/pid.$$" &&
      stage
  }
  # Why it fails is asked with a second try: to catch the words takes a process.
  staged 2>/dev/null || { rm -rf "$dir/private.$$" && said=$(staged 2>&1); } || {
    drop
    # BusyBox fails without a word.
    tell "fault ${said:-cannot write its files; is the disk full?}"
    exit
  }
  if ! fence "$$" "$began"; then
    drop
    tell "fault $unfit"
    exit
  fi
  if ! said=$(mkdir "$dir/run" 2>&1); then
    drop
    if [ -d "$dir/run" ]; then
      tell attached
    else
      tell "fault $said"
    fi
    exit
  fi
  # Nobody else starts it now. Where this doesn't either, that is for ever.
  unstarted() {
    { true >"$dir/run/unstarted"; } 2>/dev/null
    drop
    tell "unstarted $1"
    exit
  }
  # The staged one is for a disk that has filled up meanwhile.
  { printf '%s %s\n' "$$" "$began" >"$dir/pid"; } 2>/dev/null || mv "$dir/pid.$$" "$dir/pid"
  { true >"$dir/run/$digest"; } 2>/dev/null || unstarted "cannot write its run marker; is the disk full?"
  [ ! -e "${dir%/*}/over" ] || unstarted "the job has finished"
  [ ! -e "$dir/run/ended" ] || unstarted "it was killed before it began"
  ! preceded || unstarted "preceded by ${sibling##*/}"
  tell claimed
  exec >/dev/null 2>&1
  [ -n "$apart" ] || set -m
  input=$dir/stdin.$$
  [ -f "$input" ] || input=/dev/null
  exec 3<"$input"
  late= rung=
  trap 'rung=1; ended || late=1' USR1
  (
    trap - HUP PIPE INT QUIT USR1
    umask "$mask"
    launch "$dir/script.$$" "$dir/private.$$" "$apart"
    exit 126
  ) <&3 3<&- >>"$dir/out" 2>>"$dir/err" &
  program=$!
  exec 3<&-
  # For who has to end it when this isn't there any more.
  line=
  [ ! -r "/proc/$program/stat" ] || read -r line <"/proc/$program/stat"
  set -- ${line#"${line%) *}") }
  printf '%s %s\n' "$program" "${20:--}" >>"$dir/pid"
  fence_program "$program" "${20:--}"
  # The program's process has all that it needs; arguments and variables must not stay on the disk.
  # Emptying takes no process; the name goes with all others when the action is forgotten. Not with
  # `:`, which ends the shell where it can't be opened.
  true >"$0"
  [ "$input" = /dev/null ] || rm -f "$input"
  hit() {
    kill "-$1" "-$program" || kill "-$1" "$program"
  }
  # Whether the program has ended by itself, though it may not have been waited for yet.
  ended() {
    kill -0 "$program" || return 0
    [ -r "/proc/$program/stat" ] || return 1
    read -r line <"/proc/$program/stat" || return 0
    line=${line##*) }
    [ "${line%% *}" = Z ]
  }
  guard=
  if [ -n "$limit" ]; then
    # The guard signals the supervisor, and only if that is still the process it was.
    $apart sh -c '
      sleep "$1" || sleep "$2"
      began=-
      if [ "$4" != - ]; then
        read -r line <"/proc/$3/stat"
        line=${line##*) }
        set -- "$1" "$2" "$3" "$4" $line
        began=${24}
      fi
      [ "$began" != "$4" ] || kill -USR1 "$3"
    ' sh "$limit" "$limit_whole" "$$" "$began" &
    guard=$!
  fi
  wait "$program"
  code=$?
  if [ -n "$rung" ] && [ -z "$late" ]; then
    # The limit came with the end. Where it broke the waiting off, the status is still to be had;
    # else there is no such child.
    wait "$program"
    again=$?
    [ "$again" = 127 ] || code=$again
  fi
  if [ -n "$late" ]; then
    hit TERM
    waited=0
    # The short sleeps also let the shell reap the program, whose group then ceases to exist.
    while [ "$waited" -lt "$grace" ] && hit 0; do
      if sleep 0.1; then
        waited=$((waited + 1))
      else
        sleep 1
        waited=$((waited + 10))
      fi
    done
    hit KILL
    result="timeout $limit_ms"
  else
    [ -z "$guard" ] || kill -KILL "-$guard" || kill -KILL "$guard"
    result="exit $code"
  fi
  # Before the end is told: whoever reads that it is over may rely on it.
  [ ! -d "$dir/private.$$" ] || rm -rf "$dir/private.$$"
  # A status counts once there is something in it, and this is written at once. The staged one is
  # for a disk that has filled up.
  { printf '%-63s\n' "$result" >"$dir/status"; } 2>/dev/null || {
    printf '%-63s\n' "$result" 1<>"$dir/status.$$"
    mv "$dir/status.$$" "$dir/status"
  }
  # A shell that still follows is woken from its pause.
  maker=$follower made=$follower_began
  ! runs || kill -URG "$follower"
  [ ! -f "$dir/script.$$" ] || rm -f "$dir/script.$$"
  exit
}
supervise "$@"
