#!/bin/sh
# Checks this machine in with a quorate server, and prints the answer: known, moved, new,
# replacement or stranger. Run it as root, from cloud-init or a timer. It needs curl. It asks the
# server at most once a minute, and it runs nothing that the server sends.
#
#   QUORATE_JOIN_TOKEN_FILE  the join token, removed after its use [/etc/quorate/join-token]
#   QUORATE_STATE_DIR        this machine's own key; never copy it [/var/lib/quorate-check-in]
#   QUORATE_ADDRESS          Cassandra's gossip address [all global and public addresses]
#   QUORATE_RACK             the rack [that of cassandra-rackdc.properties]
#   QUORATE_SSH_DIR          the directory of the public host keys [/etc/ssh]
#   CASSANDRA_CONF           the directory of cassandra.yaml [the usual places]
# shellcheck disable=SC2154 # find_conf sets $conf and $home.
set -u
umask 077
LC_ALL=C
export LC_ALL
# @SETTINGS@
# @FUNCTIONS@

fail() {
  printf 'quorate check-in: %s\n' "$*" >&2
  exit 1
}

# Turns the lines of standard input into JSON strings, with commas between them.
strings_of_lines() {
  tr -d '"\\\000-\011\013-\037' | sed 's/^ */"/; s/ *$/"/' | paste -s -d , -
}

string() {
  printf '%s\n' "$1" | head -n 1 | strings_of_lines
}

interface_addresses() {
  if command -v ip >/dev/null; then
    ip -o address show scope global | awk '{ sub(/\/.*/, "", $4); print $4 }'
  else
    hostname -I | tr -s ' ' '\n'
  fi | grep .
}

# Prints the machine's addresses behind NAT, which no interface has. cloud-init reads them from its
# own files: the first key is that of EC2, and the second that of OpenStack.
translated_addresses() {
  {
    # An image may have the configuration of another machine.
    if interface_addresses | grep -qxF -e "$(setting listen_address)"; then setting broadcast_address; fi
    cloud-init query ds.meta_data.public_ipv4 || cloud-init query ds.ec2_metadata.public_ipv4
  } 2>/dev/null | grep -xE '[0-9]{1,3}([.][0-9]{1,3}){3}'
}

addresses() {
  if [ -n "${QUORATE_ADDRESS:-}" ]; then
    printf '%s\n' "$QUORATE_ADDRESS"
  else
    interface_addresses | head -n 30
    translated_addresses
  fi | awk '!seen[$0]++' | head -n 32
}

host_keys() {
  awk '$1 ~ /^(ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp[0-9]+)$/ { print $1, $2 }' \
    "${QUORATE_SSH_DIR:-/etc/ssh}"/*key.pub 2>/dev/null | head -n 8
}

property() {
  tr '\r' '\n' 2>/dev/null <"$conf/cassandra-rackdc.properties" |
    sed -n "s/^[[:space:]]*$1[[:space:]]*[=:]//p" | tail -n 1
}

release() {
  for jar in "$home"/lib/apache-cassandra-[0-9]*.jar /usr/share/cassandra/apache-cassandra-[0-9]*.jar; do
    [ ! -e "$jar" ] || basename "${jar##*/apache-cassandra-}" .jar
  done
}

report() {
  find_conf ''
  own=$(addresses | strings_of_lines) keys=$(host_keys | strings_of_lines)
  [ -n "$own" ] || fail "cannot find an address; set QUORATE_ADDRESS"
  [ -n "$keys" ] || fail "cannot find a public host key in ${QUORATE_SSH_DIR:-/etc/ssh}"
  data_center='' rack=${QUORATE_RACK:-}
  [ -n "$rack" ] || data_center=$(property dc) rack=$(property rack)
  # A machine that cannot tell must not be taken for an empty one.
  if [ "$(has_data)" = no ]; then data=false; else data=true; fi
  printf '{"addresses":[%s],"host_keys":[%s],"boot_id":%s,"release":%s,' "$own" "$keys" \
    "$(string "$(cat /proc/sys/kernel/random/boot_id 2>/dev/null)")" "$(string "$(release)")"
  printf '"data_center":%s,"rack":%s,"has_data":%s}\n' "$(string "$data_center")" \
    "$(string "$rack")" "$data"
}

# post URL. Prints the HTTP status. The secrets reach curl through a pipe, never as arguments.
post() {
  {
    printf 'header = "Authorization: Bearer %s"\n' "$key"
    [ -z "$token" ] || printf 'header = "Join-Token: %s"\n' "$token"
  } | curl -q --config - --silent --show-error --globoff --connect-timeout 10 --max-time 30 \
    --cacert "$state/ca.pem" --capath "$state/no-other-ca" --header 'Content-Type: application/json' \
    --data-binary "@$state/report" --output "$state/reply" --write-out '%{http_code}' \
    "$1/api/v1/check-ins"
}

# problem KEY. Prints one text of the server's error.
problem() {
  sed -n "s/.*\"$1\":\"\\([^\"]*\\)\".*/\\1/p" "$state/reply" | tr -cd ' -~' | cut -c 1-300
}

command -v curl >/dev/null || fail "curl is not installed"
state=${QUORATE_STATE_DIR:-/var/lib/quorate-check-in}
token_file=${QUORATE_JOIN_TOKEN_FILE:-/etc/quorate/join-token}
mkdir -p "$state/no-other-ca" || fail "cannot create $state; run it as root"

now=$(date +%s) last=$(tr -cd 0-9 2>/dev/null <"$state/time")
if [ "$now" -ge "${last:-0}" ] && [ "$now" -lt $((${last:-0} + 60)) ]; then
  cat "$state/answer" 2>/dev/null || fail "the server refused the last try; wait for a minute"
  exit
fi

token=
if [ -e "$token_file" ]; then
  token=$(tr -d '\000' <"$token_file" | sed -n 's/.*\(qrj_[A-Za-z0-9_-]*\).*/\1/p' | head -n 1)
  [ -n "$token" ] || fail "$token_file has no join token; one begins with qrj_"
fi
# The key is made before it is sent, so a lost answer costs no second use of the token.
if [ ! -s "$state/key" ]; then
  [ -n "$token" ] || fail "the first check-in needs a join token in $token_file"
  { printf qrm_ && od -An -v -N 32 -tx1 /dev/urandom | tr -cd 0-9a-f; } >"$state/key.$$" &&
    ln "$state/key.$$" "$state/key" 2>/dev/null
  rm -f "$state/key.$$"
fi
key=$(tr -cd 'a-z0-9_' <"$state/key") || fail "cannot use $state/key"

report >"$state/report" || fail "cannot write $state/report"
printf '%s\n' "$ca" >"$state/ca.pem"
set -f
for url in $urls; do
  status=$(post "$url") || continue
  case $status in 5??) echo "quorate check-in: $url answers $status $(problem detail)" >&2 && continue ;; esac
  echo "$now" >"$state/time"
  rm -f "$state/answer"
  [ "$status" = 200 ] || fail "$url answers $status: $(problem detail); $(problem hint)"
  answer=$(head -n 1 "$state/reply")
  case $answer in
  known | moved | new | replacement | stranger) ;;
  *) fail "the answer of $url is not that of a quorate server" ;;
  esac
  rm -f "$token_file" 2>/dev/null
  echo "$answer" | tee "$state/answer"
  exit
done
fail "no server has answered"
