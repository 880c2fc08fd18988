# Prints the facts of the machine. It runs at the end of the script of quorate-drift, and starts as
# few programs as it can.
# shellcheck shell=sh disable=SC2154 # That script sets $proc, $process, $report and $storage.
date '+clock %s.%N'

# show NAME FILE START. Prints the word after START in the first line that begins with it.
show() {
  [ -r "$2" ] || return 0
  while IFS= read -r line; do
    case $line in "$3"*)
      line=${line#"$3"}
      line=${line#"${line%%[! ]*}"}
      echo "$1 ${line%% *}"
      return
      ;;
    esac
  done <"$2"
}
show memory "$proc/meminfo" MemTotal:
show swap "$proc/meminfo" SwapTotal:
[ -z "$process" ] || show open-files "$process/limits" 'Max open files'
# The kernel gives only the first byte of these files to a shell that reads one byte at a time.
grep -Hs . "$proc/sys/vm/swappiness" "$proc/sys/vm/max_map_count"

# The directories are only guessed here, from the copy of cassandra.yaml. The plugin compares them
# with those that its YAML parser finds, and asks again if they differ.
set -f --
IFS='
'
has_data='' commitlog=$storage/commitlog
for line in $report; do
  case $line in 'yaml-line '*/*) ;; *) continue ;; esac
  path=/${line#*/}
  path=${path%[\"\']}
  case ${line%%/*} in
  *' commitlog_directory: '*) commitlog=$path ;;
  *' local_system_data_file_directory: '*) set -- "$@" "data:$path" ;;
  *:*) ;;
  *) has_data=yes && set -- "$@" "data:$path" ;;
  esac
done
unset IFS
set +f
[ -n "$has_data" ] || set -- "$@" "data:$storage/data"
disks "$@" "commitlog:$commitlog"
