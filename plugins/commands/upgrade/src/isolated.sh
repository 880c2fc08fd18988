# Runs the config script, and then launch.sh, in namespaces of their own: `WORK CONF YAML HOME
# INSTALLED UNPACKED`, as in trial.sh. The copies appear at the real paths. All other files are
# read-only, and no other process, no socket of /run and no network is in reach.
# This guards against a script's side effects. It is no defence against a hostile script.
set -eu
work=$1 conf=$2 yaml=$3 home=$4 installed=$5 unpacked=$6

mounts=$(cut -d ' ' -f 5,6 /proc/self/mountinfo)
mount -n --bind "$work" "$work"
printf '%s\n' "$mounts" | while read -r point flags; do
  case $flags in ro*) continue ;; esac
  case $point in *\\*) point=$(printf '%b' "$(printf '%s' "$point" | sed 's/\\/\\0/g')") ;; esac
  # With `bind`, only this namespace's view changes. A user namespace may not drop the other flags.
  mount -n -o "remount,bind,ro${flags#rw}" "$point" "$point" 2>/dev/null && continue
  case $point in /proc/* | /sys/* | /dev/* | /run/*) continue ;; esac
  if [ -e "$point" ]; then
    echo "$point can't be made read-only" >&2
    exit 1
  fi
done
[ ! -d /run ] || mount -n -t tmpfs tmpfs /run
mount -n --bind "$conf" "$CONF_DIR"
for place in "$installed" "$unpacked"; do
  [ -z "$place" ] || mount -n --bind "$home" "$place"
done

# With these capabilities, root could make a mount writable again, or change the kernel's state.
drop=-sys_admin,-sys_module,-sys_rawio,-sys_time
set -- setpriv --bounding-set "$drop" --inh-caps "$drop"
"$@" true

cd "$work/tmp"
umask 022
interpreter=$(sed -n '1s/^#! *//p' "$work/script")
status=0
# shellcheck disable=SC2086 # The first line may give its interpreter an option.
TMPDIR=$work/tmp "$@" ${interpreter:-sh} "$work/script" </dev/null >/dev/null 2>"$work/said" ||
  status=$?
# A script without `set -e` goes on after a write that was refused.
if [ "$status" != 0 ] || [ -s "$work/said" ]; then
  echo "doubt on a copy of the configuration, it exited with status $status ($(tail -n 1 "$work/said" | cut -c 1-200))"
fi
sh "$work/launch" "$work" "$CONF_DIR" "$installed" "$installed"
cat "$yaml" >"$work/yaml.part"
mv "$work/yaml.part" "$work/yaml"
