# Downloads of a node's files. Needs store.sh, and TAG and PART in the environment.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store, the rest by its scripts.

# From this size on, an object is worth a start of rclone.
lane_bytes=33554432

# download_part DIRECTORY: makes manifest.json and objects.txt there. If MANIFEST_SHA256 and
# LIST_SHA256 are set, the files must have these digests.
download_part() {
    get_part "$PART" "$1"
    if [ ! -f "$1/$TAG.json" ] || [ ! -f "$1/$TAG.txt" ]; then
        confirm_records_absent "$1"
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

# plan_lanes: reads `BYTES OBJECT`, largest first. Shares those of at least $lane_bytes
# among eight lists, and prints the number of each with its part of the bandwidth. An object that
# would keep one lane busy long after the others is left to `rclone copy`, which splits it.
plan_lanes() {
    LANES=$scratch/lane. awk -v least="$lane_bytes" '
        $1 >= least { line[++count] = $0; size[count] = $1; total += $1 }
        END {
            for (at = 1; at <= count; at++) {
                if (size[at] > 2 ^ 32 && size[at] > total / 4) continue
                best = 1
                for (lane = 2; lane <= 8; lane++) if (bytes[lane] + 0 < bytes[best] + 0) best = lane
                bytes[best] += size[at]
                planned += size[at]
                print line[at] >(ENVIRON["LANES"] best)
            }
            limit = ENVIRON["BANDWIDTH"]
            kibibytes = limit * (limit ~ /G/ ? 2 ^ 20 : limit ~ /M/ ? 2 ^ 10 : 1)
            for (lane = 1; bytes[lane] > 0; lane++)
                print lane, (kibibytes ? sprintf("%.3fK", kibibytes * bytes[lane] / planned + 0.001) : "off")
        }'
}

# run_lane NUMBER BANDWIDTH: downloads the lane's objects, and hashes each on its way to the disk.
# Prints `SHA256 OBJECT` for the good ones. It ends at the first fault of any kind: `rclone copy`
# then gets the rest, with its retries and its messages.
run_lane() {
    while read -r bytes object; do
        # A failed write spoils the digest. Without --no-traverse, rclone lists all objects.
        digest=$(try_rclone cat --no-traverse --bwlimit "$2" "$root/data/$PART/$object" |
            { tee "$objects/$object" || echo failed; } | $sha256) || digest=
        if [ "${digest%% *} $(stat -c %s "$objects/$object")" != "${object%.*} $bytes" ]; then
            rm -f "$objects/$object"
            return
        fi
        echo "${object%.*} $object"
    done <"$scratch/lane.$1"
}

# unhashed_objects LIST: prints `here|absent BYTES OBJECT` for each one without a good digest.
unhashed_objects() {
    ls "$objects" >"$scratch/present"
    awk 'FILENAME == ARGV[1] { present[$1] = 1; next }
        FILENAME == ARGV[2] { digest[$2] = $1; next }
        { object = $1 "." $4 }
        digest[object] != $1 && !seen[object]++ { print (object in present ? "here" : "absent"), $2, object }' \
        "$scratch/present" "$scratch/digests" "$1"
}

# download_large_objects LIST: adds those that it has verified to $scratch/digests.
download_large_objects() {
    unhashed_objects "$1" | sed -n 's/^absent //p' | sort -rn | plan_lanes >"$scratch/lanes"
    lane_pids=
    while read -r lane limit; do
        choose_sha256
        run_lane "$lane" "$limit" >>"$scratch/digests" &
        lane_pids="$lane_pids $!"
    done <"$scratch/lanes"
    for lane_pid in $lane_pids; do wait "$lane_pid" || :; done
}

# find_bad_files LIST: hashes the remaining objects. Prints `OBJECT missing|damaged PATH` for each
# bad entry.
find_bad_files() {
    unhashed_objects "$1" >"$scratch/unhashed"
    awk -v large="$large_bytes" '$1 == "here" && $2 < large { print $3 }' "$scratch/unhashed" >"$scratch/small"
    awk -v large="$large_bytes" '$1 == "here" && $2 >= large { print $3 }' "$scratch/unhashed" >"$scratch/large"
    (cd "$objects" && xargs -r sha256sum) <"$scratch/small" >>"$scratch/digests" ||
        fail "cannot read the downloaded files in $objects"
    hash_large_files "$objects" "$scratch/large" >>"$scratch/digests"
    awk 'FILENAME == ARGV[1] { digest[$2] = $1; next }
        FILENAME == ARGV[2] { digest[$1] = "undecryptable"; next }
        { object = $1 "." $4 }
        !(object in digest) { print object, "missing", $3; next }
        digest[object] != $1 { print object, "damaged", $3 }' \
        "$scratch/digests" "$scratch/undecryptable" "$1"
}

# remove_unfinished LIST: removes what a killed download has left half written. It would count as
# downloaded, and keep its room while rclone writes the object again under another name.
remove_unfinished() {
    find "$objects" -type f -printf '%f %s\n' >"$scratch/present"
    awk 'FILENAME == ARGV[1] { bytes[$1 "." $4] = $2; next }
        $1 ~ /\.partial$/ || ($1 in bytes) && bytes[$1] != $2 { print $1 }' "$1" "$scratch/present" |
        (cd "$objects" && xargs -r rm -f)
}

# confirm_absent DIRECTORY FILE_OF_NAMES: fails unless a listing shows that the store lacks these
# files. rclone also calls a file absent if its disk is not mounted, or its directory is unreadable.
confirm_absent() (
    [ -s "$2" ] || exit 0
    directory=/$1
    cp "$2" "$scratch/sought"
    until try_rclone lsf --dir-slash=false "$root$directory" >"$scratch/listed"; do
        [ -n "$directory" ] || fail_rclone lsf
        echo "${directory##*/}" >"$scratch/sought"
        directory=${directory%/*}
    done
    found=$(grep -xF -m 1 -f "$scratch/sought" "$scratch/listed") || exit 0
    fail "the store has ${directory#/}/$found, but this node cannot read it"
)

# confirm_records_absent DIRECTORY: for the files that get_part has not put there.
confirm_records_absent() {
    for record in "$TAG.json" "$TAG.txt"; do [ -f "$1/$record" ] || echo "$record"; done >"$scratch/missing"
    confirm_absent "lists/$PART" "$scratch/missing"
}

# rclone reserves a file's space before it writes, so the count can be ahead by a few files.
downloaded_bytes() { du -sb "$objects" | cut -f 1; }

copy_objects() {
    : >"$scratch/digests"
    : >"$scratch/undecryptable"
    download_large_objects "$1"
    unhashed_objects "$1" >"$scratch/unhashed"
    cut -d ' ' -f 3 "$scratch/unhashed" >"$scratch/wanted"
    # A download that was killed can leave a damaged file of the right size, so there are two tries.
    for _ in first last; do
        [ ! -s "$scratch/wanted" ] ||
            run_rclone_if_found copy --bwlimit "$BANDWIDTH" --transfers 8 --size-only --ignore-checksum \
                --no-traverse --files-from-raw "$scratch/wanted" "$root/data/$PART" "$objects"
        find_bad_files "$1" >"$scratch/bad"
        cut -d ' ' -f 1 "$scratch/bad" | sort -u >"$scratch/wanted"
        [ -s "$scratch/bad" ] || return 0
        (cd "$objects" && xargs rm -f) <"$scratch/wanted"
    done
    awk '$2 == "missing" { print $1 }' "$scratch/bad" >"$scratch/missing"
    confirm_absent "data/$PART" "$scratch/missing"
}

# download_objects LIST DIRECTORY: downloads and verifies the objects of a list. Those that an
# earlier attempt has left in DIRECTORY.objects are only hashed again. Writes the bad entries to
# $scratch/bad, and their objects to $scratch/wanted.
download_objects() {
    objects=$2.objects
    mkdir -p "$objects"
    remove_unfinished "$1"
    list_bytes=$(awk '{ bytes += $2 } END { printf "%.0f", bytes }' "$1")
    lacking=$((list_bytes / 1024 - $(du -sk "$objects" | cut -f 1)))
    need_room "$objects" $((lacking > 0 ? lacking : 0))
    with_progress downloaded "$list_bytes" downloaded_bytes copy_objects "$1"
}

# link_objects LIST DIRECTORY: puts each entry at its path.
link_objects() {
    rm -rf "$2"
    mkdir "$2"
    cut -d ' ' -f 3 "$1" | sed 's|/[^/]*$||' | sort -u | (cd "$2" && xargs -r mkdir -p)
    # Cassandra changes some files in place, so files of equal content must not share a link.
    FROM=../${objects##*/}/ awk '{ object = $1 "." $4 }
        { print (used[object]++ ? "copy" : "link"), $3, ENVIRON["FROM"] object }' "$1" >"$scratch/links"
    make_files "$2" <"$scratch/links"
}

# download_files LIST DIRECTORY: downloads all entries of a list, and fails if one is bad.
download_files() {
    download_objects "$@"
    [ ! -s "$scratch/bad" ] ||
        fail_damaged "$scratch/wanted" "$(awk 'NR == 1 { printf "%s is %s in the store", $3, $2 }
            END { if (NR > 1) printf ", and %d more files are missing or damaged", NR - 1 }' "$scratch/bad")"
    link_objects "$@"
}

hand_over_manifest() {
    open_store
    download_part "$scratch/part"
    hand_over "$scratch/part/manifest.json"
}
