# Removes what an ended action left, but for the claim: an old connection's wrapper must not run it
# again. Where nobody has made the claim, it is made now, for the same reason.
exec </dev/null
[ -d "$dir" ] || said=$(mkdir -p "$dir" 2>&1) || fault "$said"
unshared "$root/actions" "$key" || fault "$shared"
if [ ! -d "$dir/run" ]; then
  lapsed=done
  settle || [ -d "$dir/run" ] || fault "$dir/run can not be made"
fi
if [ ! -f "$dir/status" ] && supervised; then
  fault "the action is still running in $dir"
fi
set --
for file in "$dir"/* "$dir"/.[!.]*; do
  [ "$file" = "$dir/run" ] || set -- "$@" "$file"
done
said=$(rm -rf "$@" 2>&1) || fault "$said"
say done
