# Deletes the objects that no list names. Needs store.sh, lists.sh and purge.sh. The order of
# requests matters.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store, $notice by retire_objects.

# The most objects in one notice. rclone and each running backup hold their names in memory.
batch_size=50000

# Removes the part's lists and manifests that belong to no backup.
remove_lists() {
    list_files "lists/$PART" >"$scratch/lists"
    read_tags
    awk 'FILENAME == ARGV[1] { exists[$0] = 1; next }
        { tag = $2 }
        sub(/\.(txt|json)(\.[0-9a-z]+\.partial)?$/, "", tag) && !(tag in exists) { print $2 }' \
        "$scratch/tags" "$scratch/lists" >"$scratch/names"
    delete_files "lists/$PART" "$scratch/names"
}

# unclaimed DESCRIPTION COMMAND...: prints those of the command's lines `BYTES OBJECT` that the
# lists do not name. An unfinished upload has a further ending, and belongs to the object before it.
# Only 80 bits of each name are held, in 65,536 strings. A collision can only spare an object.
unclaimed() {
    description=$1
    shift
    # shellcheck disable=SC2016 # A program for awk.
    { stream_lists "$description" && "$@" && echo @objects; } | CUT=$scratch/cut parse_lists "$description" '
        function is_claimed(digest, suffix) {
            bucket = substr(digest, 61)
            key = substr(digest, 53, 8) substr(suffix, 9) ","
            return index(claims[bucket], key)
        }
        function entry(digest, suffix, list) {
            if (!is_claimed(digest, suffix)) claims[bucket] = claims[bucket] key
        }
        $0 == "@objects" { is_listed = 1 }
        split($2, name, ".") >= 2 && length(name[1]) == 64 && !is_claimed(name[1], name[2])
        END {
            printf "" >ENVIRON["CUT"]
            for (list_file in is_cut) print list_file >ENVIRON["CUT"]
            exit !is_listed
        }'
}

# is_marked LIST: succeeds if this part of the list's backup is known to be damaged.
is_marked() { grep -qxF "${1%.txt}.damaged.$PART.json" "$scratch/index"; }

# Prints the objects that no finished backup names. These lists never change, so $scratch/finished
# describes those that need no second reading. The index must have been read before. A marked list
# is left out once it has twice failed to decrypt.
unclaimed_by_finished() {
    describe_lists run_rclone_if_found >"$scratch/lists" &&
        awk 'FILENAME == ARGV[1] { present[$0] = 1; next }
            { tag = substr($4, 1, length($4) - 4) }
            (tag ".started.json") in present && (tag ".finished.json") in present' \
            "$scratch/index" "$scratch/lists" >"$scratch/finished" &&
        awk 'FILENAME == ARGV[1] { failures[$0]++; next } failures[$4] < 2' \
            "$scratch/failed-lists" "$scratch/finished" >"$scratch/readable" || return
    if unclaimed "$scratch/readable" stream_objects; then return; fi
    only_undecryptable || return
    while read -r list; do
        if is_marked "$list"; then echo "$list"; fi
    done <"$scratch/undecryptable" >>"$scratch/failed-lists"
    return 1
}

# unclaimed_by_others OBJECTS: prints the objects that no new, changed or unfinished list names now.
# A list is written before its objects, so its directory must be there.
unclaimed_by_others() {
    describe_lists run_rclone >"$scratch/lists" &&
        awk 'FILENAME == ARGV[1] { known[$0] = 1; next } !($0 in known)' \
            "$scratch/finished" "$scratch/lists" >"$scratch/others" &&
        unclaimed "$scratch/others" cat "$1"
}

# delete_unclaimed OBJECTS: announces and deletes those that no backup has claimed meanwhile.
delete_unclaimed() {
    until_lists_are_read "$scratch/candidates" unclaimed_by_others "$1"
    [ -s "$scratch/candidates" ] || return 0
    cut -d ' ' -f 2 "$scratch/candidates" >"$scratch/names"
    retire_objects "$PART" "$scratch/names"
    # A backup that publishes its list after this request will see the notice.
    until_lists_are_read "$scratch/unused" unclaimed_by_others "$scratch/candidates"
    cut -d ' ' -f 2 "$scratch/unused" >"$scratch/names"
    [ ! -s "$scratch/names" ] ||
        run_rclone_if_found delete --checkers 16 --files-from-raw "$scratch/names" --no-traverse "$root/data/$PART"
    awk '{ bytes += $1 } END { printf "%d %.0f\n", NR, bytes }' "$scratch/unused" >>"$scratch/deleted"
    echo "$notice" >"$scratch/names"
    delete_files "retired/$PART" "$scratch/names"
}

# Removes the notices of killed purges and of `verify` once all of their objects are gone.
remove_old_notices() {
    get_directory "retired/$PART" "$scratch/notices" --include '/*.txt' --bwlimit "$BANDWIDTH"
    # The next backup may still bring back the missing objects of damaged backups.
    if grep -qF ".damaged.$PART.json" "$scratch/index"; then rm -f "$scratch/notices"/damaged-*; fi
    [ -n "$(ls "$scratch/notices")" ] || return 0
    { stream_objects && echo @objects; } | (cd "$scratch/notices" && awk '
        !in_listing { file = substr(FILENAME, 3); last[file] = $0; files[$0] = files[$0] "/" file; next }
        $0 == "@objects" { is_listed = 1 }
        $2 in files { for (at = split(files[$2], needed, "/"); at > 1; at--) delete last[needed[at]] }
        END {
            if (!is_listed) exit 1
            for (file in last) if (last[file] == "end") print file
        }' ./* in_listing=1 -) >"$scratch/names"
    delete_files "retired/$PART" "$scratch/names"
}

# Fails if a finished list is cut off and nobody knows yet, since the operator may have a copy. A
# list without a manifest is left from an upload that failed.
check_cut_lists() {
    # An encrypted list that is cut after a block of 64 KiB decrypts, and may end with a whole line.
    awk '$1 && $1 % 65536 == 0 { print $4 }' "$scratch/finished" >>"$scratch/cut"
    while read -r list; do
        if is_marked "$list"; then continue; fi
        get_directory "lists/$PART" "$scratch/suspect" --include "/$list" --include "/${list%.txt}.json"
        suspect=$scratch/suspect/${list%.txt}
        [ ! -f "$suspect.txt" ] || [ ! -f "$suspect.json" ] ||
            grep -qF "$(sha256_of "$suspect.txt")" "$suspect.json" || fail_list "$list"
    done <"$scratch/cut"
}

# Does the same for a list that is gone. Needs the listing of remove_lists. A pin or a purge may
# have been halfway then, so it looks again.
check_lost_lists() {
    awk 'FILENAME == ARGV[1] { present[$0] = 1; next }
        { present[$2] = 1 }
        sub(/\.json$/, "", $2) && ($2 ".started.json") in present && ($2 ".finished.json") in present { names[$2] = 1 }
        END { for (name in names) if (!((name ".txt") in present)) print name ".txt" }' \
        "$scratch/index" "$scratch/lists" >"$scratch/lost"
    while read -r list; do
        if is_marked "$list"; then continue; fi
        get_directory "lists/$PART" "$scratch/suspect" --include "/$list"
        read_tags
        [ -f "$scratch/suspect/$list" ] || ! grep -qxF "${list%.txt}" "$scratch/tags" || fail_list "$list"
    done <"$scratch/lost"
}

sweep_part() {
    remove_lists
    check_lost_lists
    : >"$scratch/failed-lists"
    until_lists_are_read "$scratch/unclaimed" unclaimed_by_finished
    check_cut_lists
    for first in $(seq 1 $batch_size "$(wc -l <"$scratch/unclaimed")"); do
        sed -n "$first,$((first + batch_size - 1))p" "$scratch/unclaimed" >"$scratch/batch"
        delete_unclaimed "$scratch/batch"
    done
    remove_old_notices
}

# sweep INDEX COUNT: removes the unused objects of one share of the parts, which include those of
# nodes that have left. Prints their number and bytes. A part that fails does not stop the others.
sweep() {
    open_store
    { list_directories data && list_directories lists && list_directories retired; } >"$scratch/directories"
    valid_names <"$scratch/directories" | sort -u >"$scratch/parts"
    : >"$scratch/deleted"
    statuses=0
    # The node's share follows from the name alone, since other nodes may see other parts.
    awk -v share="$1" -v shares="$2" '{
            hash = 0
            for (at = 1; at <= length($0); at++)
                hash = (hash * 31 + index("0123456789abcdef", substr($0, at, 1))) % 1000003
        }
        hash % shares == share' "$scratch/parts" >"$scratch/share"
    while read -r PART; do
        # Within `if` or before `||`, the shell would ignore every failure in the function.
        set +e
        (
            set -e
            sweep_part
        )
        statuses=$((statuses + $?))
        set -e
    done <"$scratch/share"
    [ $statuses = 0 ] || exit 1
    awk '{ count += $1; bytes += $2 } END { printf "%d %.0f\n", count, bytes }' "$scratch/deleted"
}
