# The steps of a dry run. They only read.
# shellcheck disable=SC2154 # $cluster_path and $base are set by open_store.

# Takes the data directories. WANTED holds words KEYSPACE or KEYSPACE.TABLE, or none for all data.
# Prints `size KEYSPACE BYTES` for that data, and `has NAME` for the names that it may have meant.
measure_tables() {
    for data; do
        { [ -r "$data" ] && [ -x "$data" ]; } || fail "$(id -un) cannot read $data: use --sudo"
    done
    # A compaction may remove a file while find looks.
    find -L "$@" -mindepth 2 -maxdepth 3 -printf '%y/%s/%P\n' 2>/dev/null | awk -F / '
        BEGIN { wanted = " " ENVIRON["WANTED"] " " }
        $3 !~ /^[A-Za-z0-9_]+$/ { next }
        { table = $3 "." $4; sub(/-.*/, "", table); has[$3] = 1 }
        index(wanted, " " $3 ".") { has[table] = 1 }
        wanted == "  " || index(wanted, " " $3 " ") || index(wanted, " " table " ") {
            bytes[$3] += ($1 == "f") * $2
        }
        END {
            for (name in has) print "has " name
            for (name in bytes) printf "size %s %.0f\n", name, bytes[name]
        }'
}

reach_store() {
    open_store
    try_rclone lsf "$cluster_path" >/dev/null || {
        [ $? = 3 ] || fail_rclone lsf
        # The first backup creates its directories, but no bucket.
        [ -z "$BACKEND" ] || run_rclone lsf "${base%%/*}" >/dev/null
    }
    check_store_for_backup
    case $cluster_path in
    /*)
        [ -d "$cluster_path" ] || cluster_path=$base
        [ -w "$cluster_path" ] || fail "$(id -un) cannot write to $cluster_path"
        ;;
    esac
}
