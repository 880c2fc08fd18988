# Tells whether what the probe left running is still there, and ends it. Given before the prelude's:
# me.
exec </dev/null
dir=$root/probes/$me,nap
survivor=
if ! unshared "$root/probes" "" || [ ! -f "$dir/pid" ]; then
  say "outlives unknown"
elif supervised; then
  say "outlives yes"
  survivor=$owner
else
  say "outlives no"
fi
[ -n "$shared" ] || rm -rf "$dir"
# Last, so that a concurrent probe finds no pid rather than a dead one.
[ -z "$survivor" ] || kill "$survivor" 2>/dev/null
say "looked"
