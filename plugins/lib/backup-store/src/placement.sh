# placement.txt: a line of JSON with the replication, and then `TOKEN ADDRESS` in the order of the
# ring. The tokens of a large ring are too many for a plugin, so they stay on the node.
# shellcheck disable=SC2154 # $scratch is set by open_store.

# write_placement FILE REPLICATION NODETOOL...: prints `no tokens` if it cannot record those.
write_placement() (
    file=$1
    printf '%s\n' "$2" >"$file"
    shift 2
    # A long name of a rack touches the status. Only tokens that are numbers can be ordered.
    if timeout --foreground 900 "$@" ring </dev/null >"$scratch/ring" &&
        awk '/(Up|Down|\?) +(Normal|Leaving|Moving) / { count++; odd += ($NF !~ /^-?[0-9]+$/); print $NF, $1 }
            END { exit (odd || !count) }' "$scratch/ring" >"$scratch/tokens" &&
        { cat "$file" && sort -n "$scratch/tokens"; } >"$scratch/placement"; then
        mv "$scratch/placement" "$file"
    else
        # The disk may be full, and the backup's other records need room.
        rm -f "$scratch/ring" "$scratch/tokens" "$scratch/placement"
        echo "no tokens"
    fi
)

# Sets $placement to the file, which is empty if the backup has none, or a damaged one.
get_placement() {
    open_store
    get_directory "backups/$TAG" "$scratch/backup" --include /placement.txt --include /SHA256SUMS
    add_pinned_document "$scratch/backup" placement.txt
    placement=$scratch/backup/placement.txt
    : >>"$placement"
    grep -qsF "$(sha256_of "$placement")" "$scratch/backup/SHA256SUMS" || : >"$placement"
}

# Hands over the keyspaces of which PART has files; none if its list is missing or damaged.
read_keyspaces() {
    open_store
    get_part "$PART" "$scratch/part"
    list=$scratch/part/$TAG.txt
    has_digest "$list" "$LIST_SHA256" || list=/dev/null
    awk '{ sub(/\/.*/, "", $3) } !seen[$3]++ { print $3 }' "$list" >"$scratch/answer"
    hand_over "$scratch/answer"
}

read_replication() {
    get_placement
    sed 1q "$placement" >"$scratch/answer"
    hand_over "$scratch/answer"
}

# Hands over three lines: the replication, the number of each token's owner, and those owners.
read_owners() {
    get_placement
    awk 'NR == 1 { print; next }
        !($2 in number) { number[$2] = count++; owners = owners " " $2 }
        { printf " %d", number[$2] }
        END { print "\n" owners }' "$placement" >"$scratch/answer"
    hand_over "$scratch/answer"
}

# read_tokens ADDRESS...: the spellings of one node's address.
read_tokens() {
    get_placement
    OWNER=" $* " awk 'NR > 1 && index(ENVIRON["OWNER"], " " $2 " ") { print $1 }' "$placement" >"$scratch/answer"
    hand_over "$scratch/answer"
}

# read_ranges POSITION...: hands over `POSITION (START, END]` for the ranges that end there.
read_ranges() {
    get_placement
    WANTED=" $* " awk -v start="$(tail -n 1 "$placement" | cut -d ' ' -f 1)" 'NR == 1 { next }
        index(ENVIRON["WANTED"], " " (NR - 2) " ") { print NR - 2, "(" start ", " $1 "]" }
        { start = $1 }' "$placement" >"$scratch/answer"
    hand_over "$scratch/answer"
}
