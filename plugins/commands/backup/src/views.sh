# Takes the data directories. Prints `view KEYSPACE.VIEW KEYSPACE.TABLE` for each materialized view
# in the snapshot TAG.
print_views() {
    for data; do printf '%s\n' "$data"/*/*/snapshots/"$TAG"/schema.cql; done | awk -F / '{
        text = ""
        while ((getline line <$0) > 0) text = text " " line
        close($0)
        if (!sub(/.*CREATE MATERIALIZED VIEW /, "", text)) next
        if (!match(text, /[ \t]FROM [A-Za-z0-9_."]+/)) next
        base = substr(text, RSTART + 6, RLENGTH - 6)
        gsub(/.*\.|"/, "", base)
        view = $(NF - 3)
        sub(/-.*/, "", view)
        print "view", $(NF - 4) "." view, $(NF - 4) "." base
    }'
}
