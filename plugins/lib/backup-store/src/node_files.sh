# Restores all files of one node. Each step takes the node's data directories, and RESTORE, the
# name of the job's directory, in its environment. Needs store.sh and download.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.
aside=.quorate-${RESTORE:?}/backups
work=$2/$aside

# Reads a list, and writes the entries to $work/shares, each with the number of its data directory.
# Each SSTable goes
# to the directory that has the most room left, and Cassandra's own tables to the first.
share_out() {
    free=$(for data; do free_kibibytes "$data"; done | tr '\n' ' ')
    awk -v free="$free" '
        BEGIN { count = split(free, room, " ") }
        {
            sstable = $3
            sub(/-[^-\/]*$/, "", sstable)
            if (!(sstable in place)) {
                best = 1
                if ($3 !~ /^system(_schema)?\//)
                    for (at = 2; at <= count; at++) if (room[at] + 0 > room[best] + 0) best = at
                place[sstable] = best
            }
            room[place[sstable]] -= $2 / 1024
            print place[sstable], $0
        }' >"$work/shares.new"
    mv "$work/shares.new" "$work/shares"
}

# LEFT_OUT is a pattern of the tables that are not restored.
download_node() {
    open_store
    mkdir -p "$@"
    for data; do make_aside "$data" "$RESTORE"; done
    download_part "$work/part"
    [ "$(sha256_of "$work/part/objects.txt")" = "$LIST_SHA256" ] || fail "the file list of $PART is damaged"
    [ -f "$work/shares" ] ||
        awk '$3 !~ /\/(schema\.cql|manifest\.json)$/ && $3 !~ ENVIRON["LEFT_OUT"]' "$work/part/objects.txt" |
        share_out "$@"
    number=0
    for data; do
        number=$((number + 1))
        sed -n "s/^$number //p" "$work/shares" >"$scratch/share"
        download_files "$scratch/share" "$data/$aside/files"
        give "$data" -R "$data/$aside/files"
        chmod -R u+rwX,go-w "$data/$aside/files"
    done
    : >"$work/downloaded"
}

# Prints how far earlier attempts have come.
read_state() {
    for state in placed cleared downloaded; do
        [ ! -f "$work/$state" ] || { echo $state && return; }
    done
}

# Records that the data directories are empty, so that whatever they hold later is this job's.
note_cleared() {
    : >"$work/cleared"
    sync "$work"
}

place_files() {
    for data; do
        for keyspace in "$data/$aside/files"/*; do
            [ ! -d "$keyspace" ] || cp -alf "$keyspace" "$data/"
        done
        sync -f "$data"
    done
    : >"$work/placed"
    sync "$work"
}

# The links would keep the space of compacted SSTables in use.
remove_download() {
    for data; do rm -rf "$data/$aside/files" "$data/$aside/files.objects"; done
}

clean_up() {
    for data; do rm -rf "$data/.quorate-$RESTORE"; done
}
