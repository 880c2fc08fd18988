# LOG ADDRESS: prints the seconds since this node saw the other one go down, or nothing if the log
# does not show that. A node that has restarted since it last saw the other one up cannot know.
since=$(awk -v peer="/$2" '
  /Cassandra version: / && since == "" { was_up = 0 }
  !index($0, peer " is now ") && !index($0, peer ":") { next }
  / is now UP/ { was_up = 1; since = "" }
  / is now DOWN/ && was_up && match($0, /[0-9]+-[0-9]+-[0-9]+[ T][0-9]+:[0-9]+:[0-9]+/) {
    since = substr($0, RSTART, RLENGTH)
    was_up = 0
  }
  END { print since }' "$1")
if [ -n "$since" ] && start=$(date -d "$since" +%s); then
  echo $(($(date +%s) - start))
fi
