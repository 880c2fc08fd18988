# Finds the rings of backups whose start records name none. Needs store.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.

# Prints a word HOST_ID,ADDRESS,TOKEN for the nodes with the lowest host ids in ring.json or
# nodes.json. Only the second has tokens, in the names of the parts.
lowest_members() {
    tr '{' '\n' <"$1" | awk -F '"' '
        {
            split("", value)
            for (at = 2; at < NF; at += 2) if ($(at + 1) == ":") value[$at] = $(at + 2)
        }
        "host-id" in value { print value["host-id"] "," value["address"] "," substr(value["name"], 7) }' |
        sort | sed -n 1,8p | tr '\n' ' '
}

# Reads tags. Hands over a line `TAG,TAG... MEMBER...` for each set of members.
read_old_rings() {
    open_store
    cat >"$scratch/tags"
    sed 's|$|/ring.json|' "$scratch/tags" >"$scratch/names"
    get_directory backups "$scratch/rings" --no-traverse --files-from-raw "$scratch/names"
    # The host ids of Cassandra 6 repeat in every cluster, so these rings need the tokens in
    # nodes.json. That file also has the host ids that the ring did not show.
    (cd "$scratch/rings" && grep -rlE '"host-id":(null|"6d194555-f6eb-41d0-c000-)' .) |
        sed 's|^\./||; s|ring\.json$|nodes.json|' >"$scratch/names"
    [ ! -s "$scratch/names" ] ||
        get_directory backups "$scratch/nodes" --no-traverse --files-from-raw "$scratch/names"
    while read -r tag; do
        file=$scratch/nodes/$tag/nodes.json
        [ -f "$file" ] || file=$scratch/rings/$tag/ring.json
        [ ! -f "$file" ] || printf '%s %s\n' "$tag" "$(lowest_members "$file")"
    done <"$scratch/tags" | awk 'NF > 1 { tag = $1; $1 = ""; tags[$0] = tags[$0] tag "," }
        END { for (members in tags) print tags[members] members }' >"$scratch/members"
    hand_over "$scratch/members"
}
