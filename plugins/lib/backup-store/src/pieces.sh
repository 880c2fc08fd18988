# Steps for a cluster with several stores. Needs store.sh.
# shellcheck disable=SC2154 # $root and $scratch are set by open_store.

# list_in_store CANDIDATE DIRECTORY ENDING: prints the files of TAG and its pins with this ending.
list_in_store() (
    use_store "$1"
    open_store
    run_rclone_if_found lsf --files-only --include "/$TAG.$3" --include "/$TAG@*.$3" "$root/$2"
)

# shellcheck disable=SC2034 # open_store reads them.
use_store() { BACKEND=${1%% *} STORE=${1#* } CANDIDATES=; }

# use_store_with DIRECTORY ENDING: chooses the first candidate that has such a file, if any does.
use_store_with() {
    while IFS= read -r candidate && [ -n "$CANDIDATES" ]; do
        candidate_files=$(list_in_store "$candidate" "$@") || exit
        [ -z "$candidate_files" ] || use_store "$candidate"
    done <<END
$CANDIDATES
END
}

# CANDIDATES has a line `BACKEND STORE` for each store, the likeliest first. Chooses the one that
# has PART of TAG, or else any that has TAG. So a part is found after its data center has moved.
choose_store() {
    [ -n "${TAG-}" ] || return 0
    [ -z "${PART-}" ] || use_store_with "lists/$PART" '{txt,json}'
    use_store_with index started.json
}

count_backups() {
    open_store
    list_files index >"$scratch/index"
    awk '/\.started\.json$/ { count++ } END { print count + 0 }' "$scratch/index"
}

# Reads names, and writes an empty record with each to the index.
put_index_marks() {
    open_store
    mkdir "$scratch/marks"
    while read -r name; do echo '{}' >"$scratch/marks/$name"; done
    put_records "$scratch/marks" index
}

delete_index_marks() {
    open_store
    cat >"$scratch/names"
    delete_files index "$scratch/names"
}
