# The claim of an action: its directory `run`. Whoever makes it, and nobody else, may start the
# action. What it was made for lies in it: the digest of what was asked, or `unstarted`, where it
# was made for nothing to be started any more; and `ended`, where what still ran was ended. Set
# before it, except for the scripts that only remove: digest. Set for those that settle: lapsed,
# what is said where the job is over.

# Makes the claim, so that nobody starts the action any more. True where nobody had: it was never
# started. Where the job is over it may have been, and its claim been removed: this ends the script
# then, and leaves nothing beside the job's mark.
settle() {
  mkdir "$dir/run" 2>/dev/null || return 1
  # Looked for behind the claim, as by supervisors: what removes a job's directories writes it
  # before.
  [ ! -e "${dir%/*}/over" ] || lapse
  # An error of `:` would end the shell.
  { true >"$dir/run/unstarted"; } 2>/dev/null
  # What was delivered may hold secrets, and nothing reads it any more.
  rm -rf "$dir"/bundle.* "$dir"/script.* "$dir"/stdin.* "$dir"/private.* 2>/dev/null
  return 0
}
# Ends the script where the job is over and the claim is known to be nobody's who starts anything.
lapse() {
  rm -rf "$dir" 2>/dev/null
  say "$lapsed"
  exit 0
}
# Removes the files of a lost action that may hold secrets. Call it only if no supervisor can still
# start the program, which would then run without its input.
remove_secrets() {
  rm -rf "$dir"/bundle.* "$dir"/stdin.* "$dir"/private.* 2>/dev/null
  [ ! -e "$dir/has-secrets" ] || rm -f "$dir/out" "$dir/err" 2>/dev/null
}
# Goes on where the node runs since the action was written down, or the action had ended before the
# node was started anew. Otherwise nothing of it runs any more, and a claim that hadn't come to the
# disk may be gone. Given: boot, which it was then; empty where that isn't known.
outlast() {
  [ -n "$boot" ] && [ ! -s "$dir/status" ] || return 0
  boots
  [ "$boot" = "$booted" ] || {
    remove_secrets
    say "lost the node has rebooted, and has no record of how the command ended"
    exit 0
  }
}
# Goes on where the claim was made for what is asked here.
compare() {
  waited=0
  while :; do
    if [ -e "$dir/run/unstarted" ]; then
      say "unstarted it was cancelled before it began"
      exit 0
    fi
    [ ! -e "$dir/run/$digest" ] || return 0
    for other in "$dir/run"/*; do
      case ${other##*/} in
      "$digest" | unstarted | ended | '*') ;;
      *)
        say "foreign ${other##*/}"
        exit 0
        ;;
      esac
    done
    # It was made this moment, or whoever made it died of it.
    if [ ! -d "$dir/run" ] || [ "$waited" -ge 100 ]; then
      say "lost $dir/run exists, but does not say which command it belongs to"
      exit 0
    fi
    if sleep 0.1 2>/dev/null; then
      waited=$((waited + 1))
    else
      sleep 1
      waited=$((waited + 10))
    fi
  done
}
