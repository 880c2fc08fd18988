# Stages the bundle and starts its supervisor, unless the action has been claimed before. Given
# beside the prelude's: mask, the account's; digest, of what is asked; unable, the word for a fault:
# `unstarted` where nothing was sent before, so that nothing can have been started; text, the
# bundle, or where that is empty, bytes: the size of the bundle that follows on standard input;
# ends_input, whether the input ends after that bundle;
# looked, a job's directory that was found to be nobody else's in this shell. Processes are what a
# short action costs: a directory that is made here has the right mode at once.
job=${dir%/*}
# Ends a delivery that starts nothing. Where nobody else has, this makes the claim: then nobody
# starts it any more, and that can be said. It comes back where the claim is somebody's.
refuse() {
  if settle; then
    unable=unstarted
    fault "$@"
  fi
  [ -d "$dir/run" ] || fault "$@"
}
deliver() {
  # Where the job is over, this ends here, unless the claim is somebody's.
  [ ! -e "$job/over" ] || settle
  [ -z "$there" ] || said=$(chmod 700 "$dir" 2>&1) || { refuse "$dir: $said"; return; }
  bundle=$dir/bundle.$$
  { [ -n "$text" ] && printf %s "$text" >"$bundle"; } 2>/dev/null || said=$(
    exec 2>&1 >"$bundle" || exit 1
    if [ -n "$text" ]; then
      printf %s "$text"
    elif [ "$ends_input" = true ]; then
      exec cat
    else
      receive "$bytes" "$bundle" || [ "$?" = 2 ]
    fi
  ) || {
    rm -f "$bundle"
    refuse "$dir: $said"
    return
  }
  # A connection that breaks looks like the end of the input: a part of a bundle must never run.
  if [ -z "$text" ] && [ "$(($(wc -c <"$bundle")))" -ne "$bytes" ]; then
    rm -f "$bundle"
    say "short"
    exit 0
  fi
  text=
  exec 3<&0 </dev/null
  apart=
  if command -v setsid >/dev/null 2>&1; then
    apart=setsid
  else
    # Asked in this shell: dash pretends to have it in a subshell.
    set -m 2>/dev/null
    case $- in
    *m*) set +m ;;
    *)
      rm -f "$bundle"
      refuse "the node has neither setsid (util-linux, BusyBox) nor an sh with job control, so commands would not survive a lost connection"
      return
      ;;
    esac
  fi
  # From here on something may have been started, whatever is seen of it.
  unable=fault
  [ -n "$own_began" ] || { inspect "$$"; own_began=$began; }
  # The supervisor closes its output once the claim is decided: this returns then. A shell that
  # starts may print, and so may the loader: the supervisor's word is the one behind the mark.
  said=$(
    [ -n "$apart" ] || set -m
    {
      # A shell ignores these for what it starts in the background; some can undo it.
      trap - INT QUIT
      exec $apart sh "$bundle" "$dir" "$mask" "$apart" "$mark" "$digest" "$$" "$own_began"
    } 2>&1 3<&- &
  )
  case $said in
  *"$mark claimed"* | *"$mark attached"*) return ;;
  *"$mark unstarted "*)
    [ ! -e "$job/over" ] || lapse
    unable=unstarted
    fault "$dir: ${said##*"$mark unstarted "}"
    ;;
  *"$mark fault "*) said=${said##*"$mark fault "} ;;
  *) said="the supervisor process did not start: $said" ;;
  esac
  refuse "$dir: $said"
}
there=
[ ! -d "$dir" ] || there=1
if [ -z "$there" ] && [ "$job" = "$looked" ] && mkdir "$dir" 2>/dev/null; then
  # Where nobody else could change the way then, nobody else can now.
  sound=$root/actions/$key
else
  [ -n "$there" ] || said=$(mkdir -p "$dir" 2>&1) || fault "$dir: $said"
  # On every delivery, whatever is there already: it may be there because somebody else made it.
  if ! unshared "$root/actions" "$key"; then
    [ -n "$there" ] || rmdir "$dir" "$job" 2>/dev/null
    fault "$shared"
  fi
  looked=$job
fi
# Of a first delivery it is certain that nothing was started; an earlier one may have run, and what
# it left be gone.
[ "$unable" = unstarted ] || outlast
lapsed="lost the job has finished, and its files in $job were removed"
[ "$unable" = fault ] || lapsed="unstarted the job has finished: cleanup-jobs removed its files in $job"
if [ ! -d "$dir/run" ]; then
  deliver
else
  exec 3<&0 </dev/null
fi
# The claim may be that of an action that runs.
unable=fault
compare
say claimed
