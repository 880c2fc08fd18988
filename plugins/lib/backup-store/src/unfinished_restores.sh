# The directories of restores that have not reached their stage `clear`. Each step takes the node's
# data directories.

# Prints the tables of $restore that no later roll-back has replaced, and that $wanted names.
open_tables() {
    printf '%s\n' "$wanted" | REPLACED=$restore/replaced awk -F / '
        BEGIN { while ((getline line <ENVIRON["REPLACED"]) > 0) replaced[line] = 1 }
        NR == FNR { wanted[$0] = 1; next }
        $0 in replaced { next }
        ("" in wanted) || ($1 in wanted) || (($1 "." $2) in wanted) { print $1 "." $2 }' - "$restore/tables"
}

# Succeeds if a table has lost all SSTables of the safety snapshot. Until the load, only the node
# that sends TRUNCATE has a mark, so the others can tell only by this.
has_emptied_table() {
    [ -f "$restore/sealed" ] && [ -f "$restore/live" ] || return 1
    while read -r table live; do
        has_line "$tables" "${table%/*}.${table#*/}" || continue
        had_rows=
        for directory; do
            for file in "$directory/$live/snapshots/before-restore-$job"/*-Data.db; do
                [ -f "$file" ] || continue
                [ ! -f "$directory/$live/${file##*/}" ] || continue 3
                had_rows=yes
            done
        done
        [ -z "$had_rows" ] || return 0
    done <"$restore/live"
    return 1
}

has_any_file() {
    for name; do [ ! -f "$restore/$name" ] || return 0; done
    return 1
}

print_restore() {
    job=${restore%/backups} tables=
    job=${job##*/.quorate-restore-}
    if [ -f "$restore/tables" ]; then
        tables=$(open_tables)
        [ -n "$tables" ] || return 0
    fi
    if has_any_file truncating truncated; then
        state=truncated
    elif has_emptied_table "$@"; then
        state=emptied
    elif has_any_file truncate.cql offered streamed cleared; then
        state=loading
    else
        state=prepared
    fi
    count=$(printf '%s' "$tables" | grep -c .) || :
    [ "$count" -le 5 ] || tables=$(printf '%s\n' "$tables" | sed 's/\..*//' | sort -u)
    # A roll-back writes this file last before its truncation.
    time=$(stat -c %.9Y "$restore/live" 2>/dev/null) || time=0
    echo "$time restore $job $state $count $(printf '%s' "$tables" | tr '\n' ' ')"
}

# Reads lines KEYSPACE or KEYSPACE.TABLE, or nothing for all data. For each restore of such tables,
# oldest first, prints `restore JOB STATE COUNT NAME...`. Many tables become their keyspaces.
list_restores() {
    wanted=$(cat)
    for data; do
        [ ! -d "$data" ] || { [ -r "$data" ] && [ -x "$data" ]; } || echo "0 unreadable $data"
        for aside in "$data"/.quorate-restore-*; do
            restore=$aside/backups
            [ -d "$aside" ] || continue
            if [ -x "$aside" ]; then print_restore "$@"; else echo "0 unreadable $aside"; fi
        done
    done | sort -n | cut -d ' ' -f 2-
}
