# The steps of `backup`. Each takes the node's data directories, and TAG in its environment.
aside=.quorate-${TAG:?}/backups
work=$2/$aside
list=$work/manifest/files.txt

snapshot_files() {
    for data; do
        for snapshot in "$data"/*/*/snapshots/"$TAG"; do
            [ ! -d "$snapshot" ] || printf '%s\0' "$snapshot"
        done
    done | xargs -0r sh -c 'find "$@" ! -type d' sh | sort
}

# The draft of the manifest, from standard input, marks the tag as this job's.
claim_tag() {
    [ -f "$work/draft.json" ] || [ -z "$(snapshot_files "$@")" ] ||
        fail "a snapshot named $TAG already exists: choose another --label"
    for data; do make_aside "$data" "$TAG"; done
    cat >"$work/draft.json"
}

note_snapshot() {
    snapshot_files "$@" >"$work/snapshot"
    [ -s "$work/snapshot" ] || fail "the snapshot $TAG was not found in $*: check --conf-dir"
    # Such a snapshot holds only the link, which a restore could not use.
    link=$(tr '\n' '\0' <"$work/snapshot" | xargs -0 sh -c 'find "$@" -type l' sh | sed -n 1p)
    [ -z "$link" ] ||
        fail "${link%/snapshots/*}/${link##*/snapshots/"$TAG"/} is a link: put the file itself in its place"
    missing=$(find_missing <"$work/snapshot")
    [ -z "$missing" ] ||
        fail "the snapshot $TAG is incomplete in the data directories of cassandra.yaml: $missing" \
            "is missing. Check --conf-dir, and that Cassandra was restarted after the last edit"
    rm -f "$work/given-up"
    guard_disks
}

# Starts disk_guard.sh, unless it runs. It gets none of the job's variables, which may be secret.
guard_disks() (
    cd /
    # An inherited pipe or lock would keep the action from ending.
    exec 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
    lock=$(command -v flock) || :
    apart=$(command -v setsid) || :
    env -i PATH="$PATH" LC_ALL=C TAG="$TAG" ${apart:+"$apart"} ${lock:+"$lock" -n "$work/."} \
        sh -c "$(print_disk_guard)" quorate-snapshot-guard "$work" </dev/null >/dev/null 2>&1 &
)

why_given_up() { [ ! -f "$work/given-up" ] || sed 's/^/given up: /' "$work/given-up"; }

# Reads the paths of the snapshot's files, and prints the first thing that they lack. Cassandra
# writes one manifest.json for each table, into any data directory, and lists every Data.db there.
# WANTED holds a word KEYSPACE/TABLE for each table that the operator has named. With
# WHOLE_MANIFEST=false, a manifest may list the files of an index without their directory.
find_missing() {
    awk -F / '
        {
            at = NF - 1
            while ($at != ENVIRON["TAG"] || $(at - 1) != "snapshots") at--
            table = name = $(at - 3) "/" $(at - 2)
            sub(/-[^-\/]*$/, "", name)
            names[name] = tables[table] = 1
            file = table
            while (at < NF) file = file "/" $(++at)
            present[file] = 1
            if (ENVIRON["WHOLE_MANIFEST"] == "false") present[table "/" $NF] = 1
            if (file != table "/manifest.json") next
            while ((getline line <$0) > 0) {
                gsub(/\\/, "", line)
                count = split(line, words, "\"")
                for (at = 2; at <= count; at += 2) {
                    if (words[at] ~ /-Data\.db$/) listed[table "/" words[at]] = 1
                }
            }
            close($0)
        }
        function need(what, found) { if (!found) { print what; exit } }
        END {
            for (file in listed) need(file, file in present)
            for (table in tables) need(table "/manifest.json", (table "/manifest.json") in present)
            count = split(ENVIRON["WANTED"], words, " ")
            for (at = 1; at <= count; at++) need(words[at], words[at] in names)
        }'
}

check_snapshot() {
    snapshot_files "$@" | cmp -s - "$work/snapshot" ||
        fail "the snapshot $TAG has been cleared or changed since it was taken: make a new backup"
}

read_draft() {
    [ -f "$work/draft.json" ] || fail "the snapshot $TAG has been cleared: make a new backup"
    cat "$work/draft.json"
}

# Links a data directory's part of the snapshot into trees KEYSPACE/TABLE, and adds their places to
# $work/places. Each volume has a tree of its own, since a link can't leave its file system.
link_trees() {
    volumes=$(all_volumes "$1") places=
    for snapshot in "$1"/*/*/snapshots/"$TAG"; do
        [ -d "$snapshot" ] || continue
        table=${snapshot#"$1"/}
        table=${table%/snapshots/*}
        for place in "$1/$table" "$1/${table%/*}" "$1"; do
            ! has_line "$volumes" "$place" || break
        done
        if ! has_line "$places" "$place"; then
            places=$places$newline$place
            printf '%s\n' "$place" >>"$work/places"
            [ "$place" = "$1" ] || make_aside "$1" "$TAG" "$place"
            rm -rf "$place/$aside/data"
        fi
        table=$place/$aside/data/${table%-*}
        mkdir -p "$table"
        cp -Rl "$snapshot/." "$table"
        # A table without other files gets a manifest, which shows that it was empty. Early releases
        # of 3.x may write a different one into each data directory.
        content=$(ls -A "$table")
        rm -f "$table/manifest.json"
        [ "$content" != manifest.json ] || echo '{"files":[]}' >"$table/manifest.json"
    done
}

list_tree() (
    cd "$1/$aside/data"
    find . -type f -printf '%P\n' >../all
    : >../sstables
    awk 'NR == FNR { if (sub(/-Digest\.crc32$/, "-Data.db")) has_digest[$0] = 1; next }
        $0 in has_digest { print >"../sstables"; next }
        { print }' ../all ../all >../others
    choose_sha256
    tr '\n' '\0' <../others | xargs -0r $sha256 >../digests
    check_sstables ../sstables >../checked
    sed "/ ok$/!s/.*/$no_sha256/" ../checked >>../digests
    cat ../others ../sstables | tr '\n' '\0' >../names
    xargs -0r stat -c '%s %n' -- <../names >../sizes
    cut -c -64 ../digests | paste -d ' ' - ../sizes
)

# Links that stayed would hold the room even after `nodetool clearsnapshot`.
remove_trees() {
    while IFS= read -r place; do rm -rf "$place/$aside/data"; done <"$work/places"
}

upload_data() {
    : >"$work/places"
    trap remove_trees EXIT
    trap 'exit 1' HUP INT TERM
    for data; do link_trees "$data"; done
    check_snapshot "$@"
    guard_disks
    mkdir -p "$work/manifest"
    while IFS= read -r place; do list_tree "$place"; done <"$work/places" >"$list"
    sort -u -o "$list" "$list"
    check_list "$list"
    while IFS= read -r place; do
        [ ! -s "$place/$aside/names" ] || transfer "$place/$aside/data" data
    done <"$work/places"
    # The command may have succeeded with the files that were left.
    [ ! -f "$work/given-up" ] || fail "the snapshot $TAG was deleted during its upload"
}

sum_up() {
    print_corrupt "$list"
    sum_up_list "$list"
}

upload_manifest() {
    cat >"$work/manifest/manifest.json"
    transfer "$work/manifest" manifest
    : >"$work/uploaded"
}

is_uploaded() { [ ! -f "$work/uploaded" ] || { print_corrupt "$list" && echo yes; }; }

remove_snapshot() {
    for data; do rm -rf "$data"/*/*/snapshots/"$TAG"; done
    for data; do remove_aside "$data" "$TAG"; done
}
