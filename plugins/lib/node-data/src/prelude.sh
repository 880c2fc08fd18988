# C* impact: load
set -eu
export LC_ALL=C
# find returns to the directory that it started in, which an account of sudo may not be able to.
[ -r . ] && [ -x . ] || cd /

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# cassandra_owner DATA_DIRECTORY FORMAT: prints the account that Cassandra runs as, in a format of
# stat. The data directory itself may belong to root, so a table that Cassandra has made decides.
cassandra_owner() (
    for made in "$1"/system/local-* "$1"/system*/*-* "$1"/*/*-* "$1"; do
        case $made in "$1"/lost+found/* | "$1"/*/quorate-*) continue ;; esac
        [ ! -d "$made" ] || break
    done
    stat -Lc "$2" "$made"
)

# Another account could neither link Cassandra's files nor make files that Cassandra owns.
need_owner() {
    [ -d "$1" ] || fail "the data directory $1 does not exist, or this account cannot access it"
    [ "$(id -u)" = 0 ] || [ "$(id -u)" = "$(cassandra_owner "$1" %u)" ] ||
        fail "the data in $1 belongs to $(cassandra_owner "$1" %U): use --sudo"
}

# give DATA_DIRECTORY CHOWN_ARGUMENT...: hands files to Cassandra's account.
give() (
    owner=$(cassandra_owner "$1" %u:%g)
    # Root may have copied old data into a directory of Cassandra's account.
    [ "${owner%:*}" != 0 ] || owner=$(stat -Lc %u:%g "$1")
    shift
    [ "$(id -u)" != 0 ] || chown -h "$owner" "$@"
)

# make_aside DATA_DIRECTORY NAME [VOLUME]: makes .quorate-NAME/backups there. A Cassandra that
# starts walks all of its data directories, and passes over what is below one named `backups`.
make_aside() {
    need_owner "$1"
    (umask 077 && mkdir -p "${3:-$1}/.quorate-$2/backups")
    give "$1" "${3:-$1}/.quorate-$2" "${3:-$1}/.quorate-$2/backups"
}

# remove_aside DATA_DIRECTORY NAME: removes .quorate-NAME from its volumes, and then from itself.
remove_aside() {
    rm -rf "$1"/*/*/.[!.]*/".quorate-$2" "$1"/*/*/".quorate-$2" "$1"/*/".quorate-$2"
    rm -rf "$1/.quorate-$2"
}

# need_room DIRECTORY KIBIBYTES: asks for a tenth more, since the node goes on writing.
need_room() (
    free=$(free_kibibytes "$1")
    needed=$(($2 + $2 / 10))
    [ "$free" -ge "$needed" ] ||
        fail "$1 has $((free / 1024)) MiB free, and $((needed / 1024)) MiB are needed"
)

# transfer LOCAL_DIR PART: runs the operator's command for a part of this node's backup.
# Without pipefail, which not every sh has, `tar | upload` would end well with half of the files.
transfer() {
    shell=sh
    if command -v bash >/dev/null; then shell='bash --posix -o pipefail'; fi
    LOCAL_DIR=$1 REMOTE_DIR=$PLACE/$2 $shell -ec "$TRANSFER" </dev/null
}

# Refuses a backup's list unless each line is `SHA256 BYTES KEYSPACE/TABLE/[.INDEX/]FILE`, in
# characters that lead to no other directory and mean nothing to a shell.
check_list() (
    word='[A-Za-z0-9_]+'
    form="[0-9a-f]{64} [0-9]{1,15} $word/$word/(\\.$word/)?${word}[A-Za-z0-9_.+-]*"
    odd=$(grep -anvxE -m 1 "$form" "$1") || [ $? = 1 ]
    [ -z "$odd" ] || fail "line ${odd%%:*} of $1 is not a valid table file entry"
    twice=$(cut -d ' ' -f 3 "$1" | sort | uniq -d | sed -n 1p)
    [ -z "$twice" ] || fail "$1 lists $twice twice"
)

# Sets $sha256 to the fastest command that prints a line for each file, or for its input, with the
# digest in front. Many builds of sha256sum use none of the processor's special instructions.
choose_sha256() {
    [ -z "${has_chosen_sha256-}" ] || return 0
    sha256='openssl dgst -sha256 -r' has_chosen_sha256=yes
    case $($sha256 </dev/null 2>/dev/null) in
    e3b0c44298fc1c14*) ;;
    *) sha256=sha256sum ;;
    esac
}

# Prints a list's SHA-256, and the count and the bytes of its files.
sum_up_list() {
    sha256sum <"$1" | cut -d ' ' -f 1
    awk '{ bytes += $2 } END { printf "%d %.0f\n", NR, bytes }' "$1"
}

