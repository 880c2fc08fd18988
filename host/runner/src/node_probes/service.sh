# Checks whether this login can stop and start Cassandra with the words of --service, given as "$@".
# Prints a line for each finding: "service", the kind, the text and the fix, separated by tabs.
#
# The words may come from a plugin, so the program that they name is never run: only sudo,
# systemctl and pkcheck are, from the PATH. No service is stopped, and none that is stopped starts.
LC_ALL=C
export LC_ALL
# Tests put a node's /etc, /run and /sbin below this directory.
system=${QUORATE_TEST_PROC:-}
uid=$(id -u)
login=$(id -un 2>/dev/null) || login=$uid
other="set --service to the command that stops and starts Cassandra, such as 'systemctl {verb} cassandra'"
use_sudo="add --sudo, or name a command that sudo allows: --service 'sudo -n systemctl {verb} cassandra'"

# report KIND TEXT FIX. The kinds "missing" and "denied" are certain to fail, "unchecked" is not.
report() {
  printf 'service\t%s\t%s\t%s\n' "$1" "$(printf %s "$2" | tr '\t\n' '  ')" "$3"
}

# report_sudo OUTPUT COMMAND. Passes on a refusal of sudo, whose cause the host reads from OUTPUT.
report_sudo() {
  printf 'service\tsudo'
  for field in "$login" "${user:-root}" "$2" "$1"; do
    printf '\t%s' "$(printf %s "$field" | tr '\t\n' '  ')"
  done
  echo
}

unchecked() {
  report unchecked "cannot check that $login may stop and start Cassandra: $1" \
    "try it on one node first, with --stop-after 1"
}

# locate PROGRAM DIRECTORIES. Prints the program's path; unlike `command -v`, never a builtin.
locate() (
  case $1 in
  */*) [ -f "$1" ] && [ -x "$1" ] && printf '%s\n' "$1" ;;
  *)
    set -f
    IFS=:
    for directory in $2; do
      if [ -f "${directory:-.}/$1" ] && [ -x "${directory:-.}/$1" ]; then
        printf '%s\n' "${directory:-.}/$1"
        exit 0
      fi
    done
    exit 1
    ;;
  esac
)

# is_same FILE FILE
is_same() {
  # shellcheck disable=SC3013 # dash, bash and BusyBox have it.
  [ "$1" -ef "$2" ]
}

# check_unit SCOPE UNIT [INIT_SCRIPT]
check_unit() {
  if ! shown=$(systemctl "$1" show -p LoadState -p ActiveState -- "$2" 2>&1); then
    case $via_sudo:$shown in
    *'not been booted with systemd'* | :*'Failed to connect to'*)
      report missing "systemctl fails for $login: $shown" "$other"
      ;;
    *) unchecked "systemctl show $2: $shown" ;;
    esac
    return
  fi
  state=$(printf '%s\n' "$shown" | sed -n 's/^LoadState=//p')
  case ${3:+script}:$state in
  *:loaded) ;;
  :not-found) report missing "systemd has no unit $2" "$other" && return ;;
  *:masked | *:bad-setting) report missing "the unit $2 cannot start: it is $state" "$other" && return ;;
  *) unchecked "systemd shows the unit $2 as '$state'" && return ;;
  esac
  [ -z "$is_root" ] && [ "$1" = --system ] || return 0
  # Some distributions run the init script itself, which may not need root.
  if [ -n "$via_sudo" ] || { [ -n "${3:-}" ] && ! grep -Eqs 'init-functions|init\.d/functions' "$3"; }; then
    unchecked "the service is not controlled as root"
    return
  fi
  ! pkcheck --action-id org.freedesktop.systemd1.manage-units --process $$ >/dev/null 2>&1 || return 0
  # A polkit rule for one unit can only be tested by a request.
  # Starting an active unit leaves it as it is.
  case $shown in
  *ActiveState=active*) ;;
  *) unchecked "the unit $2 is not active, and polkit does not allow all units" && return ;;
  esac
  said=$(systemctl --no-ask-password --job-mode=fail start -- "$2" 2>&1) && return
  case $said in
  *'Access denied'* | *'uthentication required'*)
    report denied "$login may not stop and start the unit $2" "$use_sudo"
    ;;
  *) unchecked "$said" ;;
  esac
}

# check_init_script FILE
check_init_script() {
  [ -z "$is_root" ] || return 0
  # A script that changes to another account needs root, unless it provides for this login.
  if [ -z "$via_sudo" ] && grep -Eqs '^[^#]*(start-stop-daemon|runuser|[[:space:]/]su[[:space:]])' "$1" &&
    ! grep -Eqs 'sudo|id -u|whoami|UID' "$1" &&
    ! grep -Fqsw -e "$login" "$1" "$system/etc/default/${1##*/}"; then
    report denied "$login may not stop and start Cassandra: $1 needs root" "$use_sudo"
  else
    unchecked "$1 is not run as root"
  fi
}

# check_service NAME
check_service() {
  script=
  for file in "$system/etc/init.d/$1" "$system/etc/rc.d/init.d/$1"; do
    [ ! -f "$file" ] || script=$file
  done
  if [ -d "$system/run/systemd/system" ]; then
    check_unit --system "$1" "$script"
  elif [ -n "$script" ]; then
    check_init_script "$script"
  elif [ -d "$system/etc/init.d" ] && [ ! -f "$system/etc/init/$1.conf" ]; then
    report missing "there is no service $1 in /etc/init.d" "$other"
  else
    unchecked "the service $1 has neither a systemd unit nor an init script"
  fi
}

check_systemctl() {
  scope=--system units=
  for word; do
    case $word in
    --user | --system) scope=$word ;;
    -q | --quiet | --no-block | --no-ask-password | --no-pager | --) ;;
    -* | *[\*\?\[\ ]*) unchecked "systemctl is given $word" && return ;;
    *) units="$units $word" ;;
    esac
  done
  if [ "$scope:$via_sudo" = --user:yes ] || [ "$units" = "${units#' stop '}" ]; then
    unchecked "systemctl $* is not a plain stop of a unit"
    return
  fi
  for unit in ${units#' stop '}; do
    check_unit "$scope" "$unit"
  done
}

# check_program PATH ARGUMENT...
check_program() {
  path=$1
  shift
  case ${path##*/}:$path in
  systemctl:*)
    if is_same "$path" "$(locate systemctl "$PATH")"; then
      check_systemctl "$@"
      return
    fi
    ;;
  service:*)
    for directory in /usr/sbin /sbin /usr/bin; do
      if [ "${2:-}" = stop ] && is_same "$path" "$system$directory/service"; then
        check_service "$1"
        return
      fi
    done
    # A replacement of `service`, as containers have. Root may do whatever it does.
    [ -z "$is_root" ] || return 0
    ;;
  *:*/etc/init.d/* | *:*/etc/rc.d/init.d/*)
    check_init_script "$path"
    return
    ;;
  esac
  unchecked "quorate does not know what ${path##*/} does"
}

# Asks sudo about "$@", which are its options and a command, and then checks that command.
check_sudo() {
  user='' group=''
  while [ $# -gt 0 ]; do
    case $1 in
    -n | --non-interactive | -E | --preserve-env | -H | --set-home | -nE | -En | -nH | -Hn | --) ;;
    -u | --user) user=${2:-} && shift ;;
    -g | --group) group=${2:-} && shift ;;
    --user=*) user=${1#*=} ;;
    -* | *=*) unchecked "sudo is given ${1%%=*}" && return ;;
    *) break ;;
    esac
    [ $# -eq 0 ] || shift
  done
  if ! said=$(sudo -n -l ${user:+-u "$user"} ${group:+-g "$group"} -- "$@" 2>&1); then
    case $said in
    *'command not found'*) report missing "sudo does not find $1" "$other" ;;
    *[Uu]sage:*) unchecked "this sudo cannot list what it allows" ;;
    *) report_sudo "$said" "$*" ;;
    esac
    return
  fi
  # The list also has commands that need a password. `-v` succeeds if none does.
  if [ "$uid" != 0 ] && ! refusal=$(sudo -n -v 2>&1); then
    case $(sudo -n -ll ${user:+-u "$user"} ${group:+-g "$group"} -- "$@" 2>&1) in
    *'!authenticate'*) ;;
    *'Sudoers entry'*) report_sudo "$refusal" "$*" && return ;;
    *) unchecked "sudo may ask for a password" ;;
    esac
  fi
  [ "$verb" = stop ] || return 0
  via_sudo=yes
  case $user in '' | root | '#0') is_root=yes ;; *) is_root='' ;; esac
  # sudo prints the command with the path that it found.
  path=$(printf '%s\n' "$said" | sed -n 's/^\(\/[^ ]*\).*/\1/p' | tail -n 1)
  [ -n "$path" ] || path=$1
  shift
  check_program "$path" "$@"
}

# Checks "$@" with $verb in place of {verb}.
check_command() {
  via_sudo='' is_root=''
  [ "$uid" != 0 ] || is_root=yes
  for word; do
    while [ "$word" != "${word#*'{verb}'}" ]; do
      word=${word%%'{verb}'*}$verb${word#*'{verb}'}
    done
    shift
    set -- "$@" "$word"
  done
  program=$1
  shift
  if ! path=$(locate "$program" "$PATH"); then
    [ "$program" != "$absent" ] || return 0
    absent=$program
    if [ -z "$is_root" ] && path=$(locate "$program" "$system/usr/sbin:$system/sbin"); then
      # Debian keeps `service` off an ordinary PATH. If root would fail too, that is said instead.
      is_root=yes
      check_program "$path" "$@" | grep '^service.missing' ||
        report denied "$program is not in the PATH of $login, only in root's" "$use_sudo"
    else
      case $program in
      */*) report missing "$login cannot find the program $program" "$other" ;;
      *) report missing "$program isn't in the PATH of $login" "$other" ;;
      esac
    fi
    return
  fi
  if [ "${program##*/}" = sudo ] && is_same "$path" "$(locate sudo "$PATH")"; then
    check_sudo "$@"
  elif [ "$verb" = stop ]; then
    check_program "$path" "$@"
  fi
}

absent=/
for verb in stop start; do
  check_command "$@"
done
printf 'service\tend\n'
