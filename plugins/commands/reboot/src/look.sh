# Says which boot this is, and which file systems of devices are mounted. With a command's words it
# says first whether that command can reboot the machine, as far as that can be told.
# C* impact: none
if [ $# -gt 0 ]; then
  command -v "$1" >/dev/null 2>&1 || fail "$1 not found (PATH is $PATH); set another command with --reboot-command"
  case ${1##*/} in
  sudo)
    sudo=$1
    shift
    why=$("$sudo" -n -l "$@" 2>&1 >/dev/null) ||
      fail "sudo doesn't let $(id -un) run this without a password or a terminal: $*${why:+ ($why)}"
    ;;
  systemctl | reboot | shutdown)
    [ "$(id -u)" = 0 ] ||
      pkcheck --action-id org.freedesktop.login1.reboot --process $$ >/dev/null 2>&1 ||
      fail "$(id -un) may not reboot this machine; use --sudo, or --reboot-command 'sudo -n $*'"
    ;;
  esac
fi
printf 'boot %s\n' "$boot"
# What a start of the machine mounts: as /etc/fstab lists it, and as systemd has units for it.
etc=${QUORATE_TEST_PROC:-/etc}
# decode TEXT: undoes the escapes of fstab and /proc/mounts, such as \040 for a blank.
decode() {
  case $1 in
  *\\*) printf '%b' "$(printf '%s\n' "$1" | sed 's/\\012/?/g; s/\\/\\0/g')" ;;
  *) printf '%s' "$1" ;;
  esac
}
mounted=$(while read -r device point rest; do decode "$point" && echo; done <"$proc/mounts")
# resolve PATH: prints a mount point as the kernel names it, without links, `..` or extra slashes.
# A path that the kernel lists is not touched, since a dead network mount would hang.
resolve() {
  plain=$(printf '%s\n' "$1" | sed 's|//*|/|g; s|\(.\)/$|\1|')
  if printf '%s\n' "$mounted" | grep -qxF -e "$plain"; then
    printf '%s\n' "$plain"
  else
    readlink -f "$plain" 2>/dev/null || printf '%s\n' "$plain"
  fi
}
[ ! -r "$etc/fstab" ] || while read -r device point kind options rest || [ -n "$device" ]; do
  point=$(decode "$point")
  case ,$options, in
  # Mounted when somebody looks.
  *,x-systemd.automount,*) [ -d "$point/." ] ;;
  *,noauto,*) continue ;;
  esac
  case $device:$kind in
  '#'* | :* | *:swap) ;;
  /dev/* | [A-Z]*=*) printf 'listed %s %s\n' "$kind" "$(resolve "$point")" ;;
  *) printf 'unit %s %s\n' "$kind" "$(resolve "$point")" ;;
  esac
done <"$etc/fstab"
for unit in "$etc"/systemd/system/*.mount /run/systemd/generator*/*.mount /usr/lib/systemd/system/*.mount; do
  [ -r "$unit" ] || continue
  while read -r line; do
    case $line in Where=*) printf 'unit - %s\n' "$(resolve "${line#Where=}")" ;; esac
  done <"$unit"
done
while read -r device point kind rest; do
  case $point in *\\*) point=$(decode "$point") ;; esac
  case $device:$kind in
  *:zfs) printf 'mount %s %s\nunit %s %s\n' "$kind" "$point" "$kind" "$point" ;;
  /dev/*) printf 'mount %s %s\n' "$kind" "$point" ;;
  esac
done <"$proc/mounts"
