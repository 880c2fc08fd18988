# Deletes a snapshot before it fills a disk. Takes the backup's work directory, and ends when that
# is gone. It runs by itself, since a snapshot also grows while its node waits, or quorate is dead.
# Another script holds this text in a here-document.
work=$1

# Prints the snapshot's Data.db files that a compaction has removed from their tables.
held_files() {
    grep -e '-Data\.db$' "$work/snapshot" | while IFS= read -r file; do
        [ -e "${file%/snapshots/"$TAG"/*}/${file##*/snapshots/"$TAG"/}" ] || printf '%s\0' "$file"
    done
}

# Describes each disk that is less than a tenth free, if the snapshot holds more than is free.
full_disks() {
    held_files | xargs -0r stat -c '%d %s %n' -- |
        awk '{ bytes[$1] += $2; file[$1] = substr($0, length($1 $2) + 3) }
            END { for (disk in bytes) printf "%.0f %s\n", bytes[disk], file[disk] }' |
        while read -r bytes file; do
            df -Pk "$file" | awk -v held="$bytes" 'NR == 2 && $4 * 10 < $2 && held / 1024 > $4 {
                printf "%s had only %.0f MiB free, and the snapshot held %.0f MiB of compacted files\n",
                    $6, $4 / 1024, held / 2 ^ 20
            }'
        done
}

# The first file is gone if somebody has cleared the snapshot.
while IFS= read -r first <"$work/snapshot" && [ -e "$first" ]; do
    why=$(full_disks)
    if [ -n "$why" ]; then
        # An upload must find the reason as soon as a file is gone. A full disk takes it only later.
        echo "$why" >"$work/given-up"
        while IFS= read -r file; do
            printf '%s\0' "${file%/snapshots/"$TAG"/*}/snapshots/$TAG"
        done <"$work/snapshot" | uniq -z | xargs -0r rm -rf --
        # Without that file, an upload of the remaining links would count as complete.
        if [ -f "$work/given-up" ] && [ -f "$work/places" ]; then
            while IFS= read -r place; do rm -rf "$place/.quorate-$TAG/backups/data"; done <"$work/places"
        fi
        [ -s "$work/given-up" ] || echo "$why" >"$work/given-up"
        exit
    fi
    sleep 15 || exit
done
