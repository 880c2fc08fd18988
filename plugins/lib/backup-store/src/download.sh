# Downloads of a node's files. Needs store.sh, and TAG and PART in the environment.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# download_part DIRECTORY: makes manifest.json and objects.txt there. If MANIFEST_SHA256 and
# LIST_SHA256 are set, the files must have these digests.
download_part() {
    get_part "$PART" "$1"
    if [ ! -f "$1/$TAG.json" ] || [ ! -f "$1/$TAG.txt" ]; then
        [ -z "${LIST_SHA256-}" ] || fail_damaged /dev/null "the store has lost the part $PART of the backup $TAG"
        fail "the store has no finished part $PART of the backup $TAG"
    fi
    mv "$1/$TAG.json" "$1/manifest.json"
    mv "$1/$TAG.txt" "$1/objects.txt"
    [ -z "${MANIFEST_SHA256-}" ] || [ "$(sha256_of "$1/manifest.json")" = "$MANIFEST_SHA256" ] ||
        fail_damaged /dev/null "the manifest of $PART is damaged"
    [ -z "${LIST_SHA256-}" ] || [ "$(sha256_of "$1/objects.txt")" = "$LIST_SHA256" ] ||
        fail_damaged /dev/null "the file list of $PART is damaged"
    grep -qF "$(sha256_of "$1/objects.txt")" "$1/manifest.json" ||
        fail_damaged /dev/null "the file list or the manifest of $PART is damaged"
    check_object_list "$1/objects.txt"
}

# Reads a list, and prints it with KEYSPACE/TABLE in place of KEYSPACE/TABLE-ID.
without_table_ids() { sed -E 's|^([^/]*/[^/-]*)-[0-9a-f]+/|\1/|'; }

# find_bad_files LIST OBJECTS_DIRECTORY: prints `OBJECT missing|damaged PATH` for each bad entry.
find_bad_files() {
    run_rclone hashsum sha256 --checkers 2 "$2" >"$scratch/digests"
    awk 'FILENAME == ARGV[1] { digest[$2] = $1; next }
        { object = $1 "." $4 }
        !(object in digest) { print object, "missing", $3; next }
        digest[object] != $1 { print object, "damaged", $3 }' "$scratch/digests" "$1"
}

# download_files LIST DIRECTORY: downloads and verifies the entries of a list, and puts each at its
# path. Objects that an earlier attempt has left in DIRECTORY.objects are not downloaded again.
download_files() {
    objects=$2.objects
    mkdir -p "$objects"
    awk '{ print $1 "." $4 }' "$1" | sort -u >"$scratch/wanted"
    present=$(du -sk "$objects" | cut -f 1)
    need_room "$objects" "$(awk -v present="$present" \
        '{ bytes += $2 } END { left = bytes / 1024 - present; printf "%.0f", (left > 0 ? left : 0) }' "$1")"
    # A download that was killed can leave a damaged file of the right size, so there are two tries.
    for try in first last; do
        [ ! -s "$scratch/wanted" ] ||
            run_rclone_if_found copy --bwlimit "$BANDWIDTH" --transfers 8 --size-only --ignore-checksum \
                --files-from-raw "$scratch/wanted" "$root/data/$PART" "$objects"
        find_bad_files "$1" "$objects" >"$scratch/bad"
        [ -s "$scratch/bad" ] || break
        cut -d ' ' -f 1 "$scratch/bad" | sort -u >"$scratch/wanted"
        (cd "$objects" && xargs rm -f) <"$scratch/wanted"
        [ $try = first ] ||
            fail_damaged "$scratch/wanted" "$(awk 'NR == 1 { printf "%s is %s in the store", $3, $2 }
                END { if (NR > 1) printf ", and %d more files are missing or damaged", NR - 1 }' "$scratch/bad")"
    done
    rm -rf "$2"
    mkdir "$2"
    cut -d ' ' -f 3 "$1" | sed 's|/[^/]*$||' | sort -u | (cd "$2" && xargs -r mkdir -p)
    # Cassandra changes some files in place, so files of equal content must not share a link.
    awk '{ object = $1 "." $4; print (used[object]++ ? "cp" : "ln"), object, $3 }' "$1" >"$scratch/links"
    while read -r how object path; do
        "$how" "$objects/$object" "$2/$path"
    done <"$scratch/links"
}

hand_over_manifest() {
    open_store
    download_part "$scratch/part"
    hand_over "$scratch/part/manifest.json"
}
