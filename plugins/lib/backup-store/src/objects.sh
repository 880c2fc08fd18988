# The objects of the part PART: which of them can be used, and the progress of their transfer.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# Prints `BYTES NAME` for each object. Writes the names of the archived ones to $scratch/archived.
# Takes filters of rclone, which reads a bucket page by page only in a recursive listing.
list_objects() {
    TZ=UTC run_rclone_if_found lsf --recursive --files-only --format sptT --separator ';' \
        "$@" "$root/data/$PART" >"$scratch/tiers"
    : >"$scratch/archived"
    : >"$scratch/maybe-archived"
    # A listing does not show what Intelligent-Tiering has archived. It takes only objects of about
    # 128 KB or more, after 90 days or more.
    OUT=$scratch/ awk -F ';' -v old="$(date -u -d '89 days ago' +%F)" '
        { print $1, $2; tier = toupper($4) }
        tier ~ /^(GLACIER|(DEEP_?)?(COLD)?ARCHIVE)$/ { print $2 >(ENVIRON["OUT"] "archived") }
        tier == "INTELLIGENT_TIERING" && $1 >= 127000 && $3 < old { print $2 >(ENVIRON["OUT"] "maybe-archived") }' \
        "$scratch/tiers"
    [ -s "$scratch/maybe-archived" ] || return 0
    if [ ! -f "$scratch/sample-log" ]; then
        # A read keeps an object out of the archive, so the sample must change.
        shuf -n 16 "$scratch/maybe-archived" >"$scratch/sample"
        # Another error says nothing of the tier, and a purge may just have removed the object.
        try_rclone cat --head 1 --no-traverse --files-from-raw "$scratch/sample" "$root/data/$PART" >/dev/null || :
        cp "$scratch/log" "$scratch/sample-log"
    fi
    if grep -qE 'InvalidObjectState|restore first' "$scratch/sample-log"; then
        cat "$scratch/maybe-archived" >>"$scratch/archived"
    fi
}

# Prints the objects that are true copies of corrupt SSTables.
corrupt_objects() {
    get_directory "retired/$PART" "$scratch/corrupt-notices" --include '/corrupt-*.txt'
    find "$scratch/corrupt-notices" -type f -exec awk '$0 != "end"' {} +
}

# rclone_with_progress VERB TOTAL_BYTES COMMAND...: the command must pass its last words to rclone.
rclone_with_progress() {
    progress_verb=$1 progress_total=$2
    shift 2
    : >"$scratch/log"
    with_progress "$progress_verb" "$progress_total" bytes_in_rclone_log \
        "$@" --stats 4s --stats-one-line --stats-log-level NOTICE
}

bytes_in_rclone_log() {
    tail -n 20 "$scratch/log" | awk '
        match($0, /[0-9.]+ ([KMGTP]i)?B \/ /) {
            split(substr($0, RSTART), word, " ")
            bytes = word[1] * 1024 ^ index("KMGTP", substr(word[2], 1, 1))
        }
        END { printf "%.0f\n", bytes }'
}
