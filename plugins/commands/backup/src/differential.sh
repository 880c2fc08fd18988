# The steps of `backup --store`, after store.sh, records.sh and backup.sh. Each takes the node's
# data directories. docs/reference/backup-store.md explains why they are safe beside a purge.
# shellcheck disable=SC2154 # $work, $root and $scratch are set by the other scripts.
entries=$work/$TAG.txt
# The digests of the last backup, by the identities of the files.
cache=$HOME/.quorate-backups/digests-${PART-}

claim_tag_in_store() {
    open_store
    list_backup
    claim_tag "$@"
    printf '%s\n' "$STORE/$CLUSTER" >"$work/store"
}

# A purge of the backup also clears its snapshot.
read_draft_unless_purged() {
    if [ ! -f "$work/draft.json" ]; then
        open_store
        list_backup
    fi
    read_draft
}

# Prints `IDENTITY BYTES KEYSPACE/TABLE-ID/FILE SOURCE` for each file of the snapshot. Cassandra's
# manifests differ in each snapshot, so only an empty table gets one, with constant content. The
# identity of a Data.db with a digest ends in `,crc`, so no cache from before that check matches it.
describe_snapshot() {
    echo '{"files":[]}' >"$work/empty"
    tr '\n' '\0' <"$work/snapshot" | xargs -0r stat -c '%i,%s,%.9Y %s %n' -- >"$scratch/stat"
    EMPTY=$work/empty awk '
        FILENAME == ARGV[1] { if (sub(/-Digest\.crc32$/, "-Data.db")) has_digest[$0] = 1; next }
        {
            source = substr($0, length($1 $2) + 3)
            at = count = split(source, name, "/")
            while (name[at] != ENVIRON["TAG"] || name[at - 1] != "snapshots") at--
            path = table = name[at - 3] "/" name[at - 2]
            while (at < count) path = path "/" name[++at]
            if (path == table "/manifest.json") { tables[table] = 1; next }
            used[table] = 1
            print $1 "," path (source in has_digest ? ",crc" : ""), $2, path, source
        }
        END {
            for (table in tables)
                if (!(table in used)) print "empty", 13, table "/manifest.json", ENVIRON["EMPTY"]
        }' "$work/snapshot" "$scratch/stat"
}

source_column() { cut -d ' ' -f 4-; }

# Cassandra rewrites these two components in place, also in a snapshot, so copies are uploaded.
copy_changing_files() {
    mkdir -p "$work/copies"
    awk '$3 ~ /-(TOC\.txt|Summary\.db)$/' "$1" | source_column | tr '\n' '\0' |
        xargs -0r cp --parents -t "$work/copies" --
    COPIES=$work/copies awk '
        {
            source = substr($0, length($1 $2 $3) + 4)
            if ($3 ~ /-(TOC\.txt|Summary\.db)$/) source = ENVIRON["COPIES"] source
            print $1, $2, $3, source
        }' "$1"
}

# Adds `IDENTITY SHA256 BYTES SOURCE` to $work/digests for each file of a description.
hash_files() {
    awk '$1 ~ /,crc$/' "$1" >"$scratch/sstables"
    source_column <"$scratch/sstables" >"$scratch/names"
    gently check_sstables "$scratch/names" >"$scratch/checked"
    sed -n 's/ corrupt$//p' "$scratch/checked" >>"$work/corrupt-digests"
    awk '$1 !~ /,crc$/' "$1" >"$scratch/others"
    copy_changing_files "$scratch/others" >"$scratch/sources"
    awk -v large="$large_bytes" '$2 < large' "$scratch/sources" >"$scratch/small"
    source_column <"$scratch/small" | tr '\n' '\0' >"$scratch/names"
    xargs -0r sha256sum -- <"$scratch/names" >"$scratch/sums"
    xargs -0r stat -c %s -- <"$scratch/names" >"$scratch/sizes"
    cut -d ' ' -f 1 "$scratch/small" >"$scratch/identities"
    sed 's/^\\//' "$scratch/sums" | cut -c -64 >"$scratch/digests"
    source_column <"$scratch/small" |
        paste -d ' ' "$scratch/identities" "$scratch/digests" "$scratch/sizes" - >"$scratch/hashed"
    awk -v large="$large_bytes" '$2 >= large' "$scratch/sources" >"$scratch/large"
    if [ -s "$scratch/large" ]; then
        source_column <"$scratch/large" | awk '{ print NR, $0 }' | link_sources "$scratch/to-hash"
        ls "$scratch/to-hash" >"$scratch/names"
        gently hash_large_files "$scratch/to-hash" "$scratch/names" >"$scratch/sums"
        awk 'FILENAME == ARGV[1] { digest[$2] = $1; next }
            { source = substr($0, length($1 $2 $3) + 4) }
            FNR in digest { print $1, digest[FNR], $2, source }' "$scratch/sums" "$scratch/large" >>"$scratch/hashed"
    fi
    awk -v none="$no_sha256" 'FILENAME == ARGV[1] { digest[FNR] = $2 == "ok" ? $1 : none; next }
        FNR in digest { print $1, digest[FNR], $2, substr($0, length($1 $2 $3) + 4) }' \
        "$scratch/checked" "$scratch/sstables" >>"$scratch/hashed"
    cat "$work/digests" "$scratch/hashed" >"$work/digests.new"
    mv "$work/digests.new" "$work/digests"
}

# link_sources DIRECTORY: reads lines `NAME SOURCE`, and makes a symbolic link for each.
link_sources() {
    rm -rf "$1"
    mkdir "$1"
    sed 's/^/symlink /' | make_files "$1"
}

# Matches the snapshot's files with the store's objects. Writes the list's entries, the objects
# that are reused, those to upload, the files that must be hashed first, and the next cache. An old
# digest counts only if its object is reused, so that whatever is uploaded has just been read. A
# corrupt file gets the name of an object that never exists, and stays out of the cache.
match_objects() {
    for name in entries reused new unknown cache; do : >"$scratch/$name"; done
    OUT=$scratch/ SUFFIX=$suffix awk '
        FILENAME == ARGV[1] { retired[$1] = 1; next }
        FILENAME == ARGV[2] { own[$1] = 1; next }
        FILENAME == ARGV[3] || FILENAME == ARGV[4] { wanted[$2] = 1 }
        FILENAME == ARGV[3] { cached[$1] = $2 " " $3; next }
        FILENAME == ARGV[4] { hashed[$1] = $2 " " $3; source[$1] = substr($0, length($1 $2 $3) + 4); next }
        FILENAME == ARGV[5] {
            # The part may have a million objects of other backups.
            if (split($2, name, ".") != 2 || !(name[1] in wanted)) next
            if (!($2 in retired) && (!ENVIRON["FULL"] || name[2] in own)) stored[name[1] " " $1] = name[2]
            next
        }
        {
            content = $1 in hashed ? hashed[$1] : cached[$1]
            digest = substr(content, 1, 64)
            if (digest ~ /^0+$/) {
                print content, $3, substr(digest, 1, 16) >(ENVIRON["OUT"] "entries")
                next
            } else if (content in stored) {
                print content, $3, stored[content] >(ENVIRON["OUT"] "entries")
                print digest "." stored[content] >(ENVIRON["OUT"] "reused")
            } else if ($1 in hashed) {
                print content, $3, ENVIRON["SUFFIX"] >(ENVIRON["OUT"] "entries")
                if (!planned[content]++)
                    print substr(content, 66), digest "." ENVIRON["SUFFIX"], source[$1] >(ENVIRON["OUT"] "new")
            } else {
                print >(ENVIRON["OUT"] "unknown")
                next
            }
            print $1, content >(ENVIRON["OUT"] "cache")
        }' "$scratch/retired" "$work/suffixes" "$scratch/old-cache" "$work/digests" "$scratch/objects" "$scratch/files"
}

# An archived object cannot be read, so it counts as retired.
list_stored_objects() {
    list_objects >"$scratch/objects"
    cat "$scratch/archived" >>"$scratch/retired"
}

# Publishes the node's list, which keeps purges away from its objects. Then checks that no purge
# has chosen a reused object before that. The order of these three requests matters.
claim_objects() {
    match_objects
    if [ -s "$scratch/unknown" ]; then
        : >"$work/checked-bytes"
        progress_next=uploaded
        with_progress checked "$(sum_column 2 "$scratch/unknown")" checked_bytes hash_files "$scratch/unknown"
        # shellcheck disable=SC2034 # with_progress reads it.
        progress_next=
        match_objects
        [ ! -s "$scratch/unknown" ] || fail "cannot read $(sed 1q "$scratch/unknown" | source_column)"
    fi
    sort -u "$scratch/entries" | sort -k 3 >"$entries"
    check_object_list "$entries"
    put_records "$entries" "lists/$PART"
    : >"$scratch/lost"
    [ -s "$scratch/reused" ] || return 0
    get_directory "retired/$PART" "$scratch/notices"
    find "$scratch/notices" -type f -exec awk 1 {} + >>"$scratch/retired"
    list_stored_objects
    awk 'FILENAME == ARGV[1] { retired[$1] = 1; next }
        FILENAME == ARGV[2] { lost[$1] = 1; next }
        !($2 in retired) { delete lost[$2] }
        END { for (object in lost) print object }' \
        "$scratch/retired" "$scratch/reused" "$scratch/objects" >"$scratch/lost"
}

# Writes the files that were just uploaded over their damaged copies too, which earlier backups use.
mend_objects() (
    [ -d "$scratch/notices" ] || get_directory "retired/$PART" "$scratch/notices"
    find "$scratch/notices" -name 'damaged-*.txt' -exec awk 1 {} + |
        grep -xE '[0-9a-f]{64}\.[0-9a-f]{16}' | sort -u >"$scratch/damaged"
    awk 'FILENAME == ARGV[1] { source[substr($2, 1, 64)] = substr($0, length($1 $2) + 3); next }
        substr($0, 1, 64) in source { print $0, source[substr($0, 1, 64)] }' \
        "$scratch/new" "$scratch/damaged" >"$scratch/mendable"
    [ -s "$scratch/mendable" ] || exit 0
    # An object may be mended and verified already, and a kill must not leave half of it.
    export RCLONE_COPY_LINKS=true RCLONE_BWLIMIT="$BANDWIDTH"
    link_sources "$scratch/to-mend" <"$scratch/mendable" &&
        gently put_records "$scratch/to-mend" "data/$PART" &&
        echo mended
)

put_new_objects() {
    cut -d ' ' -f 2- "$scratch/new" | link_sources "$scratch/to-upload"
    # These halve rclone's processor time for S3. Each request still carries its own MD5.
    export RCLONE_S3_DISABLE_CHECKSUM=true
    is_in_rclone_conf '^upload_cutoff' || export RCLONE_S3_UPLOAD_CUTOFF="${RCLONE_S3_UPLOAD_CUTOFF:-1G}"
    set -- --copy-links --size-only --transfers 8 --bwlimit "$BANDWIDTH"
    # rclone either asks for each new name, or lists all objects, a thousand with each request.
    if [ $(($(wc -l <"$scratch/new") * 20)) -gt "$(wc -l <"$scratch/objects")" ]; then
        set -- "$@" --no-traverse=false
    fi
    rclone_with_progress uploaded "$(sum_column 1 "$scratch/new")" \
        gently put_directory "$scratch/to-upload" "data/$PART" "$@"
}

# Marks this backup as damaged, and the earlier ones that have stored the same corrupt bytes.
mark_corruption() {
    corrupt_objects >"$scratch/known"
    awk 'FILENAME == ARGV[1] || FILENAME == ARGV[2] { listed[$1] = 1; next }
        substr($2, 1, 64) in listed && !($2 in listed) { print $2 }' \
        "$work/corrupt-digests" "$scratch/known" "$scratch/objects" >"$scratch/copies"
    mark_damage "$scratch/copies" || fail "an SSTable is corrupt, and the backup cannot be marked as damaged"
    [ ! -s "$scratch/copies" ] || retire_objects "$PART" "$scratch/copies" corrupt-
}

# Writes the files that finish_node puts beside the node's record.
write_extras() {
    mkdir -p "$work/extras"
    awk '{ split($3, name, "[/-]"); bytes[name[1] "." name[2]] += $2 }
        END { for (table in bytes) printf "%s %.0f\n", table, bytes[table] }' "$entries" | sort >"$work/extras/tables"
    sed -n "s/^$no_sha256 [0-9]* \([^ ]*\) .*/\1/p" "$entries" >"$work/extras/corrupt"
}

upload_objects() {
    open_store
    check_snapshot "$@"
    guard_disks
    describe_snapshot >"$scratch/files"
    suffix=$(random_suffix)
    echo "$suffix" >>"$work/suffixes"
    : >>"$work/digests"
    : >"$scratch/retired"
    : >"$scratch/old-cache"
    [ ! -r "$cache" ] || cat "$cache" >"$scratch/old-cache"
    list_stored_objects
    for tries_left in 4 3 2 1 0; do
        claim_objects
        [ -s "$scratch/lost" ] || break
        [ $tries_left != 0 ] || fail "purges keep removing the files that this backup would reuse"
    done
    write_extras
    [ ! -s "$work/extras/corrupt" ] || mark_corruption
    if [ -s "$scratch/new" ]; then
        [ ! -s "$scratch/archived" ] || echo archived
        put_new_objects
        # The upload of a cancelled job may outlive its snapshot, and must not count then.
        check_snapshot "$@"
        mend_objects || echo "not mended"
    fi
    {
        print_corrupt "$entries"
        sum_up_list "$entries"
        sum_column 1 "$scratch/new"
    } >"$work/stored.new"
    mv "$work/stored.new" "$work/stored"
    # Without the cache, the next backup only has to read all files again.
    (umask 077 && mkdir -p "${cache%/*}" && cat "$scratch/cache" >"$cache.$suffix" &&
        mv "$cache.$suffix" "$cache") 2>/dev/null || echo "no cache"
}

# Prints the corrupt files, the summary of the list, and the bytes that were uploaded. The list is
# never changed afterwards, since the backup may already count as complete.
upload_once() {
    [ -f "$work/stored" ] || upload_objects "$@"
    cat "$work/stored"
}
