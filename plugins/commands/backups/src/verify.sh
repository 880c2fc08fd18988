# Verifies one part of a backup. Needs store.sh. Prints a line for each bad file, and fails if
# there is one. NODE names the part's node in that output.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# Reads lines `PROBLEM FILE OBJECT`. All words have only characters that JSON takes as they are.
print_problems() {
    awk '
        ENVIRON["JSON"] {
            printf "{\"tag\":\"%s\",\"node\":\"%s\",\"result\":\"%s\",\"file\":\"%s\",\"object\":\"%s\"}\n",
                ENVIRON["TAG"], ENVIRON["NODE"], $1, $2, $3
            next
        }
        NR <= 20 { printf "%s: %s: %s (%s)\n", ENVIRON["NODE"], $1, $2, $3; next }
        { more++ }
        END { if (more) printf "%s: and %d more; --output json lists all\n", ENVIRON["NODE"], more }'
}

# check_record FILE SHA256 DESCRIPTION
check_record() {
    if [ ! -f "$scratch/part/$1" ]; then
        echo "missing $3 lists/$PART/$1"
    elif [ "$(sha256_of "$scratch/part/$1")" != "$2" ]; then
        echo "damaged $3 lists/$PART/$1"
    fi
}

# mend_copies ENDING SHA256: a pinned backup has each record more than once. A good copy replaces
# the bad ones in the store, and is the one that is verified.
mend_copies() (
    cd "$scratch/part" || exit
    good=$(find . -name "*.$1" -exec sha256sum {} + | awk -v digest="$2" '$1 == digest "" { print $2 }' | sed -n 1p)
    [ -n "$good" ] || exit 0
    while read -r name; do
        if [ -f "$name.$1" ] && [ "$(sha256_of "$name.$1")" = "$2" ]; then continue; fi
        cp "$good" "$name.$1"
        (put_records "$PWD/$name.$1" "lists/$PART") ||
            fail "lists/$PART/$name.$1 is missing or damaged, and cannot be replaced with its good copy"
        echo "replaced lists/$PART/$name.$1 with its good copy" >&2
    done <"$scratch/copies"
    [ -f "$TAG.$1" ] || cp "$good" "$TAG.$1"
)

get_mended_part() {
    get_directory "lists/$PART" "$scratch/part" --include "/$TAG.{json,txt}" --include "/$TAG@*.{json,txt}"
    find "$scratch/part" -type f -printf '%f\n' | sed 's/\.[a-z]*$//' | sort -u >"$scratch/copies"
    mend_copies txt "$LIST_SHA256"
    mend_copies json "$MANIFEST_SHA256"
}

# Sets $lookup. A large part may have a million objects of other backups, so rclone asks for each
# name instead of listing them. Older releases can hang if those requests fail.
choose_lookup() {
    lookup=--no-traverse=false
    if [ "$(wc -l <"$scratch/wanted")" -gt 1000 ] &&
        rclone version | awk -F '[v.]' 'NR == 1 { is_new = $2 * 1000 + $3 >= 1064 } END { exit !is_new }'; then
        lookup=--no-traverse
    fi
}

# hash_objects FILE: reads the objects of its lines `BYTES NAME`, and prints `SHA256 NAME`.
hash_objects() {
    [ -s "$1" ] || return 0
    cut -d ' ' -f 2 "$1" >"$scratch/to-hash"
    rclone_with_progress verified "$(awk '{ bytes += $1 } END { printf "%.0f", bytes }' "$1")" \
        gently read_digests --files-from-raw "$scratch/to-hash" "$root/data/$PART"
}

read_digests() {
    try_rclone hashsum sha256 --download --bwlimit "$BANDWIDTH" --checkers 4 "$lookup" "$@" ||
        only_undecryptable || [ -n "$may_fail" ] || fail_rclone hashsum
}

find_bad_objects() {
    awk '!seen[$1 "." $4]++ { print $1 "." $4 }' "$1" >"$scratch/wanted"
    choose_lookup
    list_objects "$lookup" --checkers 32 --files-from-raw "$scratch/wanted" >"$scratch/objects"
    awk 'FILENAME == ARGV[1] { size[$2] = $1; next }
        FILENAME == ARGV[2] { delete size[$1]; next }
        { object = $1 "." $4 }
        object in size && size[object] == $2 { print $2, object; delete size[object] }' \
        "$scratch/objects" "$scratch/archived" "$1" >"$scratch/present"
    if [ -n "$QUICK" ]; then
        awk '{ print substr($2, 1, 64), $2 }' "$scratch/present" >"$scratch/digests"
    else
        # rclone does not repeat a read that broke off, and one such read must not cost hours.
        may_fail=yes
        hash_objects "$scratch/present" >"$scratch/digests"
        awk 'FILENAME == ARGV[1] { if (length($1) == 64) hashed[$2] = 1; next } !($2 in hashed)' \
            "$scratch/digests" "$scratch/present" >"$scratch/unread"
        may_fail=
        hash_objects "$scratch/unread" >>"$scratch/digests"
    fi
    if [ -n "$WAS_DAMAGED" ]; then corrupt_objects; fi >"$scratch/corrupt"
    awk 'FILENAME == ARGV[1] { problem[$2] = "damaged"; next }
        FILENAME == ARGV[2] { problem[$1] = "archived"; next }
        FILENAME == ARGV[3] { digest[$2] = $1; next }
        FILENAME == ARGV[4] { delete digest[$1]; next }
        { object = $1 "." $4 }
        digest[object] != $1 "" {
            print (object in problem ? problem[object] : "missing"), $3, "data/" ENVIRON["PART"] "/" object
        }' "$scratch/objects" "$scratch/archived" "$scratch/digests" "$scratch/corrupt" "$1"
}

verify_part() {
    open_store
    get_mended_part
    check_record "$TAG.txt" "$LIST_SHA256" file-list >"$scratch/problems"
    if [ ! -s "$scratch/problems" ]; then
        check_object_list "$scratch/part/$TAG.txt"
        find_bad_objects "$scratch/part/$TAG.txt" >"$scratch/problems"
    fi
    check_record "$TAG.json" "$MANIFEST_SHA256" manifest >>"$scratch/problems"
    if [ ! -s "$scratch/problems" ]; then
        [ -z "$WAS_DAMAGED" ] || [ -n "$QUICK" ] || remove_mark "$PART"
        return
    fi
    print_problems <"$scratch/problems"
    # An archived file is not lost, so it gets no mark.
    grep -v '^archived ' "$scratch/problems" >"$scratch/lost" ||
        fail "archived files: $(wc -l <"$scratch/problems"); move them back to a storage class that can be read"
    sed -n 's|^[^ ]* [^ ]* data/.*/||p' "$scratch/lost" >"$scratch/damaged"
    fail_damaged "$scratch/damaged" "bad files: $(wc -l <"$scratch/lost")"
}

# find_bad_document DIRECTORY NODES_SHA256 NAME...: prints the first bad one of nodes.json, these
# files, and placement.txt, which older backups lack.
find_bad_document() (
    cd "$1" || exit
    : >>SHA256SUMS
    echo "$2  nodes.json" | cat - SHA256SUMS >"$scratch/sums"
    shift 2
    if [ -f placement.txt ] || grep -q ' placement\.txt$' SHA256SUMS; then set -- "$@" placement.txt; fi
    for name in nodes.json "$@"; do
        if [ -f "$name" ] && grep -qxF "$(sha256sum "$name")" "$scratch/sums"; then continue; fi
        echo "$name"
        break
    done
)

# verify_documents NODES_SHA256 NAME...: checks the files that describe the whole backup, also in
# each finished pin. A good set replaces the bad ones.
verify_documents() {
    open_store
    run_rclone lsf --files-only --include "/$TAG.*" --include "/$TAG@*" "$root/index" >"$scratch/index"
    awk 'sub(/\.(started|finished)\.json$/, "") && ++records[$0] == 2 {
        tag = $0
        sub(/@[0-9a-f]+$/, "", tag)
        if (tag == ENVIRON["TAG"] "") print
    }' "$scratch/index" >"$scratch/copies"
    [ -s "$scratch/copies" ] || fail "a purge has removed $TAG"
    good=
    : >"$scratch/bad"
    while read -r copy; do
        get_directory "backups/$copy" "$scratch/sets/$copy" --max-depth 1
        bad=$(find_bad_document "$scratch/sets/$copy" "$@")
        if [ -z "$bad" ]; then good=$scratch/sets/$copy; else echo "$copy $bad" >>"$scratch/bad"; fi
    done <"$scratch/copies"
    while read -r copy bad; do
        if [ -f "$scratch/sets/$copy/$bad" ]; then state=damaged; else state=missing; fi
        [ -n "$good" ] || fail_document "$bad of the backup $TAG is $state"
        (put_records "$good" "backups/$copy") ||
            fail "backups/$copy/$bad is $state, and cannot be replaced with its good copy"
        echo "replaced backups/$copy/$bad with its good copy" >&2
    done <"$scratch/bad"
}
