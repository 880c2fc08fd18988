# The end of what a shell is given before its first action: it runs what comes line by line, one
# action after another. What doesn't end as usual ends the shell, so that the next action never
# finds anything half done. Before it: act, which runs an action and gives standard input back.
greet() {
  printf '%s\n' "$mark"
  boots
  say "boot $booted"
}
while IFS= read -r c; do
  eval "$c"
done
