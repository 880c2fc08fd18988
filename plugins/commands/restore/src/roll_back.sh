# The steps of --roll-back, after restore.sh. SAFETY is the name of the safety snapshot, and RING
# has a line `KEYSPACE DIGEST` for each keyspace.
# shellcheck disable=SC2154 # $work is set by restore.sh.

# Hashing terabytes again would keep the clients stopped for hours. Cassandra rewrites two kinds of
# files in place, which a snapshot shares with the live table.
describe_download() {
    find "$work/data" -type f ! -name '*-TOC.txt' ! -name '*-Summary.db' -printf '%P %s %T@ %i\n' | sort
}

# Prints the first chosen tables without an SSTable, as many as fit into an answer.
print_empty_tables() {
    awk '$3 ~ /^[^\/]*\/[^\/]*\/[^\/]*-Data\.db$/ { sub(/\/[^\/]*$/, "", $3); print $3 }' "$work/chosen" |
        sort -u | comm -13 - "$work/tables" | tr / . | awk '(bytes += length + 1) <= 30000'
}

seal_download() { describe_download >"$work/sealed"; }

check_download() {
    [ ! -f "$work/truncated" ] || fail "this job has already truncated the tables: start a new job"
    describe_download | cmp -s - "$work/sealed" ||
        fail "the files in $work/data have changed or are gone. Nothing was truncated: start a new job"
}

# Checks that each table has the safety snapshot, and records the ring there for a later restore.
label_snapshot() {
    while read -r table live; do
        label=
        for data; do
            [ ! -f "$data/$live/snapshots/$SAFETY/manifest.json" ] || label=$data/$live/snapshots/$SAFETY/quorate.ring
        done
        [ -n "$label" ] || fail "Cassandra has made no snapshot $SAFETY of $table"
        echo "$RING" | grep "^${table%/*} " >"$label"
    done <"$work/live"
}

# The marks outlive the attempts of a stage, and also stop an older copy of the job.
truncation_state() {
    [ -f "$work/sealed" ] || fail "the download in $work is gone: start a new job"
    if [ -f "$work/truncated" ]; then
        echo ended
    elif [ -f "$work/truncating" ]; then
        echo "begun $(cat "$work/truncating")"
    fi
}

put_mark() {
    : >"$work/$1"
    sync "$work/$1" "$work"
}

# Succeeds if $1 is the directory of another restore that has one of this job's tables.
shares_a_table() { [ "$1" != "$work" ] && [ -f "$1/tables" ] && grep -qxFf "$1/tables" "$work/tables"; }

# Tells the other unfinished restores of these tables that their work so far is undone.
overtake_others() {
    for other in "$1"/.quorate-restore-*/backups; do
        shares_a_table "$other" || continue
        job=${work%/backups}
        echo "${job##*/.quorate-restore-}" >"$other/overtaken"
        give "$1" "$other/overtaken"
        sync "$other/overtaken" "$other"
    done
}

begin_truncation() {
    overtake_others "$1"
    rm -f "$work/replaced"
    [ -f "$work/truncating" ] || put_mark truncating
}

# Reads the CQL that drops tables and creates them again.
save_definitions() {
    cat >"$work/definitions.cql"
    sync "$work/definitions.cql"
}

begin_recreation() {
    put_mark recreating
    echo "$work/definitions.cql"
}

end_recreation() { rm -f "$work/recreating"; }

# Only the other job's statements still have the grants, and perhaps the indexes, of its tables.
check_other_recreations() {
    for other in "$1"/.quorate-restore-*/backups; do
        if [ ! -f "$other/recreating" ] || ! shares_a_table "$other"; then continue; fi
        job=${other%/backups}
        job=${job##*/.quorate-restore-}
        fail "the roll-back $job was stopped while it created tables again, so these may lack grants and indexes." \
            "Finish it with \`quorate continue $job --retry-failed\`. If it was cancelled, run" \
            "$other/definitions.cql in cqlsh, delete $other/recreating, and retry"
    done
}

count_truncated() { echo "$COUNT" >"$work/truncating"; }

end_truncation() { put_mark truncated; }

# Prints `first` if no attempt has offered files to Cassandra.
begin_load() {
    end_truncation
    overtake_others "$1"
    rm -f "$work/replaced"
    [ -f "$work/offered" ] || echo first
}

note_stream() { put_mark streamed; }

stream_state() { [ ! -f "$work/streamed" ] || echo streamed; }

# Also notes in the directories of unfinished roll-backs that these tables are whole again. Backups
# and later roll-backs read that through unfinished_restores.sh.
clean_up() {
    for earlier in "$1"/.quorate-restore-*/backups; do
        if [ ! -f "$work/tables" ] || [ -f "$work/overtaken" ] || [ ! -f "$earlier/sealed" ]; then continue; fi
        cat "$work/tables" >>"$earlier/replaced"
        give "$1" "$earlier/replaced"
    done
    remove_aside "$1" "$RESTORE"
}
