# shellcheck disable=SC2154
# Copies of a job share its directory on a node, but count attempts and actions by themselves: one
# may have run under a name that the other never asks for. Given: known_attempt and known_seq, the
# actions that this copy can account for, or nothing if no check is needed; dir, this action's.

# Whether an action of this node and stage was started that this copy doesn't know of. Its directory
# is in `sibling`. Called after the claim, so that of two copies one at least sees the other.
preceded() {
  [ -n "$known_attempt" ] || return 1
  case ${dir##*/} in
  # A name that was cut has lost its numbers.
  *+*) return 1 ;;
  esac
  for sibling in "${dir%,*,*}",*,*; do
    [ "$sibling" != "$dir" ] || continue
    [ ! -e "$sibling/run/unstarted" ] || continue
    sibling_run=${sibling%,*}
    if [ "$sibling_run" = "${dir%,*}" ]; then
      [ "${sibling##*,}" -gt "$known_seq" ] 2>/dev/null || continue
    else
      [ "${sibling_run##*,}" -gt "$known_attempt" ] 2>/dev/null || continue
    fi
    # Only a supervisor writes a digest into the claim.
    for sibling_file in "$sibling/run"/*; do
      case ${sibling_file##*/} in
      ended | unstarted | '*') ;;
      *) return 0 ;;
      esac
    done
  done
  return 1
}
