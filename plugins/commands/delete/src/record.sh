# Keeps the record of a node that is being deleted: STEP JOB KEY ... Each step may run twice.
#   write LINE...  stores the lines, and marks the keyspace `system` in each `directory PATH`
#   verify         prints the record, if this is the machine and the data that were marked
#   unused         fails if Cassandra has data here again
#   purge          removes Cassandra's files from the directories that the job has renamed
# It runs after volumes.sh.
# C* impact: none
set -eu
export LC_ALL=C
step=$1 job=$2
record=$HOME/.quorate-delete/$job,$3
marker=system/.quorate-delete-$job
shift 3

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# each NAME FUNCTION: calls the function with each value of that name in the record.
each() {
    [ -f "$record" ] || fail "$record is missing, so this is not the machine that the job has checked"
    while IFS= read -r line; do
        case $line in "$1 "*) "$2" "${line#* }" ;; esac
    done <"$record"
}

# each_renamed DIR FUNCTION: calls the function with each place that the job has moved DIR's
# content to. The names are those of `move` in plugins/lib/bootstrap/src/storage.sh.
each_renamed() {
    for place in "$1.quorate-$job-"* "$1/quorate-$job-"*/backups; do
        attempt=${place##*"quorate-$job-"}
        case ${attempt%/backups} in '' | *[!0-9]*) continue ;; esac
        "$2" "$place"
    done
}

# each_place DIR FUNCTION: like each_renamed, and also for the volumes of DIR.
each_place() {
    each_renamed "$1" "$2"
    all_volumes "$1" | while IFS= read -r volume; do
        each_renamed "$(cd -P "$volume" && pwd)" "$2"
    done
}

# The later steps know the data by whether `system` has moved, so it must move as a whole.
check_volumes() {
    refuse_broken_links "$1"
    all_volumes "$1" | while IFS= read -r volume; do
        case $volume/ in "$1"/system/*)
            fail "$volume is a link or a mount point: stop the node, and make it a plain directory"
            ;;
        esac
    done
}

mark() {
    [ -d "$1" ] || return 0
    real=$(cd -P "$1" && pwd)
    printf 'real %s\n' "$real"
    [ -d "$real/system" ] || return 0
    # With -C, root does not write through a link that another account has made.
    [ -f "$real/$marker" ] || (set -C && : >"$real/$marker") || exit
    printf 'marked %s\n' "$real"
}

note_marker() {
    [ ! -f "$1/$marker" ] || found=yes
}

require_marker() {
    found=
    note_marker "$1"
    each_renamed "$1" note_marker
    [ -n "$found" ] || fail "$1 no longer has the data that the job has checked"
}

refuse_other_data() {
    [ ! -e "$1/system" ] || [ -f "$1/$marker" ] || fail "$1 has other data than the job has checked"
}

refuse_any_data() {
    [ ! -e "$1/system" ] || fail "$1 has data again, so the machine may be in use"
}

refuse_restored_data() {
    [ ! -f "$1/$marker" ] || fail "the data in $1 was moved back, so nothing is purged"
}

# A directory of the configuration, such as /mnt, may also have held files of other programs.
is_cassandra_entry() {
    if [ ! -d "$1" ]; then
        case ${1##*/} in CommitLog-* | *.hints | *.crc32 | *Cache-* | cassandra-heartbeat) return 0 ;; esac
        return 1
    fi
    # A keyspace holds only tables, except `system`. Tables from before Cassandra 2.1 have no id in
    # their names.
    for table in "$1"/*; do
        [ -e "$table" ] || continue
        [ "$table" != ./system/_paxos_repair_state ] || continue
        [ -d "$table" ] || return 1
        id=${table##*-}
        case $id in *[!0-9a-f]*) id= ;; esac
        [ ${#id} = 32 ] || [ -z "$(find "$table" -type f | head -n 1)" ] ||
            [ -n "$(find "$table" -maxdepth 1 -name '*-Data.db' | head -n 1)" ] || return 1
    done
}

purge_place() {
    cd -P "$1"
    [ "$PWD" = "$1" ] || fail "$1 leads through a symbolic link, so it is not purged"
    for entry in ./*; do
        if [ ! -L "$entry" ] && is_cassandra_entry "$entry"; then
            # Links stay, so that the operator can find the data behind them.
            find "$entry" -xdev -depth \( -type f -o -type d -empty \) -delete
        fi
    done
    cd /
    if rmdir "$1" 2>/dev/null; then
        case $1 in */backups) rmdir "${1%/*}" ;; esac
    else
        printf 'kept %s\n' "$1"
    fi
}

purge() {
    [ -d "$1" ] || fail "$1 is missing: mount its disk, or create it empty"
    refuse_broken_links "$1"
    each_place "$1" purge_place
    list_volumes "$1" | sed -n 's/^other /kept /p'
}

print_place() {
    printf 'renamed %s\n' "$1"
}

print_places() {
    each_place "$1" print_place
}

case $step in
write)
    (umask 077 && mkdir -p "${record%/*}")
    printf '%s\n' "$@" >"$record"
    each directory check_volumes
    marks=$(each directory mark)
    printf '%s\n' "$marks" >>"$record"
    sync "$record" "${record%/*}"
    ;;
verify)
    each directory refuse_other_data
    each marked require_marker
    cat "$record"
    each real print_places
    ;;
unused) [ ! -f "$record" ] || each directory refuse_any_data ;;
purge)
    each marked refuse_restored_data
    each real purge
    ;;
*) fail "unknown step $step" ;;
esac
