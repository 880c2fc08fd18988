# Reads the lists of PART as one stream, since those of a year take gigabytes, and finds the copies
# that pins have made. Needs store.sh.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# Prints `BYTES OBJECT` for each object of the part. rclone holds a whole directory in memory,
# except in the recursive listing of a bucket.
stream_objects() {
    case $root in
    /*)
        [ ! -e "$root/data/$PART" ] ||
            find -H "$root/data/$PART" -ignore_readdir_race -maxdepth 1 -type f -printf '%s %f\n'
        ;;
    *) run_rclone_if_found lsf --recursive --files-only --format sp --separator ' ' "$root/data/$PART" ;;
    esac
}

# describe_lists RUN_RCLONE: prints `BYTES DATE TIME NAME` for each list, in the order of a stream.
describe_lists() {
    "$1" lsf --files-only --fast-list=false --include '/*.txt' --format stp --separator ' ' "$root/lists/$PART"
}

# stream_lists DESCRIPTION: prints the lists that the file describes, and a last line on success.
stream_lists() {
    cut -d ' ' -f 4- "$1" >"$scratch/list-names" || return
    [ ! -s "$1" ] || run_rclone cat --bwlimit "$BANDWIDTH" --max-depth 1 --fast-list=false --no-traverse=false \
        --files-from-raw "$scratch/list-names" "$root/lists/$PART"
    printf '\n@lists\n'
}

# parse_lists DESCRIPTION PROGRAM: runs awk on such a stream, and fails unless it has every byte.
# The program defines entry(digest, suffix, list), and gets the lines after the stream. `is_cut`
# has each list that is empty or ends within a line. The next list continues that line, so an entry
# is read from its end.
parse_lists() {
    LISTS=$1 awk '
        BEGIN {
            while ((getline <ENVIRON["LISTS"]) > 0) {
                list_name[++lists] = $4
                list_end[lists] = expected += $1
                if ($1 == 0) is_cut[$4] = 1
            }
            current = 1
        }
        !is_whole {
            if ($0 == "@lists") {
                if (offset != expected + 1) {
                    print "their sizes differ from the listing" | "cat >&2"
                    exit
                }
                is_whole = 1
                next
            }
            line_start = offset
            offset += length($0) + 1
            for (; current <= lists && offset > list_end[current]; current++)
                if (line_start < list_end[current]) is_cut[list_name[current]] = 1
            if (NF >= 4) entry(substr($(NF - 3), length($(NF - 3)) - 63), $NF, list_name[current])
            next
        }
        END { if (!is_whole) exit 1 }'"$2"
}

# fail_list NAME
fail_list() {
    set -- "$1" "${1%.txt}"
    fail "lists/$PART/$1 is damaged: run \`quorate backups verify --quick --tag ${2%@*}\` and purge again," \
        "or purge that backup with --tag"
}

# until_lists_are_read OUTPUT COMMAND...: repeats a command that lists and reads lists, because
# other jobs may write or remove one meanwhile. The command must check each status itself.
until_lists_are_read() {
    lists_output=$1
    shift
    for _ in 1 2 3; do
        if ("$@") >"$lists_output" 2>"$scratch/list-error"; then return; fi
    done
    if only_undecryptable; then fail_list "$(sed 1q "$scratch/undecryptable")"; fi
    fail "cannot read the lists of $PART: $(tail -n 1 "$scratch/list-error")"
}

# Sets $pins to the names of the finished copies of TAG. No purge removes the copy of a pin that is
# in force, so those come first.
find_pins() {
    run_rclone_if_found lsf --files-only --include "/$TAG@*" "$root/index" >"$scratch/pin-records"
    pins=$(awk '{ present[$0] = 1 }
        sub(/\.started\.json$/, "") && /^[^@]*@[0-9a-f]+$/ { names[$0] = 1 }
        END {
            for (name in names) {
                if (!((name ".finished.json") in present)) continue
                if ((name ".unpinned.json") in present) all = all " " name
                else all = name " " all
            }
            print all
        }' "$scratch/pin-records")
}

# has_digest FILE SHA256: if the digest is empty, the file only has to exist.
has_digest() { [ -f "$1" ] && { [ -z "$2" ] || [ "$(sha256_of "$1")" = "$2" ]; }; }

# is_good_part MANIFEST LIST: without LIST_SHA256, the list's digest must be in the manifest.
is_good_part() {
    has_digest "$1" "${MANIFEST_SHA256-}" && has_digest "$2" "${LIST_SHA256-}" &&
        { [ -n "${LIST_SHA256-}" ] || grep -qF "$(sha256_of "$2")" "$1"; }
}

# add_pinned_part PART LOCAL_DIRECTORY: replaces a bad manifest or list with a pin's copy.
add_pinned_part() {
    if is_good_part "$2/$TAG.json" "$2/$TAG.txt"; then return; fi
    find_pins
    for pin in $pins; do
        get_directory "lists/$1" "$scratch/pinned" --include "/$pin.json" --include "/$pin.txt"
        pinned=$scratch/pinned/$pin endings='json txt'
        # The pin's manifest may be the bad one, and must not replace a good one.
        if ! is_good_part "$pinned.json" "$pinned.txt" && is_good_part "$2/$TAG.json" "$pinned.txt"; then
            endings=txt
        fi
        for ending in $endings; do
            [ ! -f "$pinned.$ending" ] || mv "$pinned.$ending" "$2/$TAG.$ending"
            if is_good_part "$2/$TAG.json" "$2/$TAG.txt"; then return; fi
        done
    done
}

# is_good_document LOCAL_DIRECTORY NAME [SHA256]: checks a file against the digest or SHA256SUMS.
is_good_document() {
    : >>"$1/SHA256SUMS"
    expected=${3:-$(awk -v name="$2" '$2 == name { print $1 }' "$1/SHA256SUMS")}
    has_digest "$1/$2" "${expected:-none}"
}

# add_pinned_document LOCAL_DIRECTORY NAME [SHA256]: replaces a bad file with a pin's copy.
add_pinned_document() {
    if is_good_document "$@"; then return; fi
    find_pins
    for pin in $pins; do
        get_directory "backups/$pin" "$1" --include "/$2" --include /SHA256SUMS
        if is_good_document "$@"; then return; fi
    done
}

# Like read_index, but downloads only the records whose names begin with TAG.
read_index_of_tag() {
    open_store
    get_directory index "$scratch/index" --include "/$TAG.*" --include "/$TAG@*"
    print_records "$scratch/index" >"$scratch/records"
    hand_over "$scratch/records"
}
