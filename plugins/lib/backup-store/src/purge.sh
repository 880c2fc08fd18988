# The first steps of a purge. Needs store.sh. docs/reference/backup-store.md explains why they
# are safe beside backups and other purges, and if they are killed. The order of requests matters.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

list_directories() { run_rclone_if_found lsf --dirs-only --dir-slash=false "$root/$1"; }

# Keeps the lines that are valid as a tag, or as the name of a pin or a part.
valid_names() { sed -nE '/^[A-Za-z0-9_][A-Za-z0-9_.@-]*$/p'; }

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

# Reads lines `remove NAME` and `need NAME...`. Removes the first backups, and the records of all
# that were removed before. Prints `left NAME` for each pin that has copied one of them meanwhile.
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
        sub(/\.(finished|unpinned|(purging|drill)\.[0-9]+|damaged\.token_[^.]*)\.json$/, "", tag) &&
            !(tag in exists) { print $2 }' \
        "$scratch/tags" "$scratch/records" >"$scratch/names"
    delete_files index "$scratch/names"
    valid_names <"$scratch/directories" | sort | comm -23 - "$scratch/tags" >"$scratch/removed"
    while read -r tag; do remove_directory "backups/$tag"; done <"$scratch/removed"
    awk -F '[ @]' 'FILENAME == ARGV[1] { if ($1 == "remove") chosen[$2] = 1; next }
        $1 in chosen { print "left", $0 }' "$scratch/input" "$scratch/tags"
}
