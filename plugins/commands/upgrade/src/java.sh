# A node's Java: the login's, the machine's default, and the JVM in which Cassandra runs.
# `look|keep|gone|heaps|candidates ID TAG CONF_DIR`; `choose` also takes a path, `advance` major
# versions.
# C* impact: none
kept=$HOME/.quorate-upgrade/$2/$3 conf=$4
# Names the default that a roll-back has replaced.
displaced=$HOME/.quorate-upgrade/$2/displaced-java
default=${QUORATE_TEST_ROOT:-}/usr/bin/java
PATH=$PATH:/usr/sbin:/sbin

# Prints the major version of a Java. Other lines of its output may quote options.
major() {
  "$1" -version 2>&1 | sed -nE 's/^[a-z]+ version "(1[.])?([0-9]+).*/\2/p'
}

# Sets $process and $words to those of the Cassandra that uses $conf, and $java to the program that
# its service starts. Any account can make up such a process, so $java is never run.
find_process() {
  process='' words='' java=''
  files=$(grep -ls 'service[.]CassandraDaemon' "${QUORATE_TEST_PROC:-/proc}"/[0-9]*/cmdline || :)
  for file in $files; do
    found=$(tr '\0' '\n' 2>/dev/null <"$file") || continue
    first=$(printf '%s\n' "$found" | sed -nE '/^-(cp|classpath)$/{n;s/:.*//p;q;}')
    case $first in '') continue ;; /*) ;; *) first=${file%/*}/cwd/$first ;; esac
    same_file "$first" "$conf" || continue
    process=${file%/*} words=$found java=$(printf '%s\n' "$found" | sed -n 1p)
    case $java in java | /bin/java | /usr/bin/java) java=$default ;; esac
  done
}

heap() {
  printf '%s\n' "$words" | sed -n 's/^-Xmx//p' | tail -n 1
}

# Prints the Javas among which the machine's default is chosen.
alternatives() {
  LC_ALL=C update-alternatives --display java 2>/dev/null | sed -n 's|^\(/.*\) - .*priority .*|\1|p'
}

case $1 in
look)
  # The Java that Cassandra's start script would choose.
  login=$(command -v "${JAVA_HOME:+$JAVA_HOME/bin/}java" || :)
  [ -z "$login" ] || echo "login $(major "$login")"
  find_process
  [ -n "$process" ] || exit 0
  if same_file "$java" "$login"; then echo 'service same'; else echo 'service other'; fi
  echo "heap $(heap)"
  tr '\0' '\n' 2>/dev/null <"$process/environ" |
    sed -nE 's/^(MAX_HEAP_SIZE|HEAP_NEWSIZE)=([0-9]+[kKmMgG]?)$/\1 \2/p'
  ;;
keep)
  find_process
  heap >"$kept/heap"
  wanted=$default
  if [ "$java" = "$default" ]; then
    # The operator may have changed the default since Cassandra started.
    wanted=$(alternatives | while IFS= read -r path; do
      if same_file "$path" "$process/exe"; then printf '%s\n' "$path"; fi
    done | sed -n 1p)
  elif [ -n "$java" ] && ! same_file "$java" "$default"; then
    echo 'own yes' >"$kept/java"
    exit
  fi
  if [ -x "${wanted:=$default}" ]; then
    printf 'kept %s %s\n' "$(major "$wanted")" "$(readlink -f "$wanted")"
  else
    echo 'own yes'
  fi >"$kept/java"
  sync "$kept/java"
  ;;
gone)
  # A recorded heap shows that this account can see Cassandra's process.
  find_process
  [ ! -s "$kept/heap" ] || [ -n "$files" ] || echo 'gone yes'
  ;;
heaps)
  find_process
  echo "before $(cat "$kept/heap" 2>/dev/null)"
  echo "after $(heap)"
  ;;
candidates)
  if [ -f "$kept/java" ]; then
    cat "$kept/java"
    # The usual case starts no JVM.
    case $(cat "$kept/java") in 'own yes' | *" $(readlink -f "$default")") echo 'unchanged yes' && exit ;; esac
  elif grep -qsE '^(export +)?JAVA_HOME=' "${QUORATE_TEST_ROOT:-}/etc/default/cassandra"; then
    echo 'unchanged yes'
    exit
  fi
  [ ! -x "$default" ] || echo "default $(major "$default")"
  [ -w "${QUORATE_TEST_ROOT:-}/etc/alternatives" ] || exit 0
  alternatives | while IFS= read -r path; do
    [ ! -x "$path" ] || printf 'candidate %s %s\n' "$(major "$path")" "$path"
  done
  ;;
choose)
  [ -s "$displaced" ] || readlink -f "$default" >"$displaced" || :
  update-alternatives --set java "$5"
  ;;
advance)
  [ -s "$displaced" ] || exit 0
  case " $5 " in
  *" $(major "$default") "*) ;;
  *" $(major "$(cat "$displaced")") "*) update-alternatives --set java "$(cat "$displaced")" ;;
  esac
  rm "$displaced"
  ;;
esac
