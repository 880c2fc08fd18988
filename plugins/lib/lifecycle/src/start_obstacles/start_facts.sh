# start_facts CONF_DIR YAML. Prints what facts.rs reads. It needs daemon.sh.
# shellcheck shell=sh disable=SC2016,SC2154 # The quotes hold awk; daemon.sh sets variables.
start_facts() (
  set +efu
  export LC_ALL=C
  conf=$1 yaml=$2 own='' count=0
  for file in $(cassandra_cmdlines); do
    read_process "$file" || continue
    first=$(first_on_class_path)
    is_same "$conf" "$first" || is_same "$conf" "$process/cwd/$first" ||
      is_same "$yaml" "$(configured_yaml)" || continue
    own=$process count=$((count + 1))
  done
  if [ "$count" = 1 ] && read_process "$own/cmdline"; then
    # A container's entry point and a service's ExecStartPre may write the files anew.
    grep -Eqs '^NSpid:[[:space:]]+(1$|[0-9]+[[:space:]]+[0-9])' "$own/status" &&
      echo 'start-unseen container'
    unit=$(sed -n 's|.*/\([^/]*[.]service\)$|\1|p' "$own/cgroup" | grep -v '^ssh' | head -n 1)
    [ -n "$unit" ] && systemctl show -p ExecStartPre -- "$unit" </dev/null | grep -q path= &&
      echo 'start-unseen ExecStartPre'
    ! is_same "$yaml" "$(configured_yaml)" || words=$(printf '%s\n' "$words" | grep -v '^-Dcassandra[.]config=')
    words=$(printf '%s\n' "$words" | grep '^-D'; tr '\0' '\n' <"$own/environ" | grep -E '^JVM_(EXTRA_)?OPTS=')
  else
    own='' words=''
  fi
  stat -L -c 'start-times cassandra.yaml %Y %Z' -- "$yaml"
  set --
  for file in "$conf/jvm.options" "$conf"/jvm*-server.options "$conf/cassandra-env.sh" \
    "$conf/cassandra-rackdc.properties" "${QUORATE_TEST_PROC:-}/etc/default/cassandra"; do
    [ -e "$file" ] || continue
    if [ -r "$file" ]; then set -- "$@" "$file"; else echo "start-unseen ${file##*/}"; fi
  done
  [ $# = 0 ] || stat -L -c '%Y %Z %n' -- "$@" | sed 's|^\([0-9]* [0-9]*\) .*/\(.*\)|start-times \2 \1|'
  printf '%s\n' "$words" | OWN=$own PROC=$proc awk -v quotes="[\"']" '
    # Returns the options that matter, each after a blank. Only sizes keep their values.
    function options(line,   count, list, at, word, kept) {
      count = split(line, list, " ")
      for (at = 1; at <= count; at++) {
        word = list[at]
        if (tolower(word) ~ /^-x(m[xsn]|ss)([0-9.]+[a-z]*|[$][{][a-z_]+[}])$/) kept = kept " " word
        else if (match(word, /^-Xm[xsn]/)) kept = kept " " substr(word, 1, 4) "?"
        else if (match(word, /^-[Xx][Xx]:[+-]?[A-Za-z0-9]+/)) kept = kept " " substr(word, 1, RLENGTH)
        else if (match(word, /^-(Dcassandra[A-Za-z_.-]+|d[A-Za-z_.]+=)/)) kept = kept " " substr(word, 1, RLENGTH)
      }
      return kept
    }
    function shell_options(line) { gsub(quotes, " ", line); sub(/_OPTS=/, " ", line); return options(line) }
    BEGIN {
      if (ENVIRON["OWN"] != "" && (getline line < (ENVIRON["OWN"] "/stat")) > 0) {
        sub(/.*[)] /, "", line); split(line, field, " ")
        while ((getline line < (ENVIRON["PROC"] "/stat")) > 0)
          if (sub(/^btime /, "", line)) printf "start-process %.0f\n", line + field[20] / 100
      }
      for (at = 2; at < ARGC; at++) { name = ARGV[at]; sub(/.*\//, "", name); files[name] }
    }
    FNR == 1 { name = FILENAME; sub(/.*\//, "", name); head = "start-line " name " " }
    { sub(/\r$/, "") }
    name ~ /[.]options$/ { if (/^-/ && (line = options($0)) != "") print head substr(line, 2); next }
    name ~ /[.]properties$/ {
      if (/[\r\f]/ || /\\/ && !/^[ \t]*[#!]/) delete files[name]
      else if (/^[ \t]*(dc|rack)([ \t=:]|$)/) print head $0
      next
    }
    { sub(/(^|[ \t])#.*/, "") }
    name != "cassandra-env.sh" {
      for (at = split(shell_options($0), list, " "); at > 0; at--) print "start-option " list[at]
      next
    }
    # An assignment is printed without an indentation only if every start makes it.
    {
      if (/cassandra[.]yaml|cassandra-rackdc/) print "start-unseen " name
      if (/(^|[ \t;])(if|case|for|while|until)[ \t]/ || /(^|[ \t)])[{][ \t]*$/) depth++
      is_sure = !depth && !is_continued && /^JVM_OPTS=/ && !/[;&|]/
      if ((line = shell_options($0)) != "") print head (is_sure ? "" : " ") (/_OPTS=/ ? "JVM_OPTS=" : ":") line
      for (line = $0; match(line, /[$](DEFINED_XM[NSX]|USING_G1)/); line = substr(line, RSTART + RLENGTH))
        tested = tested " " substr(line, RSTART, RLENGTH)
      if (tested != "") print head tested
      tested = ""; is_continued = /[&|\\][ \t]*$/
      if (depth && /(^|;)[ \t]*(fi|esac|done|[}])[ \t;]*$/) depth--
    }
    END { for (name in files) print "start-file " name }' - "$@" || echo 'start-unseen awk'
) 2>/dev/null
