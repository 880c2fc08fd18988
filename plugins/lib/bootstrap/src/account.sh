# Finds the account of a Cassandra that does not run, and sets $account to its UID:GID. UNIT, LOG
# and CONF_DIR may name its service, its system.log and its configuration.
# shellcheck shell=sh

# take_account NAME: fails for root, and if the host has no such account.
take_account() {
  [ -n "$1" ] && account=$(id -u -- "$1" 2>/dev/null) && [ "$account" != 0 ] &&
    account=$account:$(id -g -- "$1")
}

# take_owner PATH...: takes the first owner that is not root.
take_owner() {
  account=$(stat -L -c %u:%g -- "$@" 2>/dev/null | grep -v -m 1 '^0:')
}

# find_account DIR...: goes by the files that Cassandra has made, then by its unit, and then by its
# directories. Root comes last, because somebody may have started Cassandra by hand.
find_account() {
  has_run=
  for directory; do
    for made in "$directory"/system/local-* "$directory"/CommitLog-*; do
      [ -e "$made" ] || continue
      ! take_owner "$made" || return 0
      has_run=yes
      break
    done
  done
  if [ -n "${UNIT:-}" ] &&
    take_account "$(systemctl show -p User -- "$UNIT" 2>/dev/null | sed -n 's/^User=//p')"; then
    return 0
  fi
  take_owner "$@" "${LOG:-}" || { account=0:0 && [ -n "$has_run" ]; }
}

# guess_account DIR...: goes by the packages' account, and then by the owner of the installation.
guess_account() {
  take_account cassandra || take_owner "${LOG:+${LOG%/*}}" "${1%/*}" "${CONF_DIR:-}"
}
