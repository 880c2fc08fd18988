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
        { printf "%s: %s: %s (%s)\n", ENVIRON["NODE"], $1, $2, $3 }'
}

# check_record FILE SHA256 DESCRIPTION
check_record() {
    if [ ! -f "$scratch/part/$1" ]; then
        echo "missing $3 lists/$PART/$1"
    elif [ "$(sha256_of "$scratch/part/$1")" != "$2" ]; then
        echo "damaged $3 lists/$PART/$1"
    fi
}

find_bad_objects() {
    list_files "data/$PART" >"$scratch/objects"
    awk 'FILENAME == ARGV[1] { size[$2] = $1; next }
        { object = $1 "." $4 }
        object in size && size[object] == $2 { print object }' "$scratch/objects" "$1" | sort -u >"$scratch/present"
    if [ -n "$QUICK" ] || [ ! -s "$scratch/present" ]; then
        sed -E 's/^([^.]*).*/\1 &/' "$scratch/present" >"$scratch/digests"
    else
        gently run_rclone hashsum sha256 --download --bwlimit "$BANDWIDTH" --checkers 4 \
            --files-from-raw "$scratch/present" "$root/data/$PART" >"$scratch/digests"
    fi
    awk 'FILENAME == ARGV[1] { size[$2] = $1; next }
        FILENAME == ARGV[2] { digest[$2] = $1; next }
        { object = $1 "." $4 }
        digest[object] != $1 {
            print (object in size ? "damaged" : "missing"), $3, "data/" ENVIRON["PART"] "/" object
        }' "$scratch/objects" "$scratch/digests" "$1"
}

verify_part() {
    open_store
    get_part "$PART" "$scratch/part"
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
    sed -n 's|^[^ ]* [^ ]* data/.*/||p' "$scratch/problems" >"$scratch/damaged"
    fail_damaged "$scratch/damaged" "bad files: $(wc -l <"$scratch/problems")"
}
