# Looks at a node's data, and exchanges it while the node is stopped: `VERB TAG DIR...`.
# No file is deleted. What has to go becomes a snapshot whose name no other run uses.
# C* impact: load
verb=$1 tag=$2
shift 2
aside=after-${tag#pre-}-$(date +%s)-$$

# Makes a directory with the owner of its parent, so that Cassandra can write to it.
make_dir() {
  [ -d "$1" ] || mkdir "$1"
  chown "$(stat -L -c %u:%g "${1%/*}")" "$1"
}

# Moves a table's live files away. Its secondary indexes are directories that begin with a dot.
set_aside() {
  make_dir "$1/snapshots"
  make_dir "$1/snapshots/$aside"
  move_content "$1" "$1/snapshots/$aside"
  for index in "$1"/.[!.]*; do
    [ -L "$index" ] && [ -d "$index" ] || continue
    make_dir "$1/snapshots/$aside/${index##*/}"
    move_content "$index" "$1/snapshots/$aside/${index##*/}"
  done
}

# Links to directories stay, and so does the lost+found of a mount point.
move_content() {
  find "$1/" -mindepth 1 -maxdepth 1 ! -name snapshots ! -name backups ! -name lost+found \
    ! \( -type l -xtype d \) -exec mv -t "$2" {} +
}

link_snapshot() {
  find "$1/snapshots/$tag" -mindepth 1 -maxdepth 1 ! -name manifest.json ! -name schema.cql \
    ! -name '.*' -exec cp -al -t "$1" {} +
  for index in "$1/snapshots/$tag"/.[!.]*; do
    [ ! -d "$index" ] || cp -al "$index/." "$1/${index##*/}/"
  done
}

case $verb in
formats)
  for dir; do [ -r "$dir/." ] || fail "$(id -un) can't read $dir; use --sudo"; done
  for dir; do printf '%s\n' "$dir"/*/*/*-Data.db "$dir"/*/*/.[!.]*/*-Data.db; done | sed -E '
    s|.*/||
    /^[*]/d
    s/^([a-z]{2})-[0-9]+-[a-z]+-Data.db$/\1/
    s/^([a-z]{2})-[0-9a-z_]{28}-[a-z]+-Data.db$/\1+uuid/
    s/.*-([a-z]{2})-[0-9]+-Data.db$/\1/
    s/.*-Data.db$/unknown/' | sort -u
  ;;
legacy-auth)
  # A dropped table leaves its directory and a snapshot, so only live SSTables count.
  for dir; do
    for table in credentials permissions users; do
      for file in "$dir/system_auth/$table"/*-Data.db "$dir/system_auth/$table"-*/*-Data.db; do
        [ ! -f "$file" ] || echo "system_auth.$table"
      done
    done
  done | sort -u
  ;;
full)
  { printf '%s\n' "$@" && data_volumes "$@"; } | while IFS= read -r dir; do
    free=$(free_kibibytes "$dir")
    [ -n "$free" ] || fail "cannot read the free space of $dir from df"
    [ "$free" -ge 1048576 ] || printf 'full %s\n' "$dir"
  done
  ;;
identify)
  # Two spellings of one directory get the same line.
  for dir; do stat -L -c %d:%i "$dir" 2>/dev/null || readlink -m "$dir"; done
  ;;
date-tiered)
  # A snapshot holds its table's definition. A comment there has its quotes doubled.
  for dir; do
    printf '%s\0' "$dir"/*/*/snapshots/"$tag"/schema.cql |
      xargs -0 grep -lsE "'class' *: *'(org[.]apache[a-z.]*)?DateTieredCompactionStrategy'" || :
  done | sed -E 's|.*/([^/]*)/([^/-]*)[^/]*/snapshots/[^/]*/schema.cql$|\1.\2|' | sort -u
  ;;
has-snapshot)
  for dir; do
    for file in "$dir"/system/local*/snapshots/"$tag"/*-Data.db; do [ ! -f "$file" ] || exit 0; done
  done
  fail "the snapshot $tag no longer exists"
  ;;
restore)
  refuse_broken_links "$@"
  for dir; do
    for table in "$dir"/*/*; do
      [ -d "$table" ] || continue
      # A link or a mount point may lead to the files of other programs.
      [ -d "$table/snapshots/$tag" ] || is_table "$table" || continue
      set_aside "$table"
      [ ! -d "$table/snapshots/$tag" ] || link_snapshot "$table"
    done
    sync -f "$dir"
  done
  data_volumes "$@" | while IFS= read -r volume; do sync -f "$volume"; done
  ;;
empty)
  for dir; do
    [ -d "$dir" ] || continue
    make_dir "$dir/$aside"
    find "$dir/" -maxdepth 1 -type f -exec mv -t "$dir/$aside" {} +
  done
  ;;
esac
