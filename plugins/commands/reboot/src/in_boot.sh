# Runs a command in this boot of the machine, and in no other.
[ "$boot" = "$1" ] || fail "the machine has rebooted in the meantime"
shift
exec "$@"
