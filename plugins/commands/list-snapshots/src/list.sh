# shellcheck shell=sh
# Reads the disk, because Cassandra may be down, and older releases do not list dropped tables.

# Prints `TYPE BYTES SECONDS ./KEYSPACE/TABLE-ID/snapshots/TAG...` for all that snapshots hold.
snapshot_entries() (
    cd "$1" || exit
    for directory in ./ ./*/ ./*/*/ ./*/*/snapshots/; do
        case $directory in */lost+found/*) continue ;; esac
        [ ! -d "$directory" ] || { [ -r "$directory" ] && [ -x "$directory" ]; } ||
            fail "cannot read $1/${directory#./}; use --sudo"
    done
    for directory in ./*/*/snapshots/; do
        [ ! -d "$directory" ] || printf '%s\0' "$directory"
    done | xargs -0r sh -c 'find "$@" -ignore_readdir_race -mindepth 1 -printf "%y %s %T@ %p\n"' sh
)

# Takes the data directories. Prints `snapshot BYTES SECONDS CONTENT TAG` for the largest snapshots
# of the keyspaces and tables in WANTED, and then `total COUNT`. CONTENT has slashes for blanks.
list_snapshots() {
    { (for data; do snapshot_entries "$data" || exit; done) && echo end; } | awk '
        BEGIN { for (at = count = split(ENVIRON["WANTED"], names); at > 0; at--) wanted[names[at]] = 1 }
        $0 == "end" { is_whole = 1 }
        (depth = split($0, part, "/+")) >= 5 {
            keyspace = part[2]; table = keyspace "." part[3]; tag = part[5]
            sub(/-[^-]*$/, "", table)
            if (count && !(keyspace in wanted) && !(table in wanted)) next
            if ($1 == "f") bytes[tag] += $2
            if (depth > 5 || $1 != "d") next
            if ($3 + 0 >= taken[tag] + 0) taken[tag] = int($3)
            if (!seen[tag, table]++) { tables[tag]++; last_table[tag] = table }
            if (!seen[tag, keyspace]++) { keyspaces[tag]++; last_keyspace[tag] = keyspace }
        }
        END {
            if (!is_whole) exit 1
            largest = "sort -k2,2nr -k5 | sed -n 1,100p"
            for (tag in taken) {
                total++
                content = keyspaces[tag] > 1 ? keyspaces[tag] "/keyspaces" : tables[tag] "/tables/of/" last_keyspace[tag]
                if (tables[tag] == 1) content = last_table[tag]
                gsub(/ /, "/", content)
                printf "snapshot %.0f %.0f %s %s\n", bytes[tag], taken[tag], content, tag | largest
            }
            close(largest)
            print "total", total + 0
        }'
}
