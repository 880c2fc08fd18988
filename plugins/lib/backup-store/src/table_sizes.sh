# Hands over lines `KEYSPACE.TABLE BYTES` for a backup. Needs store.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.

hand_over_sums() {
    awk '{ bytes[$1] += $2 } END { for (table in bytes) printf "%s %.0f\n", table, bytes[table] }' \
        "$scratch/sizes" >"$scratch/sums"
    hand_over "$scratch/sums"
}

# sum_recorded_tables NAME PARTS: hands over nothing unless all parts have recorded their tables.
sum_recorded_tables() {
    open_store
    get_directory "backups/$1/nodes" "$scratch/nodes" --include '/*.tables'
    : >"$scratch/sizes"
    if [ "$(find "$scratch/nodes" -type f -size +0 | wc -l)" = "$2" ]; then
        find "$scratch/nodes" -type f -exec awk 1 {} + >"$scratch/sizes"
    fi
    hand_over_sums
}

sum_listed_tables() {
    open_store
    export RCLONE_BWLIMIT="$BANDWIDTH"
    get_part "$PART" "$scratch/part"
    list=$scratch/part/$TAG.txt
    has_digest "$list" "$LIST_SHA256" || fail "the file list of $PART is missing or damaged"
    awk '{ split($3, name, "[/-]"); print name[1] "." name[2], $2 }' "$list" >"$scratch/sizes"
    hand_over_sums
}
