# Builds the JVM's options as bin/cassandra does, and tries them: `WORK CONF HOME INSTALLED`.
# HOME holds the new release, which will lie at INSTALLED; both are empty if it isn't at hand.
# Prints `env-fails WHY`, `jamm VERSION`, `heap SIZE`, `missing JAR` and `jvm-fails WHY`,
# and the lines of `start_facts`.
trial_work=$1 trial_home=$3 trial_installed=$4
cd "$trial_work/tmp" || exit
export CASSANDRA_CONF="$2" CASSANDRA_LOG_DIR="$trial_work/tmp"
[ -z "$trial_home" ] || export CASSANDRA_HOME="$trial_home"
JAVA=${JAVA_HOME:+$JAVA_HOME/bin/}java
env_file=$CASSANDRA_CONF/cassandra-env.sh

start_facts "$CASSANDRA_CONF" ''
sed -n 's/^[^#]*lib\/jamm-\([0-9.]*\)[.]jar.*/jamm \1/p' "$env_file" 2>/dev/null
(
  JVM_OPTS=
  for name in $TRIAL_OPTIONS; do
    JVM_OPTS="$JVM_OPTS $(grep -s '^-' "$CASSANDRA_CONF/$name" | tr '\n' ' ')"
  done
  export JAVA JAVA_VERSION="$TRIAL_JAVA" JVM_VENDOR=OpenJDK JVM_ARCH=64-Bit
  set --
  # shellcheck disable=SC1090 # The file is the node's.
  [ ! -f "$env_file" ] || . "$env_file"
  printf '%s\n' "$JVM_OPTS" >"$trial_work/options"
) </dev/null >"$trial_work/env" 2>&1
if [ ! -f "$trial_work/options" ]; then
  # The journal keeps this line, and a shell's error may quote a setting.
  why=$(tail -n 1 "$trial_work/env" | sed -E 's/([Pp]ass(word|wd|phrase)|PASSWORD|[Ss]ecret|SECRET).*/\1 .../')
  printf 'env-fails %.200s\n' "${why:-no error message}"
  exit 0
fi

set -f --
options=$(cat "$trial_work/options")
for option in $options; do
  case $option in
  -Xmx*) printf 'heap %s\n' "${option#-Xmx}" ;;
  -javaagent:/*)
    [ -n "$trial_home" ] || continue
    jar=${option#-javaagent:}
    jar=${jar%%=*}
    case $jar in "$trial_home"/*) jar=$trial_installed/${jar#"$trial_home"/} ;; esac
    case $jar in
    "$trial_installed"/*) file=$trial_home/${jar#"$trial_installed"/} ;;
    *) file=$jar ;;
    esac
    # A `..` or a relative link may lead out of the copy, which lacks the installation's neighbours.
    case $jar in "$trial_installed"/../* | "$trial_installed"/*/../*) continue ;; esac
    [ "$file" = "$jar" ] || [ ! -L "$file" ] || continue
    [ -e "$file" ] || printf 'missing %s\n' "$jar"
    ;;
  # The old Cassandra runs beside this JVM, which must not take its memory, ports or log files.
  -XX:*PreTouch* | -XX:*Pages* | -XX:*HeapSize=* | -XX:*NewSize=* | -XX:*RAM* | -XX:*Pause*At*) ;;
  -XX:[+-]* | -XX:*=[0-9]*) set -- "$@" "$option" ;;
  -Xlog:*) set -- "$@" -Xlog:disable ;;
  esac
done
[ -n "$TRIAL_RUNS_JAVA" ] || exit 0
"$JAVA" "$@" -XX:-UsePerfData -Xmx512m -version </dev/null >"$trial_work/java" 2>&1 ||
  grep -E '^(Unrecognized|Improperly specified|Conflicting collector|Multiple garbage|Error: VM option)' \
    "$trial_work/java" | sed -n '1s/^/jvm-fails /p'
