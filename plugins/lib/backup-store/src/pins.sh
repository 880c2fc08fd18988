# The steps of `backups pin` and `unpin`. Needs store.sh. A pin copies the records and lists of
# SOURCE under the name PIN, which is TAG@ID. docs/reference/backup-store.md says why it is safe.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# put_pin_records ENDING...: uploads these records from $scratch/index under the name of the pin.
put_pin_records() {
    renamed=$(mktemp -d "$scratch/renamed.XXXXXX")
    for ending; do cp "$scratch/index/$SOURCE.$ending" "$renamed/$PIN.$ending"; done
    put_records "$renamed" index
}

get_source_records() {
    get_directory index "$scratch/index" --include "/$SOURCE.*"
    for ending in started finished; do
        grep -qsF "\"job-ms\":$JOB_MS," "$scratch/index/$SOURCE.$ending.json" ||
            fail "a purge has removed $TAG before it was pinned"
    done
}

# Prints the name of a new pin. No name is used twice, since a purge may still delete the files of
# an earlier one. The start record goes first: a purge removes whatever lacks one.
begin_pin() {
    open_store
    PIN=$TAG@$(random_suffix | cut -c -8)
    get_source_records
    put_pin_records started.json
    echo "$PIN"
}

pin_documents() {
    open_store
    run_rclone copy --transfers 16 "$root/backups/$SOURCE" "$scratch/backup"
    put_records "$scratch/backup" "backups/$PIN"
}

# With IS_DAMAGED, the part is pinned with whatever is left of it.
pin_part() {
    open_store
    get_part "$PART" "$scratch/part"
    for record in "json $MANIFEST_SHA256" "txt $LIST_SHA256"; do
        file=$scratch/part/$TAG.${record% *}
        if [ -f "$file" ] && [ "$(sha256_of "$file")" = "${record#* }" ]; then
            mv "$file" "$scratch/part/$PIN.${record% *}"
        else
            [ -n "$IS_DAMAGED" ] ||
                fail "lists/$PART/${file##*/} is missing or damaged: verify the backup, and then pin it again"
            rm -f "$file"
        fi
    done
    put_records "$scratch/part" "lists/$PART"
}

# If the source still exists, its lists have protected all objects until the copies took over.
finish_pin() {
    open_store
    get_source_records
    set --
    for mark in "$scratch/index/$SOURCE".damaged.token_*.json; do
        [ ! -f "$mark" ] || set -- "$@" "${mark#"$scratch/index/$SOURCE."}"
    done
    [ $# = 0 ] || put_pin_records "$@"
    put_pin_records finished.json
}

# Removes an unfinished pin whose source is gone, and then prints `purged`.
abandon_pin() {
    open_store
    run_rclone lsf --files-only "$root/index" >"$scratch/index"
    if grep -qxF -e "$SOURCE.started.json" -e "$PIN.finished.json" "$scratch/index"; then return; fi
    echo "$PIN.started.json" >"$scratch/names"
    delete_files index "$scratch/names"
    echo purged
}

# Takes the names of pins. Their copies stay until a purge, since the original may be gone.
release_pins() {
    open_store
    mkdir "$scratch/marks"
    for name; do echo '{}' >"$scratch/marks/$name.unpinned.json"; done
    put_records "$scratch/marks" index
}
