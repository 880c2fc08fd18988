# Ends what still runs of an action that was lost, and sees to it that nobody starts it any more.
# Given beside the prelude's: boot, which it was when the action was written down; grace, between
# SIGTERM and SIGKILL in tenths of a second.
exec </dev/null
[ -d "$dir" ] || said=$(mkdir -p "$dir" 2>&1) || fault "$said"
unshared "$root/actions" "$key" || fault "$shared"
boots
if [ -n "$boot" ] && [ "$boot" != "$booted" ]; then
  # Nothing outlives that.
  remove_secrets
  say done
  exit 0
fi
lapsed=done
if settle; then
  say done
  exit 0
fi
# Its supervisor writes down which process it is, looks for this, and only then starts the program:
# it is seen here, or sees this.
said=$({ true >"$dir/run/ended"; } 2>&1) || fault "${said:-cannot write $dir/run/ended; is the disk full?}"
if [ -s "$dir/status" ] || [ -e "$dir/run/unstarted" ]; then
  remove_secrets
  say done
  exit 0
fi
waited=0
nap() {
  if sleep 0.1 2>/dev/null; then
    waited=$((waited + 1))
  else
    sleep 1
    waited=$((waited + 10))
  fi
}
# Its supervisor writes the program down behind itself, a moment after the claim.
program=
while [ -z "$program" ]; do
  { read -r line && read -r program started; } 2>/dev/null <"$dir/pid"
  [ -z "$program" ] || break
  if ! supervised; then
    # It may have ended, or given up, since it was last looked for.
    [ ! -s "$dir/pid" ] || [ -s "$dir/status" ] || [ -e "$dir/run/unstarted" ] || {
      remove_secrets
      fault "its supervisor process is gone, and did not record what it started"
    }
    break
  fi
  [ "$waited" -lt 100 ] || fault "its supervisor process is running, but has not recorded what it started"
  nap
done
runs() {
  [ -n "$program" ] || return 1
  if [ "$started" = - ]; then
    kill -0 "$program" 2>/dev/null
    return
  fi
  inspect "$program"
  [ "$began" = "$started" ] && [ "$state" != Z ]
}
# Where the program itself has ended, what it left running is meant to run: a service, say.
if runs; then
  hit() {
    kill "-$1" "-$program" 2>/dev/null || kill "-$1" "$program" 2>/dev/null
  }
  hit TERM
  waited=0
  while [ "$waited" -lt "$grace" ] && hit 0; do nap; done
  hit KILL
  waited=0
  while runs; do
    [ "$waited" -lt 50 ] || fault "cannot kill process $program"
    nap
  done
fi
remove_secrets
say done
