# Each release lies in LINK-VERSION, and LINK points to the one in use.
# `check LINK DIR...` fails if the new release wouldn't find these directories or $CONF_DIR.
# `fetch LINK SHA256 URL DIR...` also unpacks $VERSION; without a URL the tarball was sent ahead.
# `install LINK` carries the configuration over and turns the link; `back LINK` only turns it.
# $FROM_VERSION is empty on a new host: LINK need not exist, and nothing is carried over.
verb=$1 link=$2
new=$link-$VERSION old=$link-$FROM_VERSION
umask 022
if [ -n "$FROM_VERSION" ] || [ -e "$link" ]; then
  [ -L "$link" ] || fail "$link isn't a symbolic link to the installation; set --link"
  real=$(cd -P "$link" && pwd)
  owner=$(stat -c %u:%g "$real")
elif [ "$(id -u)" = 0 ] && id cassandra >/dev/null 2>&1; then
  owner=cassandra:
else
  owner=$(id -u)
fi
# Links in the old installation that the new one gets too.
carried='conf data logs'

# Follows a path as the kernel does. Prints `/` when it passes $link, each name that it looks up in
# the installation's top directory, and `.` if it ends there.
steps() (
  rest=$1 hops=0
  cd /
  while [ -n "$rest" ]; do
    name=${rest%%/*}
    case $rest in */*) rest=${rest#*/} ;; *) rest= ;; esac
    case $name in
    '' | .) continue ;;
    ..) cd -P .. && continue ;;
    esac
    if same_file . "$real"; then printf '%s\n' "$name"; fi
    if [ -L "$name" ]; then
      [ $((hops += 1)) -le 40 ] || exit 0
      if [ "$name" = "${link##*/}" ] && same_file . "${link%/*}/"; then echo /; fi
      rest=$(readlink "./$name")/$rest
      case $rest in /*) cd / ;; esac
    else
      cd -P "./$name" 2>/dev/null || exit 0
    fi
  done
  if same_file . "$real"; then echo .; fi
)

# Whether a path uses more of the installation than the links that are carried over.
needs_installation() {
  steps "$1" | while IFS= read -r name; do
    case " $carried " in *" $name "*) [ ! -L "$real/$name" ] || continue ;; esac
    [ "$name" = / ] || echo yes
  done | grep -q yes
}

check() {
  for dir; do
    needs_installation "$dir" || continue
    fail "$dir is inside the installation, so $VERSION would not find it; set a directory outside $real" \
      "in cassandra.yaml, or make $link/data a link to one"
  done
  if needs_installation "$CONF_DIR" && ! steps "$CONF_DIR" | grep -qx /; then
    fail "$CONF_DIR belongs to the installation of $FROM_VERSION; set --conf-dir to a path below $link"
  fi
}

fetch() {
  sha256=$3 url=$4 file=$link-$3.tar.gz
  shift 4
  trap 'rm -rf "$file" "$new.part"' EXIT
  if [ -n "$FROM_VERSION" ]; then
    check "$@"
    [ -e "$old" ] || ln -s "$real" "$old"
    [ "$link" -ef "$old" ] || [ "$link" -ef "$new" ] || fail "$old isn't the installation that $link points to"
  fi
  if [ -e "$new" ]; then
    grep -qsx "$sha256" "$new/.sha256" || fail "$new already exists, and was not unpacked from this tarball"
    return
  fi
  [ -z "$url" ] || curl -fsSL --netrc-optional --retry 3 --speed-time 60 -o "$file" --url "$url"
  found=$(sha256sum <"$file")
  [ "${found%% *}" = "$sha256" ] || fail "the tarball has the checksum ${found%% *}, not $sha256"
  rm -rf "$new.part"
  mkdir "$new.part"
  tar -xzf "$file" -C "$new.part" --strip-components 1
  [ -f "$new.part/lib/apache-cassandra-$VERSION.jar" ] || fail "the tarball does not contain Cassandra $VERSION"
  cp -Rp "$new.part/conf" "$new.part/conf.dist"
  printf '%s\n' "$sha256" >"$new.part/.sha256"
  chown -R "$owner" "$new.part"
  mv "$new.part" "$new"
}

case $verb in
check)
  shift 2
  check "$@"
  exit
  ;;
fetch)
  fetch "$@"
  exit
  ;;
esac
[ -d "$new" ] || fail "$new does not exist"
if [ "$verb" = install ] && [ -n "$FROM_VERSION" ]; then
  # What the old installation keeps elsewhere stays there.
  for name in $carried; do
    [ -L "$old/$name" ] || continue
    [ -L "$new/$name" ] || [ ! -e "$new/$name" ] || mv -T "$new/$name" "$new/$name.unused"
    ln -sfn "$(readlink -f "$old/$name")" "$new/$name"
  done
  [ ! -d "$old/conf" ] || [ "$old/conf" -ef "$new/conf" ] || cp -a --remove-destination "$old/conf/." "$new/conf"
fi
ln -sfn "$new" "$link.next"
mv -T "$link.next" "$link"
