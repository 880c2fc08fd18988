# What jobs of all accounts see of each other on a node: entries in a directory where each may make
# some, and remove none but its own. An entry is an empty file whose name says it all: nothing there
# is opened, followed or run, and looking takes no process. Its name:
# KIND,JOB,NONCE,BOOT,UNTIL,PID,BEGAN,FROM,OWNER,HOST,COMMAND,SINCE
# Given: commons, the directory; term, for how many seconds an entry counts.

# The seconds of a clock that nobody sets, in `now`, and the boot that they count from, in `era`.
tick() {
  now= era=
  { read -r now line </proc/uptime && read -r era </proc/sys/kernel/random/boot_id; } 2>/dev/null
  now=${now%%.*} era=${era%%-*}
  [ -n "$now" ] && [ -n "$era" ] || now=$(date +%s) era=-
}
# Whether the directory can be used. It is made where there is none. Says in `unfit` what is wrong.
enter() {
  unfit=
  [ -d "$commons" ] || [ -h "$commons" ] || unfit=$(mkdir -m 1777 "$commons" 2>&1)
  # Somebody else may have made it at the same time.
  if [ -h "$commons" ]; then
    unfit="$commons is a symbolic link, which quorate never creates there: remove it, or set --lease-dir to another directory"
  elif [ ! -d "$commons" ]; then
    unfit="cannot create $commons, the directory for cluster locks: ${unfit:-not a directory}; set --lease-dir to a directory that all users may write to"
  elif [ -k "$commons" ] && [ -r "$commons" ] && [ -w "$commons" ] && [ -x "$commons" ]; then
    unfit=
  else
    unfit="not all users may write to $commons, the directory for cluster locks: run chmod 1777 $commons, remove it, or set --lease-dir to another directory"
  fi
  [ -z "$unfit" ]
}
# Makes an entry, and nothing where something has that name: what is there isn't ours. Says in
# `unfit` what is wrong where none was made.
enroll() {
  set -C
  { true >"$commons/$1"; } 2>/dev/null
  set -- "$?"
  set +C
  [ "$1" -eq 0 ] || unfit="cannot create files in $commons, the directory for cluster locks: is the disk full?"
  return "$1"
}
# Whether an entry still counts: its time isn't over, or its process runs. Tells its `kind`, whose
# it is in `theirs`, when it `ends`, and `from` whom it was taken. Whatever isn't an entry doesn't.
counts() {
  named=$1
  set -f
  IFS=,
  set -- ${1##*/}
  unset IFS
  set +f
  [ "$#" -eq 12 ] || return 1
  kind=$1 theirs=$2,$3 ends=$5 maker=$6 made=$7 from=$8
  case $3 in
  ????????????????) ;;
  *) return 1 ;;
  esac
  case $3 in
  *[!0-9a-f]*) return 1 ;;
  esac
  case $ends in
  '' | *[!0-9]* | ????????????*) return 1 ;;
  esac
  if [ "$4" != "$era" ]; then
    # The clock began anew, and what was left then isn't known: no more than the term. Where the
    # directory outlives a boot, so does what ended long before it.
    ends=0
    [ "$now" -lt "$term" ] &&
      [ -z "$(find "$named" -prune ! -mmin "-$((term / 60 + 1))" 2>/dev/null)" ]
    return
  fi
  # Nobody makes one that counts for longer.
  [ "$ends" -le "$now" ] || [ "$ends" -gt "$((now + term))" ] || return 0
  # Only fences name a process.
  case $kind in
  fence-*) runs ;;
  *) return 1 ;;
  esac
}
# Whether the process runs that made the entry looked at last.
runs() {
  case $maker in
  '' | *[!0-9]*) return 1 ;;
  esac
  line=
  { read -r line <"/proc/$maker/stat"; } 2>/dev/null
  [ -n "$line" ] || return 1
  set -f
  set -- ${line#"${line%) *}") }
  set +f
  [ "${20:-}" = "$made" ] && [ "$1" != Z ]
}
