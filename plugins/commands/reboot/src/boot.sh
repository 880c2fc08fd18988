# Tells one boot from another, in `boot`. A container has the boot id of its host, and a first
# process of its own. QUORATE_TEST_PROC is for tests that have a node start anew without its
# machine.
proc=${QUORATE_TEST_PROC:-/proc}
fail() {
  printf '%s\n' "$*" >&2
  exit 1
}
since() { boot=$boot:${20:-}; }
{ read -r boot <"$proc/sys/kernel/random/boot_id"; } 2>/dev/null ||
  fail "cannot read $proc/sys/kernel/random/boot_id, which is needed to detect the reboot"
first=
{ read -r first </proc/1/stat; } 2>/dev/null
since ${first##*) }
