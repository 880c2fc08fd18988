# Attaches to an action that is known to have been claimed.
exec 3<&0 </dev/null
sleeper=
if [ ! -d "$dir/run" ]; then
  say "lost $dir has disappeared"
  exit 0
fi
unshared "$root/actions" "$key" || fault "$shared"
outlast
compare
say claimed
