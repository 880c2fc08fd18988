# `fetch TOOL` downloads the packages of $VERSION and $FROM_VERSION; `install TOOL` installs those
# of $VERSION. The way back then needs no repository, which often lists only its newest release.
# `new-java TOOL` names the packages of Java that the install would add.
# $FROM_VERSION is empty on a new host.
cache=${QUORATE_TEST_ROOT:-}/var/cache/quorate
policy=${QUORATE_TEST_ROOT:-}/usr/sbin/policy-rc.d
# Ubuntu's needrestart would restart other services after the install.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
umask 022

tool=$2 names=cassandra
case $tool in
apt) dpkg-query -W -f '${Status}' cassandra-tools 2>/dev/null | grep -q ' installed$' ;;
dnf) rpm -q cassandra-tools >/dev/null 2>&1 ;;
esac && names="$names cassandra-tools"

download() {
  [ ! -d "$cache/$1" ] || return 0
  rm -rf "$cache/$1.part"
  mkdir -p "$cache/$1.part"
  for name in $names; do
    case $tool in
    apt) (cd "$cache/$1.part" && apt-get -q download "$name=$1") ;;
    dnf) dnf -q --disableplugin=versionlock download --destdir "$cache/$1.part" "$name-$1" ;;
    esac || fail "$tool can't download $name $1; add its repository, or put the packages into $cache/$1"
  done
  mv "$cache/$1.part" "$cache/$1"
}

# If a repository lists a package, apt downloads it from there even though it is given the file,
# unless the file is in apt's cache. This cache is ours, so `apt-get clean` does not empty it.
apt_install() {
  archives=$cache/$VERSION/archives
  mkdir -p "$archives/partial"
  ln -sf "$cache/$VERSION"/*.deb "$archives"
  apt-get -qy -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=300 --allow-downgrades \
    -o Dir::Cache::archives="$archives" --allow-change-held-packages --no-remove \
    install "$@" "$cache/$VERSION"/*.deb
}

dnf_install() {
  dnf -qy --disableplugin=versionlock install "$@" "$cache/$VERSION"/*.rpm
}

allow_starts() {
  if grep -qs 'quorate upgrade' "$policy"; then rm "$policy"; fi
  [ ! -e "$policy.quorate" ] || mv "$policy.quorate" "$policy"
}

# Debian's package starts the service unless policy-rc.d answers 101.
forbid_starts() {
  allow_starts # An install that was killed has left its policy.
  trap allow_starts EXIT
  trap 'exit 1' HUP INT TERM
  [ ! -e "$policy" ] || mv "$policy" "$policy.quorate"
  printf '#!/bin/sh\n# quorate upgrade removes this file after its install.\nexit 101\n' >"$policy"
  chmod 755 "$policy"
}

case $1:$tool in
fetch:*)
  [ "$tool" != apt ] || apt-get -qq update
  download "$VERSION"
  [ -z "$FROM_VERSION" ] || download "$FROM_VERSION"
  if [ "$tool" = apt ]; then apt_install --download-only; else dnf_install --downloadonly; fi
  ;;
new-java:apt) apt_install --download-only --simulate | sed -nE 's/^Inst ([^ ]*(jre|jdk)[^ ]*) [(].*/\1/p' ;;
new-java:dnf)
  # With -q, dnf wouldn't list what it has to install.
  LC_ALL=C dnf -y --disableplugin=versionlock install --downloadonly "$cache/$VERSION"/*.rpm |
    sed -nE '/^Installing/,/^(Upgrading|Transaction)/s/^ +(java-[0-9][^ ]*).*/\1/p'
  ;;
install:apt)
  forbid_starts
  # After a dpkg that was killed, apt installs neither release. If this fails, apt tells why.
  [ -z "$(ls "${QUORATE_TEST_ROOT:-}/var/lib/dpkg/updates")" ] || dpkg --force-confold --configure -a || :
  apt_install
  apt-mark hold $names
  ;;
install:dnf)
  dnf_install
  if dnf -q versionlock list 2>/dev/null | grep -q cassandra; then
    dnf -q versionlock delete $names
    dnf -q versionlock add $names
  fi
  ;;
esac
