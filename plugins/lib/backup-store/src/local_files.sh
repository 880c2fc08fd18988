# Hashes and links many files on the node. Needs store.sh.
# shellcheck disable=SC2154 # open_store sets $scratch and $priority, choose_sha256 $sha256.

# From this size on, a file is worth a process of its own for its digest.
# shellcheck disable=SC2034 # The other scripts use it.
large_bytes=4194304

# hash_large_files DIRECTORY FILE_OF_NAMES: prints `SHA256 NAME` for each file, in any order.
hash_large_files() {
    [ -s "$2" ] || return 0
    choose_sha256
    if [ "$sha256" = sha256sum ]; then
        # It is nearly as fast as openssl.
        run_rclone hashsum sha256 --copy-links --checkers 2 --files-from-raw "$2" "$1"
    else
        : >"$scratch/large-digests"
        # shellcheck disable=SC2086 # Commands with their options.
        (cd "$1" && $priority xargs -n 1 -P 2 $sha256) <"$2" >>"$scratch/large-digests" ||
            fail "cannot read a file to compute its SHA-256"
        # openssl reports no failed write, and an object without a digest would count as missing.
        [ "$(wc -l <"$scratch/large-digests")" = "$(wc -l <"$2")" ] ||
            fail "cannot write the digests to $scratch: is its disk full?"
        tr -d '*' <"$scratch/large-digests"
    fi
}

# make_files DIRECTORY: reads lines `link|symlink|copy NAME SOURCE`, and makes each file there.
# Without a perl that runs, that takes a process for each.
make_files() (
    cd "$1" || exit
    if perl -e 1 </dev/null 2>/dev/null; then
        exec perl -ne '
            sub copy {
                open(my $from, "<:raw", $_[0]) or return;
                open(my $to, ">:raw", $_[1]) or return;
                while ($count = read $from, $block, 1 << 20) { print $to $block or return }
                defined $count and close $to;
            }
            chomp;
            ($how, $name, $source) = split / /, $_, 3;
            ($how eq "link" ? link($source, $name) : $how eq "copy" ? copy($source, $name) : symlink($source, $name))
                or die "cannot create $name: $!\n"'
    fi
    while read -r how name source; do
        case $how in
        link) ln "$source" "$name" ;;
        copy) cp "$source" "$name" ;;
        *) ln -s "$source" "$name" ;;
        esac || exit
    done
)
