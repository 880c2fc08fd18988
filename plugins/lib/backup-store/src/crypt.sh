# Encryption by rclone's crypt, with the key in STORE_CRYPT_KEY. Needs store.sh.
# docs/reference/backup-encryption.md has the layout.
# shellcheck disable=SC2154 # open_store sets $root, $cluster_path and $scratch.

# No program that a step starts may inherit the key.
unset store_key obscured_key
store_key=${STORE_CRYPT_KEY-}
unset STORE_CRYPT_KEY

is_encrypted() { [ -n "$store_key" ]; }

# obscure_key [PREFIX]: sets $obscured_key, which is as secret as the key.
obscure_key() {
    obscured_key=$(printf '%s%s\n' "${1-}" "$store_key" | rclone obscure - 2>/dev/null) ||
        fail "rclone cannot take the key: does \`rclone version\` work on this node?"
    # Older releases take the dash itself for the password.
    [ ${#obscured_key} -ge 64 ] || fail "encryption needs rclone 1.53 or newer, and a key of at least 32 characters"
}

# Runs a command that starts rclone, with the remote quorate_crypt: on top of $crypt_path.
with_key() {
    RCLONE_CONFIG_QUORATE_CRYPT_TYPE=crypt RCLONE_CONFIG_QUORATE_CRYPT_REMOTE=$crypt_path \
        RCLONE_CONFIG_QUORATE_CRYPT_PASSWORD=$obscured_key "$@"
}

# Points $root at the encrypted files. Every step checks the key, since the reference may give
# another one after `continue`, and all files would then seem to be missing.
open_encrypted() {
    # rclone's debug log quotes the key. The other variables change the cipher or the messages.
    # shellcheck disable=SC2046 # Names of variables.
    unset RCLONE_VERBOSE RCLONE_SYSLOG RCLONE_USE_JSON_LOG \
        $(env | sed -nE 's/^(RCLONE_(CRYPT_|LOG_|DUMP|RC)[A-Z0-9_]*)=.*/\1/p')
    obscure_key
    root=quorate_crypt: crypt_path=$cluster_path/encrypted
    run_rclone_if_found lsf --dirs-only "$root" >"$scratch/decrypted"
    has_own_files || check_key
}

has_own_files() { grep -qxE '(index|backups|lists|data)/' "$scratch/decrypted"; }

# Lists the cluster's directory as it is stored, for has_entry. Directories end with a slash.
read_entries() {
    case $cluster_path in
    /*) [ ! -e "$cluster_path" ] || ls -pL "$cluster_path/" || fail "cannot read $cluster_path" ;;
    *) run_rclone_if_found lsf "$cluster_path" ;;
    esac >"$scratch/stored-entries"
}

has_entry() { grep -qxE "$1" "$scratch/stored-entries"; }

# Without a key, an encrypted store looks empty. Call this before that is believed.
refuse_missing_key() {
    if is_encrypted; then return; fi
    read_entries
    ! has_entry 'index|encrypted/' || fail_missing_key
}

fail_missing_key() { fail "the backups in this store are encrypted: give their key with --encrypt-key-from"; }

# key_check SALT: prints a word that is encrypted with the salt and the key. rclone uses scrypt.
key_check() (
    obscure_key "$1"
    run_rclone cryptdecode --reverse "$root" quorate >"$scratch/key-check"
    awk '{ print $NF }' "$scratch/key-check" | grep -xE '[0-9a-v]{26}' || fail "rclone cannot compute the key check"
)

# Sets $marker to `SALT CHECK`, or to nothing if the marker is lost, half written or damaged.
read_marker() {
    marker=
    has_entry index || return 0
    case $cluster_path in
    /*) cat "$cluster_path/index" ;;
    *) run_rclone cat "$cluster_path/index" ;;
    esac >"$scratch/marker"
    marker=$(sed -nE 's/^key-check-1 ([0-9a-f]{32} [0-9a-v]{26}) ([0-9]+)$/\1,\2/p' "$scratch/marker")
    if [ "$(marker_sum "${marker%,*}")" = "${marker#*,}" ]; then marker=${marker%,*}; else marker=; fi
}

marker_sum() { echo "$1" | cksum | cut -d ' ' -f 1; }

# Fails unless the store is empty or has this key. Sets $marker.
check_key() {
    read_entries
    # In a bucket, a file and a directory can have the same name.
    ! has_entry index/ || ! has_entry index ||
        fail "the file $CLUSTER/index hides backups that are not encrypted: remove only that file," \
            "with \`rclone deletefile\`, and use another --store for encrypted backups"
    ! has_entry index/ ||
        fail "this store has backups that are not encrypted: read them without --encrypt-key-from," \
            "and use another --store for encrypted ones"
    read_marker
    if [ -n "$marker" ]; then
        own_check=$(key_check "${marker% *}") || exit
        [ "$own_check" != "${marker#* }" ] || return 0
    elif has_own_files || ! has_entry encrypted/; then
        return 0
    else
        # An emptied store may keep its directories. Every backup has a record at this depth.
        run_rclone_if_found lsf -R --files-only --max-depth 2 "$crypt_path" >"$scratch/other-records"
        [ -s "$scratch/other-records" ] || return 0
    fi
    fail "wrong key: the backups in this store are encrypted with another key than that of --encrypt-key-from"
}

# Fails unless a backup with this key, or with none, belongs in the store.
check_store_for_backup() {
    refuse_missing_key
    is_encrypted || return 0
    # A name of 143 bytes still fits in 255 when encrypted. The longest is a pin's damage mark,
    # with the tag, 29 bytes, and a token of up to 39 digits.
    [ "$(printf %s "${TAG-}" | wc -c)" -le 64 ] ||
        fail "the tag of an encrypted backup has at most 64 characters: use a shorter --label or job id"
    # Otherwise open_encrypted has just done it.
    if has_own_files; then check_key; fi
}

# Makes the store ready for a backup. The marker takes the place of the directory `index`, so that
# no version of quorate can begin a plain backup. No file depends on it, so it may be replaced.
prepare_store() {
    check_store_for_backup
    is_encrypted || return 0
    if has_entry staging/; then
        find "$cluster_path/staging" -mindepth 1 -maxdepth 1 -mtime +0 -exec rm -rf {} + 2>/dev/null || :
    fi
    [ -z "$marker" ] || return 0
    salt=$(random_suffix)$(random_suffix)
    own_marker="$salt $(key_check "$salt")" || exit
    mkdir "$scratch/new-marker"
    printf '%s\n' "These backups are encrypted. quorate reads them with --encrypt-key-from." \
        "key-check-1 $own_marker $(marker_sum "$own_marker")" >"$scratch/new-marker/index"
    # Another first backup may write its marker at the same time.
    if has_entry index; then set -- --ignore-times; else set -- --ignore-existing; fi
    run_rclone copy "$@" "$scratch/new-marker" "$cluster_path"
    case $cluster_path in /*) sync "$cluster_path/index" "$cluster_path" 2>/dev/null || sync ;; esac
    read_entries
    read_marker
    if [ "$marker" = "$own_marker" ]; then
        has_entry index/ || return 0
        # A plain backup has begun meanwhile, and the marker would hide it.
        run_rclone deletefile "$cluster_path/index"
    fi
    check_key
}

# put_encrypted_records LOCAL_FILE_OR_DIRECTORY DIRECTORY: for a store in a directory. Each file
# is renamed into place: equal records differ once encrypted, and two writers would mix them.
put_encrypted_records() (
    target=$crypt_path crypt_path=$cluster_path/staging/$(random_suffix)
    run_rclone copy --no-traverse "$1" "$root/$2"
    [ -d "$crypt_path" ] || exit 0
    cd "$crypt_path" || exit
    find . -type f -printf '%h\n' | sort -u | while read -r place; do
        mkdir -p "$target/$place" || exit
        find "$place" -maxdepth 1 -type f -exec sync {} + 2>/dev/null || sync
        find "$place" -maxdepth 1 -type f -exec mv -f -t "$target/$place" {} + || exit
        sync "$target/$place" 2>/dev/null || sync
    done || fail "cannot write to $target"
    cd / && rm -rf "$crypt_path"
)

# Succeeds if rclone has just failed only over files that do not decrypt, and then writes their
# names to $scratch/undecryptable. Old releases call a file that is cut off an `unexpected EOF`.
only_undecryptable() {
    is_encrypted && awk '
        !sub(/^[0-9\/]+ [0-9:]+ /, "") { next }
        {
            is_damage = !/:\/\// && (/failed to authenticate decrypted block|bad magic string/ ||
                /too short to be encrypted|truncated block header|: unexpected EOF$/)
            has_ended = is_damage && /^(NOTICE: )?Failed to /
        }
        !sub(/^ERROR : /, "") { next }
        /^Attempt [0-9]+\/[0-9]+ failed/ { is_outdated = 1; next }
        is_outdated { count = has_other = is_outdated = 0 }
        is_damage && /^[^ :]+: [Ff]ailed to / { name[++count] = substr($1, 1, length($1) - 1); next }
        { has_other = 1 }
        END {
            if (!has_ended || has_other || !count) exit 1
            for (at = 1; at <= count; at++) if (!seen[name[at]]++) print name[at]
        }' "$scratch/log" >"$scratch/undecryptable"
}
