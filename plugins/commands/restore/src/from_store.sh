# Replaces the steps of restore.sh that download, for --store. Needs store.sh and download.sh.
# shellcheck disable=SC2154 # $work and $list are set by restore.sh, $scratch by open_store.

download_manifest() {
    open_store
    make_aside "$1" "$RESTORE"
    download_part "$work/manifest"
    without_table_ids <"$work/manifest/objects.txt" >"$work/manifest/entries.txt"
    cut -d ' ' -f 1-3 "$work/manifest/entries.txt" >"$list"
}

sum_up() {
    check_list "$list"
    sum_up_list "$work/manifest/objects.txt"
}

download_data() {
    open_store
    awk 'FILENAME == ARGV[1] { chosen[$3] = 1; next } $3 in chosen' \
        "$work/chosen" "$work/manifest/entries.txt" >"$scratch/chosen"
    download_files "$scratch/chosen" "$work/data"
}
