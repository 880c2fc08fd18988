# Reads a machine's state and changes nothing: `machine CONF_DIR` or `seeds CONF_DIR`. It runs after
# daemon.sh and installation.sh. Each line of the answer starts with "fact".
# shellcheck shell=sh disable=SC2154 # installation.sh sets $conf.
LC_ALL=C
export LC_ALL
find_conf "$2"

machine() {
  if [ -n "$(cassandra_cmdlines)" ]; then
    echo "fact process yes"
  elif sees_all_processes; then
    echo "fact process no"
  fi
  # Without the place of the commit log, a missing disk would go unnoticed.
  if setting commitlog_directory >/dev/null; then echo "fact data $(has_data)"; fi
  data_directories | while IFS= read -r directory; do
    find -L "$directory/" -name '*-Data.db' 2>/dev/null | grep -q . || echo "fact lacks-directory"
  done
  setting commitlog_directory | while IFS= read -r directory; do
    find -L "$directory/" -name 'CommitLog-*' 2>/dev/null | grep -q . || echo "fact lacks-directory"
  done
  { data_directories && setting commitlog_directory; } | while IFS= read -r directory; do
    # A table may be on another disk. The names of a device and its mount point may hold blanks.
    printf '%s\0' "$directory" "$directory"/*/*-????????????????????????????????/ |
      xargs -0 df -Pk 2>/dev/null | awk '!seen[$1, $NF]++' |
      sed -nE 's/.* ([0-9]+) +[0-9]+ +([0-9]+) +[0-9]+% +\/.*/fact disk \2 \1/p'
  done
  awk '$1 == "MemTotal:" { total = $2 } $1 == "MemAvailable:" { print "fact memory", $2, total }' \
    /proc/meminfo 2>/dev/null
}

seeds() {
  if [ ! -r "$conf/cassandra.yaml" ]; then
    echo "fact error cannot read cassandra.yaml; check conf-dir and sudo"
  elif ! conf_lines cassandra.yaml | grep -q '^[^#]*SimpleSeedProvider'; then
    echo "fact error the seed provider is not SimpleSeedProvider"
  else
    conf_lines cassandra.yaml | sed -n 's/[[:space:]]#.*//; s/^[[:space:]-]*seeds[[:space:]]*://p' |
      tail -n 1 | tr -d "\"' \t" | tr , '\n' | while IFS= read -r seed; do
      case $seed in
      '' | -*) continue ;;
      \[*) seed=${seed#?} && seed=${seed%%\]*} ;;
      *:*:*) ;;
      *) seed=${seed%:*} ;;
      esac
      addresses=
      case $seed in
      *:*) ;;
      *[!0-9.]*) addresses=$(getent ahosts "$seed" 2>/dev/null | awk '{ printf " %s", $1 }') ;;
      esac
      printf 'fact seed %s%s\n' "$seed" "$addresses"
    done
  fi
}

case $1 in machine) machine ;; seeds) seeds ;; esac
echo "fact end"
