# The snapshots that earlier backups have left. Each step takes the node's data directories.

# Prints `snapshot TAG here` for each backup into the store LOCATION, and `snapshot TAG` for the
# others. Only `backup` writes these drafts, so no snapshot of the operator is listed.
list_old_snapshots() {
    for data; do
        for draft in "$data"/.quorate-*/backups/draft.json; do
            [ -f "$draft" ] || continue
            aside=${draft%/backups/draft.json} place=
            if grep -qsxF -e "$LOCATION" "$aside/backups/store"; then place=here; fi
            printf 'snapshot %s %s\n' "${aside##*/.quorate-}" "$place"
        done
    done
}

remove_work_directories() {
    for data; do remove_aside "$data" "${TAG:?}"; done
}
