# Restores all files of one node. Each step takes the node's data directories, and RESTORE, the
# name of the job's directory, in its environment. The download needs store.sh and download.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.
aside=.quorate-${RESTORE:?}/backups
work=$2/$aside

# Reads a list, and writes the entries to $work/shares, each with the number of its data directory.
# Each SSTable goes to the one that has the most room left, and Cassandra's own tables to the first.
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

# Reads the record of the source. LEFT_OUT is a pattern of the tables that are not restored.
download_node() {
    open_store
    mkdir -p "$@"
    for data; do make_aside "$data" "$RESTORE"; done
    rm -f "$work/source.json"
    cat >"$work/source.new"
    download_part "$work/part"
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
    mv "$work/source.new" "$work/source.json"
}

# Prints whether an earlier attempt has cleared the node, and then the source of a whole download.
read_state() {
    if [ -f "$work/cleared" ]; then echo cleared; else echo downloaded; fi
    [ ! -f "$work/source.json" ] || cat "$work/source.json"
}

place_files() {
    if [ ! -f "$work/placed" ]; then
        # The data directories are empty now, so whatever they hold later is this job's.
        : >"$work/cleared"
        sync "$work"
        for data; do
            for keyspace in "$data/$aside/files"/*; do
                [ ! -d "$keyspace" ] || cp -alf "$keyspace" "$data/"
            done
            sync -f "$data"
        done
        : >"$work/placed"
        sync "$work"
    fi
    # The links would keep the space of compacted SSTables in use.
    for data; do rm -rf "$data/$aside/files" "$data/$aside/files.objects"; done
}

clean_up() {
    for data; do rm -rf "$data/.quorate-$RESTORE"; done
}
