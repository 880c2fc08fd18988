# Removes what an ended action left, but for the claim: an old connection's wrapper must not run it
# again. Where nobody has made the claim, it is made now, for the same reason.
exec </dev/null
[ -d "$dir" ] || said=$(mkdir -p "$dir" 2>&1) || fault "$said"
unshared "$root/actions" "$key" || fault "$shared"
if [ ! -d "$dir/run" ]; then
  lapsed=done
  settle || [ -d "$dir/run" ] || fault "cannot create $dir/run"
fi
if [ ! -f "$dir/status" ] && supervised; then
  fault "a remote command is still running in $dir"
fi
set --
for file in "$dir"/* "$dir"/.[!.]*; do
  [ "$file" = "$dir/run" ] || set -- "$@" "$file"
done
said=$(rm -rf "$@" 2>&1) || fault "$said"
say done
