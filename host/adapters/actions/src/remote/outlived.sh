# Tells whether what the probe left running is still there, and ends it. Given before the prelude's:
# run and me, as for the probe.
exec </dev/null
dir=$root/probes/$me,nap
maker= survivor=
! unshared "$root/probes" "" || { read -r maker <"$dir/probe"; } 2>/dev/null
# The directory may be that of an interrupted or a concurrent probe.
if [ "$maker" != "$run" ] || [ ! -f "$dir/pid" ]; then
  say "outlives unknown"
elif supervised; then
  say "outlives yes"
  survivor=$owner
else
  say "outlives no"
fi
[ -z "$survivor" ] || kill "$survivor" 2>/dev/null
[ "$maker" != "$run" ] || rm -rf "$dir"
say "looked"
