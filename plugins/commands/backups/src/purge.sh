# The steps of `backups purge`. Needs store.sh. docs/reference/backup-store.md explains why they
# are safe beside backups and other purges, and if they are killed. The order of requests matters.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

list_directories() { run_rclone_if_found lsf --dirs-only --dir-slash=false "$root/$1"; }

# Keeps the lines that are valid as a tag or as the name of a part.
valid_names() { sed -nE '/^[A-Za-z0-9_][A-Za-z0-9_.-]*$/p'; }

# Writes the tags of the backups that exist to $scratch/tags. A backup writes its start record
# first, so a file that was listed before this call and has no such tag is left from a purge.
read_tags() {
    run_rclone lsf --files-only "$root/index" >"$scratch/index"
    sed -n 's/\.started\.json$//p' "$scratch/index" | sort >"$scratch/tags"
    [ -s "$scratch/tags" ] || [ -n "$MAY_BE_EMPTY" ] ||
        fail "the store's index has no backup, so nothing is removed"
}

# Fails unless each `need` line has an undamaged backup that no purge has chosen. Each purge
# announces its choice before it looks, so two of them cannot rely on each other's backups.
check_needed() {
    mkdir "$scratch/choice"
    sed -n "s/^remove \(.*\)/\1.purging.$JOB_MS.json/p" "$scratch/input" >"$scratch/names"
    while read -r name; do echo '{}' >"$scratch/choice/$name"; done <"$scratch/names"
    put_records "$scratch/choice" index
    read_tags
    awk 'FILENAME == ARGV[1] {
            if (sub(/\.started\.json$/, "")) exists[$0] = 1
            else if (sub(/\.(purging\.[0-9]+|damaged\.token_[^.]*)\.json$/, "")) unusable[$0] = 1
            next
        }
        $1 == "need" {
            for (at = 2; at <= NF; at++) if ($at in exists && !($at in unusable)) next
            exit 1
        }' "$scratch/index" "$scratch/input" && return
    delete_files index "$scratch/names"
    fail "no complete backup would be left, because another job purges or has marked the others:" \
        "make a new backup first, or add --allow-last"
}

# Reads lines `remove TAG` and `need TAG...`. Removes the first backups, and the records of all that
# were removed before.
remove_backups() {
    open_store
    cat >"$scratch/input"
    if grep -q '^need ' "$scratch/input"; then check_needed; fi
    sed -n 's/^remove \(.*\)/\1.started.json/p' "$scratch/input" >"$scratch/starts"
    delete_files index "$scratch/starts"
    list_directories backups >"$scratch/directories"
    list_files index >"$scratch/records"
    read_tags
    awk 'FILENAME == ARGV[1] { exists[$0] = 1; next }
        { tag = $2 }
        sub(/\.(finished|purging\.[0-9]+|damaged\.token_[^.]*)\.json$/, "", tag) && !(tag in exists) { print $2 }' \
        "$scratch/tags" "$scratch/records" >"$scratch/names"
    delete_files index "$scratch/names"
    valid_names <"$scratch/directories" | sort | comm -23 - "$scratch/tags" >"$scratch/removed"
    while read -r tag; do
        run_rclone_if_found delete --rmdirs "$root/backups/$tag"
        case $root in /*) rmdir "$root/backups/$tag" 2>/dev/null || true ;; esac
    done <"$scratch/removed"
}

# Removes a part's lists and manifests that belong to no backup.
remove_lists() {
    list_files "lists/$1" >"$scratch/lists"
    read_tags
    awk 'FILENAME == ARGV[1] { exists[$0] = 1; next }
        { tag = $2 }
        sub(/\.(txt|json)(\.[0-9a-z]+\.partial)?$/, "", tag) && !(tag in exists) { print $2 }' \
        "$scratch/tags" "$scratch/lists" >"$scratch/names"
    delete_files "lists/$1" "$scratch/names"
}

# unclaimed PART OBJECTS: prints the lines of the objects that no list of the part names now. An
# unfinished upload has a further ending, and belongs to the object before that.
unclaimed() {
    [ -s "$2" ] || return 0
    rm -rf "$scratch/claims"
    mkdir "$scratch/claims"
    # A list is written before its objects, so its directory must be there.
    run_rclone copy --transfers 16 --include '/*.txt' "$root/lists/$1" "$scratch/claims"
    find "$scratch/claims" -type f -exec awk '{ print $1 "." $4 }' {} + >"$scratch/claimed"
    awk 'FILENAME == ARGV[1] { claimed[$0] = 1; next }
        split($2, name, ".") >= 2 && length(name[1]) == 64 && !((name[1] "." name[2]) in claimed)' \
        "$scratch/claimed" "$2"
}

# Removes the notices of killed purges and of `verify` once all of their objects are gone.
remove_old_notices() {
    get_directory "retired/$1" "$scratch/notices" --include '/*.txt'
    [ -n "$(ls "$scratch/notices")" ] || return 0
    list_files "data/$1" >"$scratch/objects"
    for file in "$scratch/notices"/*; do
        # The next backup may still bring back the missing objects of damaged backups.
        case ${file##*/} in damaged-*) ! grep -qF ".damaged.$1.json" "$scratch/index" || continue ;; esac
        awk -v name="${file##*/}" 'FILENAME == ARGV[1] { present[$2] = 1; next }
            $0 in present { is_needed = 1 }
            { last = $0 }
            END { if (last == "end" && !is_needed) print name }' "$scratch/objects" "$file"
    done >"$scratch/names"
    delete_files "retired/$1" "$scratch/names"
}

sweep_part() {
    remove_lists "$1"
    list_files "data/$1" >"$scratch/objects"
    unclaimed "$1" "$scratch/objects" >"$scratch/candidates"
    if [ -s "$scratch/candidates" ]; then
        cut -d ' ' -f 2 "$scratch/candidates" >"$scratch/names"
        retire_objects "$1" "$scratch/names"
        # A backup that publishes its list after this request will see the notice.
        unclaimed "$1" "$scratch/candidates" >"$scratch/unused"
        cut -d ' ' -f 2 "$scratch/unused" >"$scratch/names"
        delete_files "data/$1" "$scratch/names"
        cat "$scratch/unused" >>"$scratch/deleted"
        echo "$notice" >"$scratch/names"
        delete_files "retired/$1" "$scratch/names"
    fi
    remove_old_notices "$1"
}

# sweep INDEX COUNT: removes the unused objects of one share of the parts, which include those of
# nodes that have left. Prints their number and bytes.
sweep() {
    open_store
    { list_directories data && list_directories lists && list_directories retired; } >"$scratch/directories"
    valid_names <"$scratch/directories" | sort -u >"$scratch/parts"
    : >"$scratch/deleted"
    while read -r part; do
        hash=$(printf %s "$part" | cksum)
        [ $((${hash%% *} % $2)) != "$1" ] || sweep_part "$part"
    done <"$scratch/parts"
    awk '{ bytes += $1 } END { printf "%d %.0f\n", NR, bytes }' "$scratch/deleted"
}
