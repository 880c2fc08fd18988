# Downloads that go on without bad files. Needs download.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.

# sort_out LIST FILE_OF_BAD_OBJECTS: writes the usable entries to $scratch/kept. For each bad one,
# it adds `KIND KEYSPACE.TABLE FILE` to $scratch/left-out:
#   lost    The SSTable is left out with all its components.
#   index   The same, for an SSTable of a secondary index.
#   spared  No row is lost. Cassandra rebuilds the summary, the filter, and the files of SAI and
#           SASI. It reads an SSTable without its TOC, its digest or its CRC file.
# Most SSTables of the format bti share one object for an empty Rows.db, which is never bad.
sort_out() {
    : >>"$scratch/left-out"
    REPORT=$scratch/left-out awk '
        FILENAME == ARGV[1] { bad[$1] = 1; next }
        FNR == 1 { pass++ }
        {
            table = sstable = $3
            is_component = sub(/-[^-\/]*$/, "", sstable)
            # The files of SAI are valid only together.
            group = $3 ~ /-SAI\+/ ? sstable "-SAI" : $3
        }
        pass == 1 && ($1 "." $4) in bad && !($2 == 0 && $3 ~ /-Rows\.db$/) {
            kind = $3 ~ /\/\./ ? "index" : "lost"
            if (!is_component || $3 ~ /-((Summary|Filter|CRC)\.db|TOC\.txt|(Digest\.|SAI\+|SI_)[^\/]*)$/)
                kind = "spared"
            dropped[kind == "spared" ? group : sstable] = 1
            sub(/\//, ".", table)
            sub(/[-\/].*/, "", table)
            print kind, table, $3 >>ENVIRON["REPORT"]
        }
        pass == 2 && !(sstable in dropped) && !(group in dropped)' "$2" "$1" "$1" >"$scratch/kept"
}

# download_remains LIST DIRECTORY: like download_files, but leaves out what sort_out does. With
# WAS_DAMAGED, that includes the true copies of files that were corrupt on their node.
download_remains() {
    download_objects "$@"
    if [ -s "$scratch/wanted" ] && [ -z "${NO_DAMAGE_MARKS-}" ]; then
        mark_damage "$scratch/wanted" || echo unmarked >>"$scratch/left-out"
    fi
    [ -z "${WAS_DAMAGED-}" ] || corrupt_objects >>"$scratch/wanted"
    sort_out "$1" "$scratch/wanted"
    awk '$2 == 0 { print $1 "." $4 }' "$scratch/kept" | (cd "$2.objects" && xargs -r touch)
    link_objects "$scratch/kept" "$2"
}

# Hands over the first line of each kind and table.
hand_over_damage() {
    : >>"$scratch/left-out"
    awk '!seen[$1, $2]++' "$scratch/left-out" >"$scratch/damage"
    hand_over "$scratch/damage"
}

# Sorts out the objects that are absent, or that an earlier check has found bad. A notice outlives
# the repair of its objects, so it counts only while the part has a mark.
sort_out_known() {
    get_directory index "$scratch/mark" --include "/$TAG.damaged.$PART.json"
    [ -f "$scratch/mark/$TAG.damaged.$PART.json" ] || return 0
    check_object_list "$1"
    list_files "data/$PART" >"$scratch/objects"
    awk 'FILENAME == ARGV[1] { present[$2] = 1; next }
        !(($1 "." $4) in present) { print $1 "." $4 }' "$scratch/objects" "$1" >"$scratch/known"
    confirm_absent "data/$PART" "$scratch/known"
    get_directory "retired/$PART" "$scratch/notices" --include '/{damaged,corrupt}-*.txt'
    find "$scratch/notices" -type f -exec awk 1 {} + >>"$scratch/known"
    sort_out "$1" "$scratch/known"
}

# Hands over the damage that shows without a download: `all` if the part's records are bad.
inspect_part() {
    open_store
    get_part "$PART" "$scratch/part"
    if is_good_part "$scratch/part/$TAG.json" "$scratch/part/$TAG.txt"; then
        sort_out_known "$scratch/part/$TAG.txt"
    else
        confirm_records_absent "$scratch/part"
        echo all >"$scratch/left-out"
    fi
    hand_over_damage
}
