# Marks backups as damaged, so that no purge counts on them. Needs store.sh, TAG and PART.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# The content of a mark once all backups that share its bad objects have one too. Before, it is {}.
spread_mark='{"spread":true}'

# put_marks PART CONTENT: reads tags, and marks this part of each and then of its pins. A pin that
# begins too late for the listing copies the mark itself.
put_marks() (
    tags=$(mktemp "$scratch/tags.XXXXXX") && cat >"$tags" && mark_names "$@" <"$tags" || exit
    run_rclone_if_found lsf --files-only --include '/*@*.started.json' "$root/index" >"$tags.pins"
    awk -F @ 'FILENAME == ARGV[1] { marked[$0] = 1; next }
        $1 in marked && sub(/\.started\.json$/, "")' "$tags" "$tags.pins" >"$tags.names" || exit
    [ ! -s "$tags.names" ] || mark_names "$@" <"$tags.names"
)

# mark_names PART CONTENT: reads tags or names of pins, and writes a mark for each.
mark_names() (
    marks=$(mktemp -d "$scratch/marks.XXXXXX") || exit
    while read -r name; do echo "$2" >"$marks/$name.damaged.$1.json" || exit; done
    put_records "$marks" index
)

# search_lists FILE_OF_OBJECTS: prints the names of the lists that have one of the objects. A list
# that cannot be decrypted is added to $scratch/unreadable, and left out of the next try.
search_lists() {
    describe_lists run_rclone >"$scratch/all-lists" &&
        awk 'FILENAME == ARGV[1] { unreadable[$0] = 1; next } !($4 in unreadable)' \
            "$scratch/unreadable" "$scratch/all-lists" >"$scratch/readable" || return
    # shellcheck disable=SC2016 # A program for awk.
    stream_lists "$scratch/readable" | BAD=$1 parse_lists "$scratch/readable" '
        BEGIN { while ((getline <ENVIRON["BAD"]) > 0) bad[$0] = 1 }
        function entry(digest, suffix, list) {
            if ((digest "." suffix) in bad && !found[list]++) print list
        }' && return
    if only_undecryptable; then cat "$scratch/undecryptable" >>"$scratch/unreadable"; fi
    return 1
}

# find_users FILE_OF_OBJECTS: prints TAG, and each other tag whose list names one of the objects.
find_users() (
    echo "$TAG"
    [ -s "$1" ] || exit 0
    : >"$scratch/unreadable"
    until_lists_are_read "$scratch/using" search_lists "$1"
    sed -nE 's/^([A-Za-z0-9_][A-Za-z0-9_.-]*)(@[0-9a-f]+)?\.txt$/\1/p' "$scratch/using" "$scratch/unreadable" |
        awk -v own="$TAG" '$0 != own && !seen[$0]++'
)

# mark_damage FILE_OF_OBJECTS: marks the part of TAG, and of every backup that uses one of these
# objects. Names each on standard error, also if the store cannot be written. The order matters: a
# purge completes the first mark, and a backup whose list comes too late sees the notice.
mark_damage() (
    status=0
    if [ -s "$1" ]; then
        echo "$TAG" | put_marks "$PART" '{}' && (retire_objects "$PART" "$1" damaged-) || status=1
    fi
    find_users "$1" >"$scratch/users" || status=1
    sed 's/^/damaged backup: /' "$scratch/users" >&2
    [ $status = 0 ] && put_user_marks
)

# fail_damaged FILE_OF_OBJECTS MESSAGE
fail_damaged() {
    [ -z "${NO_DAMAGE_MARKS-}" ] || fail "$2"
    mark_damage "$1" || fail "$2; the damage cannot be marked in the store, so make a new backup now, with --full"
    marked_tags=$(awk 'NR <= 3 { printf "%s%s", (NR > 1 ? ", " : ""), $0 }
        END { if (NR > 3) printf " and %d more", NR - 3 }' "$scratch/users")
    fail "$2; backups marked as damaged: $marked_tags; make a new backup now"
}

# fail_document MESSAGE: for a record of the whole backup. An unfinished one may not have it yet.
fail_document() {
    get_directory index "$scratch/finish" --include "/$TAG.finished.json" --include "/$TAG@*.finished.json"
    [ -n "$(ls "$scratch/finish")" ] || fail "$1"
    PART=token_all
    fail_damaged /dev/null "$1"
}

# Completes a mark of an older quorate, or of a check that was killed. Prints the damaged backups.
# With DRY_RUN, it writes nothing.
spread_damage() {
    open_store
    get_directory "retired/$PART" "$scratch/notices"
    find "$scratch/notices" -type f -exec awk 1 {} + >"$scratch/retired"
    get_part "$PART" "$scratch/part"
    : >>"$scratch/part/$TAG.txt"
    { stream_objects && echo @objects; } | awk 'FILENAME == ARGV[1] { retired[$1] = 1; next }
        FILENAME == ARGV[2] { bad[$1 "." $4] = 1; next }
        $0 == "@objects" { is_listed = 1 }
        !($2 in retired) { delete bad[$2] }
        END { for (object in bad) print object; exit !is_listed }' \
        "$scratch/retired" "$scratch/part/$TAG.txt" - >"$scratch/bad"
    find_users "$scratch/bad" >"$scratch/users"
    [ -n "$DRY_RUN" ] || put_user_marks
    cat "$scratch/users"
}

# Marks the backups in $scratch/users. TAG comes last, since its mark says that the others have one.
put_user_marks() {
    if [ "$(wc -l <"$scratch/users")" -gt 1 ]; then
        sed 1d "$scratch/users" | put_marks "$PART" "$spread_mark" || return
    fi
    echo "$TAG" | put_marks "$PART" "$spread_mark"
}

# Reads lines `NAME CONTENT` with the findings of drills, and writes them to the index.
put_findings() {
    open_store
    mkdir "$scratch/findings"
    while read -r name content; do printf '%s\n' "$content" >"$scratch/findings/$name"; done
    put_records "$scratch/findings" index
}

remove_mark() {
    list_files index >"$scratch/marked"
    awk -v mark="$TAG.damaged.$1.json" '{ name = $2; sub(/@[0-9a-f]+/, "", name) } name == mark { print $2 }' \
        "$scratch/marked" >"$scratch/mark-names"
    delete_files index "$scratch/mark-names"
}

remove_document_mark() {
    open_store
    remove_mark token_all
}
