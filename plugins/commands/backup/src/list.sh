# A node's list of its complete backups: `add ID SECONDS TAG CONTENT` or `print ID`.
# C* impact: none
set -eu
directory=$HOME/.quorate-backups
list=$directory/$2

case $1 in
add)
  (umask 077 && mkdir -p "$directory")
  day=$(date -u -d "@$3" +%Y-%m-%d)
  grep -qsF "  $4  " "$list" || printf '%s  %s  %s\n' "$day" "$4" "$5" >>"$list"
  ;;
print)
  if [ -e "$list" ]; then cat "$list"; else echo "no backups recorded for the user $(id -un); backups made with --store are listed by: quorate backups list"; fi
  ;;
esac
