# Compares Data.db files with their Digest.crc32, in the read that computes their SHA-256. The
# digest covers the bytes on the disk, also of a compressed table.
# shellcheck disable=SC2154 # backup.sh sets $work, and $checker is check_sstables.py.

# A corrupt file has this in place of its SHA-256, so that no copy ever passes a check.
no_sha256=0000000000000000000000000000000000000000000000000000000000000000

# check_sstables FILE_OF_PATHS: prints `SHA256 ok|corrupt` for each, in the same order. Without
# python3, a stale digest cannot be ruled out. The word is then `differs`, and spares older backups.
check_sstables() {
    [ -s "$1" ] || return 0
    if python3 -IS -c 'import concurrent.futures, hashlib, typing, zlib' 2>/dev/null; then
        # shellcheck disable=SC2086 # A command with its options.
        ${priority-} python3 -IS -c "$checker" "$work/checked-bytes" <"$1"
        return
    fi
    choose_sha256
    rm -f "$work/pipe"
    mkfifo "$work/pipe"
    while IFS= read -r sstable; do check_sstable "$sstable"; done <"$1"
}

check_sstable() {
    bytes=$(stat -c %s "$1")
    [ -r "$1" ] || fail "cannot read $1"
    $sha256 <"$work/pipe" >"$work/sha256" &
    crc=$(tee "$work/pipe" <"$1" | crc32_in_hex "$bytes")
    wait $!
    [ -n "$crc" ] || fail "cannot compute a CRC-32: install python3 on this node"
    recorded_crc=$(tr -d '\0 \r' <"${1%Data.db}Digest.crc32")
    case $recorded_crc in '' | "$((0x$crc))") result=ok ;; *) result=differs ;; esac
    echo "$(cut -c -64 "$work/sha256") $result"
    echo "$bytes" >>"$work/checked-bytes"
}

# crc32_in_hex BYTES: gzip starts faster, and rclone reads faster. An old one reads no pipe.
crc32_in_hex() {
    if [ "$1" -ge 4194304 ] && echo | rclone hashsum crc32 --config '' >/dev/null 2>&1; then
        rclone hashsum crc32 --config '' | cut -c -8
    else
        gzip -1 | tail -c 8 | od -An -tx1 | awk '{ print $4 $3 $2 $1 }'
    fi
}

checked_bytes() { sum_column 1 "$work/checked-bytes"; }

# print_corrupt LIST: prints `corrupt PATH` for the first hundred corrupt files.
print_corrupt() { awk -v none="$no_sha256" '$1 == none "" && count++ < 100 { print "corrupt", $3 }' "$1"; }
