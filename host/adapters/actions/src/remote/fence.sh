# The fence of a node: an entry for each action there. Whoever would begin something there sees
# that another job is at work, even where leases fail. Given beside the shared ones: fenced, the
# kind of this node's entries, or nothing where there is no fence; whose, the job; who, what people
# are told of it; gone, the nonces of jobs that nobody runs any more; first, whether nothing of this
# run has been done there yet.

# Whether somebody else is at work on the node; who, in `rival`.
besieged() {
  for rival in "$commons/$fenced",*; do
    counts "$rival" || continue
    case $theirs," $gone " in
    "$whose",*) ;;
    *" ${theirs##*,} "*) ! runs || return 0 ;;
    *) return 0 ;;
    esac
  done
  return 1
}
# Puts the fence up for the process $1 that began at $2, unless another job's is there. What has
# been begun is never refused: its node may be stopped. Says in `unfit` why not.
fence() {
  mine=
  [ -n "$fenced" ] || return 0
  if ! enter; then
    [ -z "$first" ]
    return
  fi
  tick
  if [ -n "$first" ] && besieged; then
    unfit="fenced $rival"
    return 1
  fi
  mine=$whose,$era,$((now + term)),$1,$2,-,$who
  # One more for each action: of many the older ones go.
  set -- "$commons/$fenced,$whose",*
  if ! enroll "$fenced,$mine"; then
    [ -z "$first" ]
    return
  fi
  [ "$#" -lt 16 ] || rm -f "$@"
  # Of two that come at the same time, one at least sees the other.
  if [ -n "$first" ] && besieged; then
    rm -f "$commons/$fenced,$mine"
    unfit="fenced $rival"
    return 1
  fi
}
# Adds an entry that counts while the program $1, which began at $2, runs, and no longer. It
# may outlive its supervisor.
fence_program() {
  [ -z "$mine" ] || enroll "$fenced,$whose,$era,0,$1,$2,-,$who"
}
