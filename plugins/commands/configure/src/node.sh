# Steps of `configure` on a node. Each prints its answer in the last line, and may run twice.
#   list DIRECTORY          the files jvmNN-server.options
#   account PATH...         under root, UID:GID of the first path that exists; else nothing
#   owner PATH USER GROUP   UID:GID that the file has (- if it is absent), and that it shall have
#   owner-of PATH           UID:GID of the file
#   is-link PATH            yes or no
#   chown PATH UID:GID
#   chown-like PATH MODEL
#   print                   copies its input, for the operator
# C* impact: none
set -eu
export LC_ALL=C

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# Sets uid and gid. Without a group the user's own one counts, and without a user the owner stays.
resolve() {
    case $1 in
    '') ;;
    *[!0-9]*) uid=$(id -u "$1" 2>/dev/null) || fail "the node has no user $1" ;;
    *) uid=$1 ;;
    esac
    case $2 in
    '') gid=$(id -g "$1" 2>/dev/null) || fail "user $1 has no group on the node: add :GROUP to --file" ;;
    *[!0-9]*)
        gid=$({ getent group "$2" || cat /etc/group; } 2>/dev/null |
            awk -F: -v name="$2" '$1 == name { print $3; exit }')
        [ -n "$gid" ] || fail "the node has no group $2"
        ;;
    *) gid=$2 ;;
    esac
}

# chown -h: the directory may belong to an account that could swap the file for a link.
give() {
    [ "$(stat -c %u:%g "$1")" = "$2" ] || chown -h "$2" "$1"
}

verb=$1
shift
case $verb in
list)
    [ -r "$1" ] || fail "this account cannot list $1: use --sudo"
    names=
    for file in "$1"/jvm[0-9]*-server.options; do
        version=${file##*/jvm}
        case ${version%-server.options} in *[!0-9]*) continue ;; esac
        [ ! -f "$file" ] || names="$names ${file##*/}"
    done
    printf 'files%s\n' "$names"
    ;;
account)
    [ "$(id -u)" = 0 ] || exit 0
    for path; do
        [ ! -e "$path" ] || exec stat -Lc %u:%g "$path"
    done
    echo unknown
    ;;
owner)
    me=$(id -u) old=-
    uid=$me
    if [ -e "$1" ]; then
        old=$(stat -c %u:%g "$1")
        uid=${old%:*}
    fi
    resolve "$2" "$3"
    if [ "$me" != 0 ] && [ "$old" != "$uid:$gid" ]; then
        if [ "$uid" != "$me" ] || ! id -G | tr ' ' '\n' | grep -qx "$gid"; then
            fail "this account cannot change the owner of $1 to $uid:$gid: use --sudo"
        fi
    fi
    printf '%s %s\n' "$old" "$uid:$gid"
    ;;
owner-of) stat -c %u:%g "$1" ;;
is-link) if [ -L "$1" ]; then echo yes; else echo no; fi ;;
chown) give "$1" "$2" ;;
chown-like) give "$1" "$(stat -c %u:%g "$2")" ;;
print) cat ;;
*) fail "unknown step $verb" ;;
esac
