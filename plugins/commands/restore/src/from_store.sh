# Replaces the steps of restore.sh that download, for --store. Needs store.sh and download.sh.
# shellcheck disable=SC2154 # $work and $list are set by restore.sh, $scratch by open_store.

download_manifest() {
    open_store
    make_aside "$1" "$RESTORE"
    rm -f "$work/lender"
    download_part "$work/manifest"
    without_table_ids <"$work/manifest/objects.txt" | rename_table >"$work/manifest/entries.txt"
    cut -d ' ' -f 1-3 "$work/manifest/entries.txt" >"$list"
}

# For a node that the backup lacks: lists only the definitions of the tables in another PART.
borrow_schemas() {
    download_manifest "$@"
    echo "$PART" >"$work/lender"
    sed -ni '\|/schema\.cql |p' "$work/manifest/entries.txt"
    # Each table stays in the list, even if it has no such file.
    sed -E 's|^[^ ]* [0-9]* ([^/]*/[^/]*)/.*|\1/schema.cql|' "$list" | sort -u |
        sed "s/^/$(printf %064d 0) 0 /" >"$list.new"
    mv "$list.new" "$list"
}

sum_up() {
    check_list "$list"
    sum_up_list "$work/manifest/objects.txt"
}

chosen_entries() {
    awk 'FILENAME == ARGV[1] { chosen[$3] = 1; next } $3 in chosen' "$work/chosen" "$work/manifest/entries.txt"
}

# Prints `BYTES OBJECT PATH` for each chosen Data.db that an unfinished restore has downloaded.
find_earlier_objects() {
    chosen_entries >"$work/chosen-entries"
    for earlier in "$1"/.quorate-restore-*/backups/data.objects; do
        [ ! -d "$earlier" ] || find "$earlier" -type f -printf '%s %f %p\n'
    done | awk 'FILENAME == ARGV[1] { if ($3 ~ /-Data\.db$/) bytes[$1 "." $4] = $2; next }
        ($2 in bytes) && bytes[$2] == $1 && !seen[$2]++' "$work/chosen-entries" -
}

need_download_room() {
    present=$(find_earlier_objects "$1" | awk '{ bytes += $1 } END { printf "%.0f", bytes / 1024 }')
    need_room "$1" $(($(kibibytes <"$work/chosen") - present))
}

download_data() {
    [ ! -f "$work/lender" ] || read -r PART <"$work/lender"
    open_store
    mkdir -p "$work/data.objects"
    # They are verified like those of an earlier attempt. One that has just vanished is downloaded.
    find_earlier_objects "$1" | while read -r _ object path; do
        [ -f "$work/data.objects/$object" ] || ln "$path" "$work/data.objects/$object" || :
    done
    download_remains "$work/chosen-entries" "$work/data"
    cp "$scratch/kept" "$work/kept"
    [ ! -f "$work/lender" ] || echo all >>"$scratch/left-out"
    hand_over_damage
}
