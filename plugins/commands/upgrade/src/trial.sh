# Tries the new release's start-up on a copy of the configuration, and changes nothing of the node's
# installation: `try ID YAML script|tarball|apt|dnf LINK`. The input is the config script, if any.
# `isolated_text` and `launch_text` print isolated.sh and launch.sh.
state=$HOME/.quorate-upgrade/$2 yaml=$3 way=$4 link=$5
root=${QUORATE_TEST_ROOT:-}
umask 077
(umask 077 && mkdir -p "$state")
work=$(mktemp -d "${TMPDIR:-/var/tmp}/quorate-trial.XXXXXX")
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
mkdir "$work/tmp"
cat >"$work/script"
launch_text >"$work/launch"

# $conf is the copy. $home is the new installation, which will lie at $installed.
conf=$work/conf home='' installed='' unpacked=''

stage_tarball() {
  home=$work/home installed=$link unpacked=$link-$VERSION
  cp -a "$unpacked/." "$home"
  if same_file "$link/conf" "$CONF_DIR"; then
    conf=$home/conf
    if [ -L "$link/conf" ] || [ -L "$conf" ]; then rm -rf "$conf"; fi
    # An earlier attempt may have left links to live files here.
    [ ! -d "$conf" ] || find "$conf" -type l -exec rm {} +
  fi
  mkdir -p "$conf"
  cp -RLp "$CONF_DIR/." "$conf"
}

unpack() {
  mkdir "$2"
  for file in "$root/var/cache/quorate/$1"/*; do
    case $way:$file in
    apt:*.deb) dpkg-deb -x "$file" "$2" ;;
    # Some tools that build packages store absolute names, which cpio would write to the live files.
    dnf:*.rpm) rpm2cpio "$file" | (cd "$2" && cpio -idm --quiet --no-absolute-filenames) ;;
    esac
  done
  [ -d "$2/usr/share/cassandra" ] || fail "the packages of $1 can't be unpacked"
}

# Both package managers replace the files that the operator hasn't changed, and keep the others.
stage_package() {
  old=$work/old new=$work/new share=usr/share/cassandra
  unpack "$FROM_VERSION" "$old"
  unpack "$VERSION" "$new"
  home=$new/$share installed=$root/$share
  cmp -s "$old/$share/cassandra.in.sh" "$installed/cassandra.in.sh" ||
    echo "replaced $installed/cassandra.in.sh"
  (cd "$installed" && find . -path ./data -prune -o -path ./logs -prune -o ! -type d -print) |
    while IFS= read -r file; do
      if [ -e "$old/$share/$file" ] || [ -e "$home/$file" ] || [ -L "$home/$file" ]; then continue; fi
      mkdir -p "$home/${file%/*}"
      cp -Pp "$installed/$file" "$home/$file"
    done
  cp -RLp "$CONF_DIR/." "$conf"
  case $way in
  apt) etc=etc/cassandra beside=dpkg-dist ;;
  dnf) etc=etc/cassandra/default.conf beside=rpmnew ;;
  esac
  same_file "$root/$etc" "$CONF_DIR" || return 0
  (cd "$new/$etc" && find . -type f) | while IFS= read -r file; do
    target=$conf/$file
    if [ -e "$target" ] && ! cmp -s "$target" "$old/$etc/$file"; then target=$target.$beside; fi
    mkdir -p "${target%/*}"
    cp -p "$new/$etc/$file" "$target"
  done
}

case $way in
script) cp -RLp "$CONF_DIR/." "$conf" ;;
tarball) stage_tarball ;;
*) stage_package ;;
esac
sed -n 's/^-Xmx/old-heap /p' "$CONF_DIR/$TRIAL_OLD_OPTIONS" 2>/dev/null || :

# A config script is written for a stopped node, so it runs only where it can change nothing else.
if [ -s "$work/script" ]; then
  isolated_text >"$work/isolated"
  set -- --mount --propagation private --pid --fork --mount-proc --net --ipc --uts
  [ "$(id -u)" = 0 ] || set -- "$@" --map-root-user
  unshare "$@" sh "$work/isolated" "$work" "$conf" "$yaml" "$home" "$installed" "$unpacked" \
    2>"$work/errors" || :
  if [ -f "$work/yaml" ]; then
    cp "$work/yaml" "$state/trial.yaml"
    echo "yaml $state/trial.yaml"
    exit
  fi
  echo "doubt the script cannot be isolated from the running node ($(tail -n 1 "$work/errors"))"
fi
sh "$work/launch" "$work" "$conf" "$home" "$installed"
