# Access to the store through rclone. STORE is its path, BACKEND replaces a remote that rclone.conf
# lacks, CLUSTER is the cluster's directory, and BANDWIDTH is the limit.

# Sets $cluster_path to the cluster's directory in the store, $root to the path at which rclone
# shows its files in plain text, and $scratch to a private directory.
open_store() {
    [ -z "${CANDIDATES-}" ] || choose_store
    # sudo's PATH lacks this directory on some systems.
    PATH=$PATH:/usr/local/bin
    command -v rclone >/dev/null || fail "rclone is not on the PATH of $(id -un): install it on this node"
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    trap 'exit 1' HUP INT TERM
    # A misspelled bucket must not be created. Older releases of rclone ignore these variables.
    export RCLONE_S3_NO_CHECK_BUCKET=true RCLONE_GCS_NO_CHECK_BUCKET=true
    export RCLONE_AZUREBLOB_NO_CHECK_CONTAINER=true
    # Some releases otherwise spend half of their start on a table for a terminal interface.
    export TCELL_MINIMIZE=1
    base=$STORE priority=
    case $STORE in
    /*) [ -d "$STORE" ] || fail "the directory $STORE does not exist on this node: is it mounted?" ;;
    esac
    # The file usually answers the question, which saves a start of rclone.
    if [ -n "$BACKEND" ] && ! is_in_rclone_conf "^\[${STORE%%:*}\]"; then
        run_rclone listremotes >"$scratch/remotes"
        grep -qxF "${STORE%%:*}:" "$scratch/remotes" || base=$BACKEND:${STORE#*:}
    fi
    root=$base/$CLUSTER cluster_path=$base/$CLUSTER
    if is_encrypted; then open_encrypted; elif [ -f "$root/index" ]; then fail_missing_key; fi
}

is_in_rclone_conf() {
    grep -qs "$1" "${RCLONE_CONFIG:-${XDG_CONFIG_HOME:-$HOME/.config}/rclone/rclone.conf}"
}

# Runs a function that reads whole SSTables, with a low priority for the processor and the disk.
# Short requests keep the usual priority, so that a busy node does not delay them.
# shellcheck disable=SC2030 # The priority is meant to end with the subshell.
gently() (
    priority='nice -n 10'
    if command -v ionice >/dev/null; then priority="$priority ionice -t -c 2 -n 7"; fi
    "$@"
)

# Fails unless these arguments of rclone only read the store.
refuse_write() {
    case $1 in
    cat | cryptdecode | hashsum | listremotes | lsf | lsjson | size) return ;;
    copy | copyto)
        for last_word; do :; done
        case $last_word/ in "$cluster_path"/*) ;; /*) return ;; esac
        ;;
    esac
    fail "this job only reads the store, so it refuses rclone $1"
}

# Takes the verb first, and the destination last.
try_rclone() {
    [ -z "${READ_ONLY_STORE-}" ] || refuse_write "$@"
    # shellcheck disable=SC2086,SC2031 # A command with its options, if gently has set one.
    ${obscured_key:+with_key} $priority rclone --ask-password=false --use-server-modtime "$@" \
        </dev/null 2>"$scratch/log"
}

# fail_known PATTERN CURE...: fails with the cure if $message has this error. quorate shows only
# 200 characters of the last line, and in S3's messages the error's name can come later than that.
fail_known() {
    known=$(printf '%s\n' "$message" | grep -oiE "$1" | sed -n 1p)
    shift
    [ -n "$known" ] || return 0
    printf '%s\n' "$message" >&2
    fail "rclone $failed_verb failed with \"$known\": $*"
}

# quorate cannot set these options itself: aws:kms without a key id would override the bucket's key.
fail_known_errors() {
    remote="in the remote in each node's rclone.conf"
    fail_known 'md5 hash(es)? differ|Etag differ' "if the bucket uses SSE-KMS, set" \
        "server_side_encryption = aws:kms, and sse_kms_key_id to its key, $remote"
    fail_known 'kms:(GenerateDataKey|Decrypt)' "allow each node's login kms:GenerateDataKey and kms:Decrypt" \
        "for the bucket's key"
    fail_known 'form of Server Side Encryption' "for SSE-C, set sse_customer_algorithm and sse_customer_key $remote"
    fail_known 'AuthorizationHeaderMalformed|PermanentRedirect|incorrect region|IllegalLocationConstraint' \
        "set the bucket's region, and any endpoint, $remote"
    fail_known 'RequestTimeTooSkewed|date header too old|token must be a short-lived' \
        "correct this node's clock, for example with NTP"
    fail_known 'has expired or is not yet valid' "correct this node's clock, or renew the store's certificate"
    fail_known 'signed by unknown authority' "add the CA of the store to this node's trusted certificates"
    fail_known 'NoCredentialProviders|no EC2 IMDS role found|could not find default credentials' \
        "give the machine a role or service account, or set keys $remote"
    fail_known 'InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken' \
        "correct or renew the keys of $(id -un) on this node, in rclone.conf or ~/.aws"
    fail_known 'AccessDenied' "check the bucket's policy and locks, and that the remote in this node's rclone.conf" \
        "has keys or env_auth = true"
}

# Fails with rclone's last message. Azure's have several lines, and a URL's query can be a secret.
fail_rclone() {
    message=$(awk 'sub(/^[0-9\/]+ [0-9:]+ (NOTICE: )?/, "") { text = $0; next }
        !/^ *(-*$|<)/ { text = text (text == "" ? "" : "; ") $0 }
        END { print text }' "$scratch/log" | sed -E 's|(://[^ ?"]*)\?[^ "]*|\1|g')
    failed_verb=$1
    case $STORE in /*) ;; *) fail_known_errors ;; esac
    message=$(printf '%s\n' "$message" | cut -c -400)
    case $message in */index*'is a file not a'* | *'limit to single files'*/index*) fail_missing_key ;; esac
    fail "rclone $1 failed: $message"
}

run_rclone() { try_rclone "$@" || fail_rclone "$1"; }

# Like run_rclone, but a directory that does not exist counts as empty. So may one that cannot be
# read: never decide from the answer that a file is unused. Files that do not decrypt are skipped,
# and named in $scratch/undecryptable.
run_rclone_if_found() {
    : >"$scratch/undecryptable"
    try_rclone "$@" || [ $? = 3 ] || only_undecryptable || fail_rclone "$1"
}

# list_files DIRECTORY: prints `BYTES NAME` for each file.
list_files() { run_rclone_if_found lsf --files-only --format sp --separator ' ' "$root/$1"; }

# get_directory DIRECTORY LOCAL_DIRECTORY [FILTER...]: replaces the local directory. A file that
# does not decrypt arrives empty, so that its reader finds it damaged.
get_directory() {
    from=$root/$1 to=$2
    shift 2
    rm -rf "$to"
    mkdir -p "$to"
    run_rclone_if_found copy --transfers 16 "$@" "$from" "$to"
    [ ! -f "$to/index" ] || fail_missing_key
    while read -r unreadable; do
        mkdir -p "$(dirname "$to/$unreadable")"
        : >"$to/$unreadable"
    done <"$scratch/undecryptable"
}

# put_directory LOCAL_DIRECTORY DIRECTORY [OPTION...]
put_directory() {
    from=$1 to=$root/$2
    shift 2
    run_rclone copy --no-traverse "$@" "$from" "$to"
    case ${obscured_key:+key=}$cluster_path in
    key=/*) sync -f "$cluster_path" 2>/dev/null || sync ;;
    /*) find -L "$from" -type f -printf '%f\n' | (cd "$to" && xargs sync .) 2>/dev/null || sync ;;
    esac
}

# put_records LOCAL_FILE_OR_DIRECTORY DIRECTORY: replaces files. In a directory, an equal file is
# not written again, since it would show half of it meanwhile. Other stores may have no checksums,
# and rclone would then compare only the sizes.
put_records() {
    case ${obscured_key:+key=}$cluster_path in
    key=/*) put_encrypted_records "$1" "$2" ;;
    /*) put_directory "$1" "$2" --checksum ;;
    *) put_directory "$1" "$2" --ignore-times ;;
    esac
}

# delete_files DIRECTORY FILE_OF_NAMES
delete_files() { [ ! -s "$2" ] || run_rclone_if_found delete --checkers 16 --files-from-raw "$2" "$root/$1"; }

remove_directory() {
    run_rclone_if_found delete --rmdirs "$root/$1"
    case ${obscured_key:+key=}$cluster_path in
    key=/*) try_rclone rmdir --retries 1 "$root/$1" || : ;;
    /*) rmdir "$root/$1" 2>/dev/null || : ;;
    esac
}

random_suffix() { od -An -N8 -tx1 /dev/urandom | tr -d ' \n'; }

sha256_of() { sha256sum <"$1" | cut -c -64; }

# retire_objects PART FILE_OF_NAMES [PREFIX]: tells backups not to use these objects. Sets $notice
# to the name of the list in the store. Its last line shows that it is whole.
retire_objects() {
    notice=${3-}$(random_suffix).txt
    { cat "$2" && echo end; } >"$scratch/$notice"
    put_records "$scratch/$notice" "retired/$1"
}

# Refuses a node's list unless each line is `SHA256 BYTES KEYSPACE/TABLE-ID/[.INDEX/]FILE SUFFIX`,
# in characters that lead to no other directory and mean nothing to a shell.
check_object_list() (
    word='[A-Za-z0-9_]+'
    path="$word/$word(-[0-9a-f]+)?/(\\.$word/)?${word}[A-Za-z0-9_.+-]*"
    odd=$(grep -anvxE -m 1 "[0-9a-f]{64} [0-9]{1,15} $path [0-9a-f]{16}" "$1") || [ $? = 1 ]
    [ -z "$odd" ] || fail "line ${odd%%:*} of the file list is not a valid table file entry"
    twice=$(cut -d ' ' -f 3 "$1" | sort | uniq -d | sed -n 1p)
    [ -z "$twice" ] || fail "the file list has $twice twice"
)

# get_part PART LOCAL_DIRECTORY: downloads TAG.json and TAG.txt of one node.
get_part() {
    get_directory "lists/$1" "$2" --include "/$TAG.json" --include "/$TAG.txt"
    add_pinned_part "$1" "$2"
}

# Hands a file to quorate: as output if it is short, and otherwise by the path of a copy.
hand_over() {
    if [ "$(wc -c <"$1")" -le 30000 ]; then
        echo inline
        cat "$1"
    else
        copy=$(mktemp)
        cat "$1" >"$copy"
        echo "$copy"
    fi
}

# Prints `NAME CONTENT` on one line for each JSON file of a directory.
print_records() (
    cd "$1" || exit
    find . -maxdepth 1 -name '*.json' -size 0 -printf '%P \n'
    find . -maxdepth 1 -name '*.json' -exec awk '{ print substr(FILENAME, 3) " " $0 }' {} +
)

read_index() {
    open_store
    get_directory index "$scratch/index"
    print_records "$scratch/index" >"$scratch/records"
    [ -s "$scratch/records" ] || refuse_missing_key
    hand_over "$scratch/records"
}

# Prints those of the given tags that are not in the index. Fails if the index cannot be read.
find_purged() {
    open_store
    run_rclone lsf --files-only "$root/index" >"$scratch/index"
    for tag; do grep -qxF "$tag.started.json" "$scratch/index" || echo "$tag"; done
}

list_clusters() {
    open_store
    run_rclone lsf --dirs-only --dir-slash=false "$base" >"$scratch/clusters"
    head -n 20 "$scratch/clusters"
}

read_node_records() {
    open_store
    get_directory "backups/$TAG/nodes" "$scratch/nodes"
    print_records "$scratch/nodes" >"$scratch/records"
    hand_over "$scratch/records"
}

# check_document DIRECTORY NAME [SHA256]: checks a file against the digest or SHA256SUMS.
check_document() {
    [ -f "$1/$2" ] || fail_document "$2 of the backup $TAG is missing"
    is_good_document "$@" || fail_document "$2 of the backup $TAG is damaged"
}

# Hands over a line each for the start record and the ring, and then the nodes' records.
read_progress() {
    open_store
    start=index/$TAG.started.json own=backups/$TAG
    # With --fast-list from the environment, rclone would list every object of the cluster.
    get_directory '' "$scratch/all" --fast-list=false --copy-links --include "/$start" \
        --include "/$own/ring.json" --include "/$own/SHA256SUMS" --include "/$own/nodes/*.json"
    [ -f "$scratch/all/$start" ] || fail "the store has no backup $TAG: it must not be purged while it runs"
    check_document "$scratch/all/$own" ring.json
    awk 1 "$scratch/all/$start" "$scratch/all/$own/ring.json" >"$scratch/records"
    print_records "$scratch/all/$own/nodes" >>"$scratch/records"
    hand_over "$scratch/records"
}

# get_document NAME [SHA256]: puts a checked file of the backup into $scratch/backup.
get_document() {
    open_store
    get_directory "backups/$TAG" "$scratch/backup" --include "/$1" --include /SHA256SUMS
    add_pinned_document "$scratch/backup" "$@"
    check_document "$scratch/backup" "$@"
}

read_document() {
    get_document "$@"
    hand_over "$scratch/backup/$1"
}
