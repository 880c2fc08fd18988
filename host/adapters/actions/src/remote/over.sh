# Removes what a job left, but for one mark that says that it is over: nothing of it is started any
# more. Given before the prelude's: key, the job's. A supervisor writes its pid down before it looks
# for the mark: one that doesn't see it is seen.
exec </dev/null
job=$dir
said=$(mkdir -p "$job" 2>&1) || fault "$said"
unshared "$root/actions" "$key" || fault "$shared"
said=$({ : >"$job/over"; } 2>&1) || fault "${said:-cannot write $job/over; is the disk full?}"
for dir in "$job"/*; do
  if [ -d "$dir/run" ] && [ ! -f "$dir/status" ] && supervised; then
    fault "a remote command is still running in $dir"
  fi
done
# A query whose shell was killed left its private files there, in a directory named by its mark,
# where the node has no /dev/shm. None lasts a day. What else is there isn't ours.
if [ -d "$root/private" ] && unshared "$root/private" ""; then
  find "$root/private"/quorate-* -prune -mtime +0 -exec rm -rf {} \; 2>/dev/null
fi
# Some at a time: a command line takes so many and no more.
set --
for file in "$job"/* "$job"/.[!.]*; do
  [ "$file" = "$job/over" ] || set -- "$@" "$file"
  [ "$#" -ge 100 ] || continue
  said=$(rm -rf "$@" 2>&1) || fault "$said"
  set --
done
said=$(rm -rf "$@" 2>&1) || fault "$said"
say done
