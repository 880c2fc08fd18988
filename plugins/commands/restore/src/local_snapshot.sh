# Replaces the steps of restore.sh that download, for --snapshot. TAG lists names, with commas.
# shellcheck disable=SC2154 # $work and $list are set by restore.sh.

# Reads `KEYSPACE/TABLE-ID/snapshots/NAME`, and prints the snapshot of each table that TAG means.
# Each node puts its own time into the name for a TRUNCATE or DROP. One DROP KEYSPACE takes long,
# and makes names for several tables.
match_snapshots() {
    awk -F / '
        function parse(name, into) {
            if (name ~ /^1[0-9]+-[A-Za-z0-9_]+$/ && index(name, "-") == 14) name = "truncated-" name
            return name ~ /^(truncated|dropped)-[0-9]+-/ && split(name, into, "-") == 3
        }
        function is_meant(tag, gap) {
            if (tag == own[1]) return 1
            if (!parse(tag, given) || given[1] != own[1]) return 0
            gap = given[2] > own[2] ? given[2] - own[2] : own[2] - given[2]
            return own[1] == "dropped" ? gap <= 600000 : gap <= 60000 && given[3] == own[3]
        }
        BEGIN { split(ENVIRON["TAG"], tags, ","); wanted = " " ENVIRON["WANTED"] " " }
        {
            table = $1 "/" $2
            sub(/-.*/, "", table)
            is_wanted = index(wanted, " " $1 " ") || index(wanted, " " table " ")
            rank = 0
            for (at in tags)
                if (tags[at] "" == $4 "") rank = 2
                else if (!rank && is_wanted && parse($4, own) && is_meant(tags[at])) rank = 1
            if (!rank || rank < best[table] || !is_wanted && !index(wanted, " " $1 "/")) next
            if (rank > best[table]) { best[table] = rank; count[table] = 0; names[table] = "" }
            path[table] = $0
            count[table]++
            names[table] = names[table] " " $4
        }
        END { for (table in path) print table, (count[table] > 1 ? "several" names[table] : path[table]) }'
}

# Writes $work/sources, and a list of the files without digests. Prints the time of each table's
# snapshot in seconds, and the rings that a roll-back has recorded there.
list_snapshot() {
    make_aside "$1" "$RESTORE"
    mkdir -p "$work/manifest"
    for data; do
        need_owner "$data"
        (cd "$data" && printf '%s\n' */*/snapshots/*)
    done | grep -xE '[A-Za-z0-9_./-]+' | sort -u | match_snapshots | sort >"$work/sources"
    [ -s "$work/sources" ] ||
        fail "the node has no snapshot $TAG of these tables: see \`quorate list-snapshots\`"
    : >"$work/snapshot-facts"
    while read -r table source names; do
        [ "$source" != several ] || fail "several snapshots of ${table%/*}.${table#*/} fit: $names. Give the whole" \
            "name; if their times are close, give the name of each node, with commas"
        : >"$work/promised"
        ring=-
        for data; do
            [ -d "$data/$source" ] || continue
            find "$data/$source/" -maxdepth 1 -type f ! -name quorate.ring -printf "$(printf %064d 0) %s $table/%f\n"
            [ ! -f "$data/$source/quorate.ring" ] || ring=$(cat "$data/$source/quorate.ring")
            [ -f "$data/$source/manifest.json" ] || continue
            stat -c 'time %Y' "$data/$source/manifest.json" >&3
            cat "$data/$source/manifest.json" >>"$work/promised"
        done >"$work/found" 3>>"$work/snapshot-facts"
        echo "ring $ring" >>"$work/snapshot-facts"
        [ -s "$work/promised" ] || fail "the snapshot $source is not whole: it has no manifest.json"
        lost=$(tr '"' '\n' <"$work/promised" | awk '
            FILENAME == ARGV[1] { sub(/.*\//, ""); found[$0] = 1; next }
            /^[^\/]*-Data\.db$/ {
                if ($0 in found) sub(/Data\.db$/, "Statistics.db")
                if (!($0 in found)) lost = $0
            }
            END { print lost }' "$work/found" -)
        [ -z "$lost" ] || fail "the snapshot $source is not whole: it lacks $lost"
        sort -u -k 3 "$work/found"
    done <"$work/sources" >"$work/snapshot-files"
    rename_table <"$work/snapshot-files" >"$list"
    sort -u "$work/snapshot-facts"
}

# Only the files of other file systems are copied, and download_data checks their room.
need_download_room() { :; }

download_data() {
    rm -rf "$work/data"
    while read -r table source; do
        [ "$table" != "${OLD_NAME-}" ] || table=$NEW_NAME
        grep -qxF "$table" "$work/tables" || continue
        mkdir -p "$work/data/$table"
        for data; do
            [ -d "$data/$source" ] || continue
            ! find "$data/$source/" -maxdepth 1 -type f -exec ln -ft "$work/data/$table" {} + 2>/dev/null || continue
            need_room "$1" "$(du -sk "$data/$source/" | cut -f 1)"
            find "$data/$source/" -maxdepth 1 -type f -exec cp -p --remove-destination -t "$work/data/$table" {} +
        done
    done <"$work/sources"
    while read -r _ _ file; do
        [ -f "$work/data/$file" ] || fail "the snapshot has lost $file since the check"
    done <"$work/chosen"
}

# Finds the damage that Cassandra would find only after the truncation. Needs check_sstables.sh.
check_content() {
    cd "$work/data" || exit
    advice="Nothing was truncated. To rely on the other replicas, move that SSTable out of the snapshot,"
    advice="$advice remove it from manifest.json there, and start a new job"
    while read -r _ bytes file; do
        case $file in *-Data.db) stem=${file%Data.db} ;; *) continue ;; esac
        [ ! -f "${stem}Digest.crc32" ] || echo "$bytes $file"
        [ ! -f "${stem}TOC.txt" ] || while read -r component; do
            case $component in CompressionInfo.db | Index.db | Partitions.db | Rows.db)
                [ -f "$stem$component" ] || fail "the snapshot lacks $stem$component. $advice"
                ;;
            esac
        done <"${stem}TOC.txt"
    done <../chosen >../sizes
    cut -d ' ' -f 2 ../sizes >../unchecked
    : >../checked-bytes
    with_progress checked "$(sum_column 1 ../sizes)" checked_bytes check_sstables ../unchecked >../verdicts
    bad=$(paste ../unchecked ../verdicts | awk '$3 != "ok" && !count++ { print $1 }')
    [ -z "$bad" ] || fail "$bad of the snapshot does not match its Digest.crc32. $advice"
}
