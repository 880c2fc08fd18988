# Joins the directories of jobs that differ in --lease-dir. A job with that flag leaves a pointer in
# the default directory, and every job also reads the default directory and those that pointers
# name. A pointer to a directory without leases and marks has no effect, so none is ever removed.
#
# Given: commons, the job's directory; usual, the default one; pointer, the name of the job's
# pointer, or nothing. That name is `dir,` and the --lease-dir, with %2F for `/` and %25 for `%`.
# shellcheck disable=SC2154 # The caller sets these variables.
# shellcheck disable=SC3013 # dash, bash and BusyBox all have `-ef`.

# Makes an entry that every account may renew, unless it exists.
enroll_lasting() {
  umask 000
  enroll "$1"
  umask 077
  [ -f "$commons/$1" ]
}
# Keeps these entries from the cleanup of /tmp. systemd-tmpfiles spares a file with the sticky bit,
# however long nobody reads it. Other cleaners go by its times.
renew() {
  touch -c "$@" 2>/dev/null
  for lasting; do
    [ -k "$lasting" ] || chmod +t "$lasting" 2>/dev/null
  done
}
# Leaves the job's pointer, if it needs one. A job does this before it bids, so that of two jobs in
# different directories at least one sees the other.
leave_pointer() {
  [ -n "$pointer" ] || return 0
  own=$commons commons=$usual
  enter && { [ "$commons" -ef "$own" ] || [ -f "$commons/$pointer" ] ||
    { enroll_lasting "$pointer" && renew "$commons/$pointer"; }; }
  set -- "$?"
  commons=$own
  return "$1"
}
# Sets `parent` to the --lease-dir that the pointer $1 names.
decode_pointer() {
  encoded=${1##*/dir,} parent=
  while [ "${encoded#*%}" != "$encoded" ]; do
    parent=$parent${encoded%%\%*} encoded=${encoded#*%}
    case $encoded in
    2F*) parent=$parent/ ;;
    *) parent=$parent% ;;
    esac
    encoded=${encoded#??}
  done
  parent=$parent$encoded
}
# Runs the function $1 for the job's directory and for each other one, which it finds in `commons`.
# `parent` is empty for the job's and the default directory. Runs $2 for one that cannot be read.
in_each_directory() {
  own=$commons parent=
  "$1"
  for link in "$usual" "$usual"/dir,%2F*; do
    if [ "$link" = "$usual" ]; then
      commons=$usual
    elif [ -f "$link" ]; then
      decode_pointer "$link"
      commons=$parent/${usual##*/}
    else
      continue
    fi
    if [ -h "$commons" ] || [ "$commons" -ef "$own" ]; then
      continue
    elif [ -d "$commons" ] && [ -k "$commons" ] && [ -r "$commons" ] && [ -x "$commons" ]; then
      "$1"
    else
      "${2:-:}"
    fi
  done
  commons=$own
}
# Warns of a directory that this account may not read. One that is gone has no leases or marks.
warn_if_hidden() {
  above=$commons
  while [ -n "$above" ] && [ ! -e "$above" ]; do above=${above%/*}; done
  [ -z "$parent" ] || { [ -x "$above/" ] && [ "$above" != "$commons" ]; } ||
    say "warning other jobs use --lease-dir $parent, but this login cannot read their lock and marks"
}
# Lists and renews the marks of one directory, and renews its pointers.
list_marks() {
  set --
  for entry in "$commons"/mark,* "$commons"/dir,*; do
    name=${entry##*/}
    case $name in
    dir,*) ;;
    *[!A-Za-z0-9_.,%+-]*) continue ;;
    *) say "$name" ;;
    esac
    if [ ! -f "$entry" ] || [ -h "$entry" ]; then
      continue
    elif [ -w "$entry" ]; then
      set -- "$@" "$entry"
    elif [ "${name%%,*}" = mark ]; then
      # Only its owner may renew the entry of an earlier release. A copy with a zero before the
      # serial has the same meaning, and the name is free.
      name=${name#mark,}
      name=mark,${name%%,*},0${name#*,}
      ! enroll_lasting "$name" || set -- "$@" "$commons/$name"
    fi
  done
  [ "$#" -eq 0 ] || renew "$@"
}
# Writes the entries `parts` of a mark, and removes the older ones. Their names begin with `about`.
write_mark() {
  for entry in $parts; do
    enroll_lasting "$entry" || return
  done
  for entry in "$commons/$about",*; do
    older=${entry#"$commons/$about",}
    if [ "${older%%,*}" -lt "$serial" ]; then rm -f "$entry"; fi 2>/dev/null
  done
}
# Writes a mark to the job's directory, and to any other that has one for the same node. Otherwise
# that older mark would count again once /tmp is emptied, or for a release that reads no pointer.
store_mark() {
  if [ "$commons" = "$own" ]; then
    write_mark || fault "$unfit"
    return
  fi
  for entry in "$commons/$about",*; do
    if [ -f "$entry" ] && [ "${entry##*,}" != ended ]; then
      write_mark
      return
    fi
  done
}
