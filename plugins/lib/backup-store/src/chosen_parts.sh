# Picks records from nodes.json on the node. Needs store.sh.
# shellcheck disable=SC2154 # $scratch is set by open_store.

# read_chosen_parts SHA256 TEXT INDEX COUNT: hands over a line for each record in one share of
# those that contain the text. No JSON string can contain the start of a record.
read_chosen_parts() {
    get_document nodes.json "$1"
    sed 's/^\[//; s/\]$//; s/,{"job-ms":/\n{"job-ms":/g' "$scratch/backup/nodes.json" >"$scratch/records"
    TEXT=$2 awk -v share="$3" -v shares="$4" 'index($0, ENVIRON["TEXT"]) && found++ % shares == share' \
        "$scratch/records" >"$scratch/chosen"
    hand_over "$scratch/chosen"
}
