# Stands before each of the other scripts.
set -eu
fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Whether two paths lead to one file, through any links and bind mounts.
same_file() {
  [ -e "$1" ] && [ "$(stat -L -c %d:%i "$1")" = "$(stat -L -c %d:%i "$2" 2>/dev/null)" ]
}
