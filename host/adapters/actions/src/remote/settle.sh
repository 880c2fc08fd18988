# Decides whether an action was started that was delivered, nobody knows how far: either it never
# will be, or it is attached to.
exec 3<&0 </dev/null
sleeper=
said=$(mkdir -p "$dir" 2>&1) || fault "$dir: $said"
unshared "$root/actions" "$key" || fault "$shared"
outlast
lapsed="lost the job has finished, and its files in ${dir%/*} were removed"
if settle; then
  say "unstarted it had not begun"
  exit 0
fi
[ -d "$dir/run" ] || fault "cannot create $dir/run"
compare
say claimed
