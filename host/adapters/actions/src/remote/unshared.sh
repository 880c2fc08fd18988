# Whose the directories are that hold what runs.
sound= shared=
# Whether nobody else decides what lies in the directory $1, and in $2 below it. They and all above
# them must belong to this user or to root, and nobody else may write there; above $1 the sticky bit
# will do, which keeps others from moving what isn't theirs. Links above $1 are followed one by one:
# each must belong to this user or to root, and so must all on the way to where it leads. Where
# nobody else can change the way now, nobody else can later, so that the path is used as it was
# given. Says in `shared` what is wrong, with the cure. One ls, and a few processes more for each
# link.
unshared() {
  asked=$1/${2:-}
  [ "$asked" != "$sound" ] || return 0
  shared= place=$1 below=${2:-} links=0
  case $place in
  /*) ;;
  *)
    shared="$place is not an absolute path"
    return 1
    ;;
  esac
  set -f
  while :; do
    at=$place/$below
    at=${at%/}
    set --
    while [ -n "$at" ]; do
      set -- "$at" "$@"
      at=${at%/*}
    done
    set -- / "$@"
    # In the C locale a directory is listed before those below it.
    lines=$(LC_ALL=C ls -ldn "$@" 2>/dev/null)'
'
    for at; do
      line=${lines%%
*}
      lines=${lines#*
}
      # Mode, links, owner.
      set -- $line
      mode=${1:-} owner=${3:-}
      case $mode in
      l*)
        case $at in
        "$place"/*) shared="$at is a symbolic link, which quorate never creates there: remove it" ;;
        esac
        if [ "$owner" != 0 ] && [ "$owner" != "$(id -u)" ]; then
          shared="the link $at belongs to another user ($owner), who could change what runs: set --remote-dir to a path that avoids this link"
        fi
        # Not ls: BusyBox's prints nothing but ASCII.
        leads=$(readlink "$at" 2>/dev/null) || shared=${shared:-readlink does not tell where $at leads: give --remote-dir another directory}
        links=$((links + 1))
        [ "$links" -le 40 ] || shared="too many symbolic links in $asked: set --remote-dir to another directory"
        [ -z "$shared" ] || break
        place=$leads${place#"$at"}
        case $leads in
        /*) ;;
        *) place=${at%/*}/$place ;;
        esac
        continue 2
        ;;
      d*) ;;
      *) shared="cannot check $at with ls -ldn: set --remote-dir to another directory" ;;
      esac
      if [ "$owner" != 0 ] && [ ! -O "$at" ]; then
        shared="$at belongs to another user ($owner), who could change what runs: set --remote-dir to a path that only you or root own"
      fi
      case $mode in
      ?????w* | ????????w*)
        sticky=
        case $mode in
        ?????????[tT]*) sticky=1 ;;
        esac
        case $at in
        "$place" | "$place"/*) sticky= ;;
        esac
        if [ -z "$sticky" ]; then
          shared="other users may write to $at ($mode), and could change what runs: run chmod go-w $at"
        fi
        ;;
      esac
      [ -z "$shared" ] || break
    done
    break
  done
  set +f
  [ -z "$shared" ] && sound=$asked
}
