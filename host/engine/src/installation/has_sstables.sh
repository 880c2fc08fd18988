# shellcheck shell=sh

# has_sstables ANSWER. Reads directories, one on each line. Prints yes if one has an SSTable, ANSWER
# if none has, and nothing if that is unknown.
has_sstables() (
  answer=$1
  while IFS= read -r directory; do
    # A directory below a closed one looks absent.
    parent=$directory
    while [ ! -e "$parent/" ] && [ "$parent" != "${parent%/*}" ]; do parent=${parent%/*}; done
    if [ ! -x "$parent/" ]; then
      answer=
    elif [ -d "$directory" ]; then
      # A new file system has a lost+found, which only root can read.
      case $(LC_ALL=C find -L "$directory/" -name lost+found -prune -o -name '*-Data.db' -print 2>&1 |
        head -n 100) in
      *-Data.db*) echo yes && exit ;;
      ?*) answer= ;;
      esac
    fi
  done
  echo "$answer"
)
