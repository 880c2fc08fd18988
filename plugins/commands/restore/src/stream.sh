# The steps of `restore --stream`, after restore.sh, store.sh and download.sh. Each takes the first
# data directory, and some then the nodetool command. $work/PART.txt has the entries to load.
# shellcheck disable=SC2154 # $work is set by restore.sh, $scratch by open_store.

# Writes the entries of the part's SSTables that match the pattern WANTED and not UNWANTED.
# NAMED holds words KEYSPACE or KEYSPACE/TABLE. Prints the versions of the SSTables.
choose_sstables() {
    open_store
    make_aside "$1" "$RESTORE"
    download_part "$scratch/part"
    without_table_ids <"$scratch/part/objects.txt" >"$scratch/entries"
    for name in $NAMED; do
        grep -qF " $name/" "$scratch/entries" || fail_unsaved "$name" "$scratch/entries"
    done
    # The loaders send no index files.
    awk '$3 ~ ENVIRON["WANTED"] && $3 !~ ENVIRON["UNWANTED"] && $3 ~ /-/ && $3 !~ /\/\.|-SAI\+|-SI_/' \
        "$scratch/entries" >"$work/$PART.txt"
    need_room "$1" "$(awk '{ split($3, name, "/"); size = bytes[name[1] "/" name[2]] += $2 }
        size > most { most = size } END { printf "%.0f", most / 1024 }' "$work/$PART.txt")"
    cut -d ' ' -f 3 "$work/$PART.txt" | versions
}

tables_of() { cut -d ' ' -f 3 "$@" | cut -d / -f 1,2 | sort -u; }

find_sstableloader() {
    PATH=$PATH:$CASSANDRA_BIN
    command -v sstableloader >/dev/null || fail "sstableloader was not found: try --loader jmx"
}

# Downloads the part's schema.cql of each table to load. Prints the keyspaces of these tables.
download_schemas() {
    open_store
    download_part "$scratch/part"
    tables_of "$work"/token_*.txt >"$work/tables"
    without_table_ids <"$scratch/part/objects.txt" |
        awk 'FILENAME == ARGV[1] { chosen[$0 "/schema.cql"] = 1; next } $3 in chosen' \
            "$work/tables" - >"$scratch/schemas"
    [ ! -s "$scratch/schemas" ] || download_files "$scratch/schemas" "$work/data"
    sed 's|/.*||; s|^|keyspace |' "$work/tables" | sort -u
}

# Both loaders ignore the files of a table that does not exist, and report success.
check_tables() {
    shift
    [ "$LOADER" = jmx ] || find_sstableloader
    "$@" tablestats >"$work/statistics" </dev/null
    awk '/^Keyspace ?: / { keyspace = $NF } /^[ \t]+Table: / { print keyspace "/" $NF }' "$work/statistics" |
        sort -u >"$work/live"
    absent=$(tables_of "$work"/token_*.txt | comm -23 - "$work/live" | head -n 5 | tr '/\n' '. ')
    [ -z "$absent" ] || fail "create these tables first: $absent"
}

# load_directory DIRECTORY NODETOOL...
load_directory() {
    directory=$1
    shift
    if [ "$LOADER" = jmx ]; then
        # sjk always exits with 0. It prints the operation's result only after a success.
        "$@" sjk mx -b org.apache.cassandra.db:type=StorageService -mc -op bulkLoad -a "$directory" \
            </dev/null >"$scratch/output" 2>&1 && grep -qx null "$scratch/output"
    else
        sstableloader --no-progress -d "$ADDRESS" -f "$YAML" "$directory" </dev/null >"$scratch/output" 2>&1 &&
            ! grep -q '^Skipping file' "$scratch/output"
    fi
}

# rclone reserves a file's space and fills it in any order, so sizes alone do not show progress.
download_state() { find "$work/$PART.objects" -type f -size +0 -exec stat -c '%s %Y' {} + | cksum; }

# Prints a line after each 30 seconds in which bytes arrived. The host reports a run that neither
# streams nor prints as stalled.
report_download() {
    seconds=0
    before=$(download_state) || :
    while sleep 1 >/dev/null && kill -0 $$; do
        seconds=$((seconds + 1))
        [ $((seconds % 30)) != 0 ] || {
            current=$(download_state) || :
            [ "$current" = "$before" ] || echo "still downloading $1"
            before=$current
        }
    done
}

# Downloads and streams one table after the other, so the disk needs room for only one.
stream_part() {
    open_store
    data=$1
    shift
    [ "$LOADER" = jmx ] || find_sstableloader
    : >>"$work/streamed"
    for table in $(tables_of "$work/$PART.txt"); do
        ! grep -qxF "$PART $table" "$work/streamed" || continue
        grep -F " $table/" "$work/$PART.txt" >"$scratch/table"
        report_download "$table" 2>/dev/null &
        reporter=$!
        download_files "$scratch/table" "$work/$PART"
        kill -9 "$reporter"
        wait "$reporter" 2>/dev/null || :
        echo "streaming $table"
        give "$data" -R "$work/$PART"
        chmod -R u+rwX,go-w "$work/$PART"
        if ! load_directory "$work/$PART/$table" "$@"; then
            cat "$scratch/output" >&2
            why=$(grep -m 1 -E 'Exception|rror|^Skipping' "$scratch/output" || tail -n 1 "$scratch/output")
            fail "cannot stream $table (are all replicas up? see system.log): $(printf %.300s "$why")"
        fi
        echo "$PART $table" >>"$work/streamed"
        rm -rf "${work:?}/$PART" "$work/$PART.objects"
    done
}
