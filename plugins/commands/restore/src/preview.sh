# The steps of a dry run, after the scripts whose steps they call. The job's files go to the scratch
# directory, which ends with the step, and not into a data directory.
# shellcheck disable=SC2154,SC2034 # The variables belong to restore.sh and store.sh.
make_aside() { work=$scratch list=$scratch/manifest/files.txt; }

# Reads a list, and prints `size KEYSPACE BYTES`.
print_sizes() {
    awk '{ sub(/\/.*/, "", $3); bytes[$3] += $2 }
        END { for (name in bytes) printf "size %s %.0f\n", name, bytes[name] }'
}

# Both steps print the versions of the chosen SSTables, and then their sizes.
preview_files() {
    download_manifest "$@"
    choose_files "$@"
    chosen_versions
    print_sizes <"$work/chosen"
}

preview_sstables() {
    choose_sstables "$@"
    print_sizes <"$work/$PART.txt"
}
