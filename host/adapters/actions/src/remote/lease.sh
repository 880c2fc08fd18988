# The lease on a cluster, as one node has it. Given beside the shared ones: want, what to do; whose,
# the job; run, the number of its run; who, what people are told of it; victims, the jobs that are
# passed over, each as NONCE.RUN; robbed, the one of them that a person had the lease taken from, or
# -; renewed, after how many seconds it is written anew; turn, how often the job has given it back:
# what is late of an earlier turn touches nothing of this one. In the name of an entry turn and run
# stand in the places of a process and its beginning.
#
# Nobody can remove another account's entry: one that is over is passed over. A job bids, looks, and
# has the lease where it saw nobody else: of two that bid at the same time one at least sees the
# other. Who has it and bids before it is over goes on having it, whoever else bids. A lease ends
# when its bid does, however long writing it down took.
#
# A reservation is a lease with `reserved.CHECKSUM` in the place of FROM, and one more entry with
# `reserved-ADDRESS` for each node that may lack data; `marks` lists them. It blocks every job that
# does not have NONCE.CHECKSUM in `lenders`, and gives its own job no right to the lease.
exec </dev/null

# Whether the entry looked at last is of a run that is passed over. The job may have begun another
# since then, which isn't.
passed_over() {
  for victim in $victims; do
    [ "${victim%.*}" != "${theirs##*,}" ] || ! [ "$made" -le "${victim#*.}" ] 2>/dev/null || return 0
  done
  return 1
}
# Who else is there, in `rival`; who took the lease from this run, in `thief`; until when this run
# has it for certain, in `had`: whoever saw an earlier one end may have passed that over.
survey() {
  tick
  had=0 rival= thief=
  in_each_directory survey_directory
}
survey_directory() {
  for entry in "$commons"/bid,* "$commons"/lease,*; do
    counts "$entry" || continue
    case $from,$theirs," $lenders " in
    reserved-* | reserved.*,"$whose",* | reserved.*" ${theirs##*,}.${from#*.} "*) continue ;;
    esac
    case $kind,$theirs,$maker,$made in
    lease,"$whose,$turn,$run") [ "$ends" -le "$had" ] || had=$ends ;;
    *,"$whose",*) ;;
    *)
      ! passed_over || continue
      rival=$entry
      [ "$kind,${from%.*}" != "lease,${whose##*,}" ] || ! [ "${from#*.}" -ge "$run" ] 2>/dev/null ||
        thief=$entry
      ;;
    esac
  done
}
# Whether the lease can't be this job's, which is told.
refused() {
  survey
  if [ -n "$thief" ]; then
    # Not what a later run has: this may be late.
    rm -f "$commons"/bid,"$whose",*,*,*,"$run",* "$commons"/lease,"$whose",*,*,*,"$run",*
    say "stolen ${thief##*/}"
  elif [ "$had" -le "$now" ] && [ -n "$rival" ]; then
    # No other bid of this job's: who made it may have looked already.
    [ -z "$mine" ] || rm -f "$commons/bid,$mine"
    say "held ${rival##*/}"
  else
    return 1
  fi
}
hold() {
  mine=
  refused && return
  if [ "$had" -lt "$((now + term - renewed))" ]; then
    before=$had end=$((now + term))
    mine=$whose,$era,$end,$turn,$run,$robbed,$who
    enroll "bid,$mine" || [ -f "$commons/bid,$mine" ] || fault "$unfit"
    refused && return
    enroll "lease,$mine" || [ -f "$commons/lease,$mine" ] || fault "$unfit"
    # The one before stays until the next: who lists the directory now may miss the new one. So does
    # what ends later, since another call of this job is under way, and what a later run has.
    set -- "$commons/bid,$mine"
    for entry in "$commons"/bid,"$whose",* "$commons"/lease,"$whose",*; do
      if ! counts "$entry" || [ "$ends" -lt "$end" ] && [ "$ends" -ne "$before" ] && ! [ "$made" -gt "$run" ]; then
        set -- "$@" "$entry"
      fi
    done
    rm -f "$@"
    had=$end
  fi
  say "mine $((had - now))"
}
# Writes the reservation, or removes the entries that it replaces. One call never does both, because
# a job that lists the directory meanwhile could miss the old entry and the new one.
reserve() {
  mine= end=0
  survey
  [ -n "$thief" ] && refused && return
  for entry in "$commons"/lease,"$whose",*,"$turn,$run",reserved.*; do
    if counts "$entry" && [ "$ends" -gt "$end" ]; then end=$ends; fi
  done
  if [ "$end" -lt "$((now + term - renewed))" ]; then
    end=$((now + term))
    for label in $marks; do
      entry=lease,$whose,$era,$end,$turn,$run,$label,$who
      enroll "$entry" || [ -f "$commons/$entry" ] || fault "$unfit"
    done
  else
    for entry in "$commons"/bid,"$whose",* "$commons"/lease,"$whose",*; do
      counts "$entry" || continue
      case $ends,$maker,$made,$from in "$end,$turn,$run",reserved*) continue ;; esac
      if [ "$made" -lt "$run" ] || { [ "$made" -eq "$run" ] && [ "$maker" -le "$turn" ]; }; then
        rm -f "$entry"
      fi
    done
  fi
  say "mine $((end - now))"
}
list_directory() {
  say "directory $parent"
  for entry in "$commons"/lease,*; do
    ! counts "$entry" || say "lease ${entry##*/}"
  done
  list_marks
}
list_actions() {
  for fenced in $kinds; do
    for entry in "$commons/$fenced",*; do
      counts "$entry" || continue
      if runs; then say "running ${entry##*/}"; else say "locked ${entry##*/}"; fi
    done
  done
  list_marks
}
case $want in
hold)
  enter || fault "$unfit"
  leave_pointer
  if [ -n "$marks" ]; then reserve; else hold; fi
  ;;
look)
  # Where nobody has made it, nobody has a lease.
  if [ -d "$commons" ] || [ -h "$commons" ]; then
    enter || fault "$unfit"
  fi
  leave_pointer ||
    say "warning cannot write to $usual: only jobs with the same --lease-dir see the lock and the marks"
  tick
  in_each_directory list_directory warn_if_hidden
  ;;
maintenance)
  # Given: parts, the entries of a new mark; about, the beginning of their names; serial.
  if [ -n "$parts" ] || [ -d "$commons" ] || [ -h "$commons" ]; then
    enter || fault "$unfit"
  fi
  leave_pointer
  [ -z "$parts" ] || in_each_directory store_mark
  in_each_directory list_marks
  ;;
release)
  tick
  set -- "$commons"/bid,"$whose",*,"$turn","$run",* "$commons"/lease,"$whose",*,"$turn","$run",*
  # A killed run leaves its entries, and this run may end before it has replaced them.
  for entry in "$commons"/bid,"$whose",* "$commons"/lease,"$whose",*; do
    if counts "$entry" && [ "$made" -lt "$run" ] 2>/dev/null; then set -- "$@" "$entry"; fi
  done
  rm -f "$@"
  ;;
running)
  leave_pointer
  tick
  in_each_directory list_actions
  ;;
leave)
  tick
  set --
  for entry in "$commons/$fenced,$whose",*; do
    # An action that still runs keeps an entry, which ends with its process.
    if counts "$entry" && runs; then
      [ "$ends" -ne 0 ] && enroll "$fenced,$whose,$era,0,$maker,$made,-,$who" || continue
    fi
    set -- "$@" "$entry"
  done
  [ "$#" -eq 0 ] || rm -f "$@"
  ;;
esac
say looked
