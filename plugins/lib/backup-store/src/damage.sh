# Marks backups as damaged, so that no purge counts on them. Needs store.sh, TAG and PART.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# The content of a mark once all backups that share its bad objects have one too. Before, it is {}.
spread_mark='{"spread":true}'

# put_marks PART CONTENT: reads tags, and marks this part of each.
put_marks() (
    marks=$(mktemp -d "$scratch/marks.XXXXXX") || exit
    while read -r tag; do echo "$2" >"$marks/$tag.damaged.$1.json" || exit; done
    put_records "$marks" index
)

# get_list TAG: writes the part's list to $scratch/list, which is empty if a purge has removed it.
get_list() { run_rclone_if_found cat "$root/lists/$PART/$1.txt" >"$scratch/list"; }

# find_users FILE_OF_OBJECTS: prints TAG, and each other tag whose list names one of the objects.
# The lists are read one at a time, because those of a year take gigabytes.
find_users() (
    echo "$TAG"
    [ -s "$1" ] || exit 0
    run_rclone lsf --files-only "$root/lists/$PART" >"$scratch/list-names"
    sed -nE 's/^([A-Za-z0-9_][A-Za-z0-9_.-]*)\.txt$/\1/p' "$scratch/list-names" | while read -r tag; do
        [ "$tag" != "$TAG" ] || continue
        get_list "$tag"
        awk -v tag="$tag" 'FILENAME == ARGV[1] { bad[$0] = 1; next }
            ($1 "." $4) in bad { print tag; exit }' "$1" "$scratch/list" || exit
    done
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
    fail "$2; backups marked as damaged: $(wc -l <"$scratch/users"); make a new backup now"
}

# fail_document MESSAGE: for a record of the whole backup. An unfinished one may not have it yet.
fail_document() {
    get_directory index "$scratch/finish" --include "/$TAG.finished.json"
    [ -f "$scratch/finish/$TAG.finished.json" ] || fail "$1"
    PART=token_all
    fail_damaged /dev/null "$1"
}

# Completes a mark of an older quorate, or of a check that was killed. Prints the damaged backups.
# With DRY_RUN, it writes nothing.
spread_damage() {
    open_store
    get_directory "retired/$PART" "$scratch/notices"
    find "$scratch/notices" -type f -exec awk 1 {} + >"$scratch/retired"
    list_files "data/$PART" >"$scratch/objects"
    get_list "$TAG"
    awk 'FILENAME == ARGV[1] { retired[$1] = 1; next }
        FILENAME == ARGV[2] { present[$2] = 1; next }
        { object = $1 "." $4 }
        object in retired || !(object in present) { print object }' \
        "$scratch/retired" "$scratch/objects" "$scratch/list" >"$scratch/bad"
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

remove_mark() {
    echo "$TAG.damaged.$1.json" >"$scratch/mark-names"
    delete_files index "$scratch/mark-names"
}

remove_document_mark() {
    open_store
    remove_mark token_all
}
