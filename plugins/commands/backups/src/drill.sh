# Restores one part of a backup into private directories, and lets a Cassandra of its own read it.
# Needs store.sh and download.sh. DIRECTORIES has the host's data directories, one on each line.
# INSTALLATION is Cassandra's home, if it is known, and LINE is the backup's release, such as 5.0.
# shellcheck disable=SC2154 # $scratch is set by open_store.

# The host's own Cassandra passes over what is below a directory named `backups`.
private=.quorate-drill/backups

# Replaces the function of damage.sh: a drill only names the backups, for the cluster's history.
fail_damaged() {
    find_users "$1" | sed 's/^/damaged backup: /' >&2
    fail "$2"
}

# check_documents NODES_SHA256 NAME...: checks the records of the whole backup.
check_documents() {
    # shellcheck disable=SC2317 # read_document calls it.
    hand_over() { :; }
    (read_document nodes.json "$1")
    shift
    for document; do (read_document "$document"); done
}

# Prints the addresses of the host, except those that only it can reach.
print_addresses() {
    if addresses=$(PATH=$PATH:/usr/sbin:/sbin ip -o addr show scope global 2>/dev/null); then
        printf '%s\n' "$addresses" | awk '{ sub(/\/.*/, "", $4); print $4 }'
    else
        hostname -I || fail "cannot list the addresses of this host: install iproute2"
    fi
}

# Prints the nearest directory that exists for each data directory. A new one would belong to the
# wrong account.
find_places() {
    printf '%s\n' "$DIRECTORIES" | while IFS= read -r place; do
        while [ ! -d "$place" ]; do place=$(dirname "$place"); done
        (cd -P "$place" && pwd)
    done | sort -u
}

remove_drill() {
    while IFS= read -r place; do rm -rf "$place/.quorate-drill"; done <"$scratch/places"
}

end_drill() {
    if [ -n "$jvm" ] && kill -9 "$jvm" 2>/dev/null; then wait "$jvm" 2>/dev/null || :; fi
    remove_drill
    rm -rf "$scratch"
}

# fail_access ACTION
fail_access() {
    [ "$(print_privilege)" = root ] || fail "$(id -un) cannot $1: use --sudo"
    fail "$(id -un) cannot $1: check its permissions, and that its disk is writable and not full"
}

# Takes the host for this drill, removes what a killed one has left, and sets $work.
claim_host() {
    find_places >"$scratch/places"
    IFS= read -r first <"$scratch/places" || fail_access "enter $DIRECTORIES"
    command -v flock >/dev/null || fail "flock is not on the PATH: install util-linux"
    exec 8<"$first"
    flock -n 8 || fail "another drill runs on this host"
    jvm='' work=${first%/}/$private
    trap end_drill EXIT
    remove_drill
    while IFS= read -r place; do
        mkdir -p "$place/$private/data" || fail_access "write to $place"
    done <"$scratch/places"
}

# Sets $java, $jars and $agent.
find_cassandra() {
    home=${INSTALLATION:-/usr/share/cassandra} agent=
    installed=$(printf '%s\n' "$home"/*.jar "$home"/lib/*.jar |
        sed -nE 's|.*/apache-cassandra-([0-9]+\.[0-9]+)[^/]*$|\1|p' | sort -u | xargs)
    [ "$installed" = "$LINE" ] ||
        fail "the backup needs Cassandra $LINE, but $home has ${installed:-none}"
    java=$(command -v "${JAVA_HOME:+$JAVA_HOME/bin/}java") ||
        fail "cannot find java: put it on the PATH of $(id -un), or set JAVA_HOME"
    jars=$work
    for jar in "$home"/*.jar "$home"/lib/*.jar; do
        [ ! -f "$jar" ] || jars=$jars:$jar
        case ${jar##*/} in jamm-*) agent=$jar ;; esac
    done
    [ -n "$agent" ] || fail "$home/lib has no jamm-*.jar, which Cassandra needs"
}

# A Java without a compiler can use the one that Cassandra has for user-defined functions.
compile_reader() {
    for compiler in com.sun.tools.javac.Main 'org.eclipse.jdt.internal.compiler.batch.Main -1.8'; do
        # shellcheck disable=SC2086 # A class with its option.
        if env -i PATH="$PATH" "$java" -XX:TieredStopAtLevel=1 -cp "$jars" $compiler -nowarn -proc:none \
            -cp "$jars" -d "$work" "$work/QuorateDrill.java" >>"$scratch/compiler" 2>&1; then
            return
        fi
    done
    head -n 20 "$scratch/compiler" >&2
    fail "$java cannot compile the drill's reader: install the JDK of this Java version"
}

# Downloads all files. Each SSTable goes to the place that has the most room left.
download_sstables() {
    download_part "$scratch/part"
    while IFS= read -r place; do printf '%s\n' "$(free_kibibytes "$place")"; done \
        <"$scratch/places" >"$scratch/room"
    SHARES=$scratch/share. awk 'NR == FNR { room[++count] = $1 + 0; next }
        {
            sstable = $3
            sub(/-[^-\/]*$/, "", sstable)
            if (!(sstable in place)) {
                best = 1
                for (at = 2; at <= count && $3 !~ /^system(_schema)?\//; at++)
                    if (room[at] > room[best]) best = at
                place[sstable] = best
            }
            room[place[sstable]] -= $2 / 1024
            print >(ENVIRON["SHARES"] place[sstable])
        }' "$scratch/room" "$scratch/part/objects.txt"
    share=0
    while IFS= read -r place; do
        share=$((share + 1)) restored=${place%/}/$private/data
        [ ! -f "$scratch/share.$share" ] || download_files "$scratch/share.$share" "$restored" </dev/null
        # The node's own tables name its cluster and peers, and hold batches and repair sessions.
        for table in "$restored"/system/*; do
            case ${table##*/} in IndexInfo-* | built_views-*) ;; *) rm -rf "$table" ;; esac
        done
        find "$restored" -name '*-Data.db' >>"$work/sstables"
    done <"$scratch/places"
}

# Cassandra would silently delete the other files of such an SSTable.
check_data_files() {
    orphan=$(awk '{ sstable = $3 }
        sub(/-Data\.db$/, "", sstable) { bytes[sstable] = $2 }
        sub(/-(Statistics\.db|TOC\.txt)$/, "", sstable) { bytes[sstable] += 0 }
        END { for (sstable in bytes) if (bytes[sstable] == 0) { print sstable; exit } }' \
        "$scratch/part/objects.txt")
    [ -z "$orphan" ] || fail_damaged /dev/null "$orphan-Data.db is missing or empty in the backup"
}

# recorded KEY DEFAULT: prints a setting of the node that made the backup.
recorded() {
    value=$(sed -nE "s/.*\"$1\": ?\"([A-Za-z0-9_.]+)\".*/\\1/p" "$scratch/part/manifest.json")
    echo "${value:-$2}"
}

# Nothing comes from the host's configuration. Later releases also understand these older names.
print_settings() {
    cat <<END
cluster_name: quorate drill $(random_suffix)
partitioner: $(recorded partitioner Murmur3Partitioner)
endpoint_snitch: SimpleSnitch
listen_address: 127.0.0.1
rpc_address: 127.0.0.1
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters: [{seeds: 127.0.0.1}]
num_tokens: 1
start_native_transport: false
commitlog_sync: periodic
commitlog_sync_period_in_ms: 10000
disk_failure_policy: ignore
disk_access_mode: standard
auto_snapshot: false
compaction_throughput_mb_per_sec: 0
concurrent_compactors: $(nproc)
range_request_timeout_in_ms: 86400000
tombstone_warn_threshold: 2147483647
tombstone_failure_threshold: 2147483647
data_file_directories:
END
    sed "s/'/''/g; s|.*|  - '&/$private/data'|" "$scratch/places"
    case $LINE in 3.*) ;; *) echo 'enable_transient_replication: true' ;; esac
    case $LINE in 3.* | 4.0) ;; *) echo 'uuid_sstable_identifiers_enabled: true' ;; esac
    case $LINE in 5.*) echo "storage_compatibility_mode: $(recorded storage-mode CASSANDRA_4)" ;; esac
}

# Prints the options by which Cassandra reaches the insides of a Java with modules.
print_java_options() {
    env -i PATH="$PATH" "$java" --version >/dev/null 2>&1 || return 0
    printf -- '--add-opens=java.base/%s=ALL-UNNAMED\n' java.io java.lang java.lang.module \
        java.lang.ref java.lang.reflect java.math java.net java.nio java.time java.util \
        java.util.concurrent java.util.concurrent.atomic java.util.concurrent.locks \
        jdk.internal.loader jdk.internal.math jdk.internal.misc jdk.internal.module \
        jdk.internal.ref jdk.internal.reflect jdk.internal.util.jar sun.nio.ch
    printf -- '--add-opens=%s=ALL-UNNAMED\n' java.sql/java.sql jdk.management/com.sun.management.internal
}

# Becomes a command, in a network namespace that has only a loopback interface.
exec_without_network() {
    PATH=$PATH:/usr/sbin:/sbin
    for flags in -n -rn; do
        if unshare $flags ip link set lo up 2>/dev/null; then
            exec unshare $flags sh -c 'ip link set lo up && exec "$@"' sh "$@"
        fi
    done
    echo "this account gets no network namespace; Cassandra still has no peers and no client port" >&2
    exec "$@"
}

# run_cassandra NUMBER_OF_QUERIES
run_cassandra() {
    cd "$work" || exit
    print_settings >cassandra.yaml
    echo '<configuration><appender name="file" class="ch.qos.logback.core.FileAppender">
        <file>system.log</file><encoder><pattern>%level %msg%n%ex{1}</pattern></encoder></appender>
        <root level="ERROR"><appender-ref ref="file"/></root></configuration>' >logback.xml
    status=0
    # The empty environment keeps out the agents of JAVA_TOOL_OPTIONS, and the store's secrets.
    # shellcheck disable=SC2046 # One option on each line.
    exec_without_network env -i PATH="$PATH" "$java" $(print_java_options) -cp "$jars" \
        "-javaagent:$agent" -Xms128M -XX:+ExitOnOutOfMemoryError -XX:+DisplayVMOutputToStderr \
        -Djava.net.preferIPv4Stack=true "-Dcassandra.storagedir=$work" "-Djava.io.tmpdir=$work" \
        -Dlogback.configurationFile=logback.xml -Dcassandra-foreground=yes \
        -Dcassandra.start_gossip=false -Dcassandra.start_rpc=false -Dcassandra.load_ring_state=false \
        -Dcassandra.skip_wait_for_gossip_to_settle=0 -Dcassandra.size_recorder_interval=0 \
        -Dcassandra.autocompaction_on_startup_enabled=false -Dcassandra.superuser_setup_delay_ms=2000000000 \
        "-Ddrill.json=$JSON" "-Ddrill.require-rows=$REQUIRE_ROWS" QuorateDrill $$ "$1" \
        2>"$scratch/problems" &
    jvm=$!
    wait "$jvm" || status=$?
    jvm=
    [ $status = 0 ] || tail -qn 20 system.log console.log 2>/dev/null | cut -c -400 >&2
    [ $status != 65 ] || echo "damaged backup: $TAG" >&2
    grep -v '^WARNING: ' "$scratch/problems" | tail -n 20 | cut -c -400 >&2
    case $status in
    0) ;;
    65 | 66) exit 1 ;;
    *) fail "Cassandra ended with the status $status; the job's output has its last errors" ;;
    esac
}

# Reads QuorateDrill.java. As a step of its own, it checks that the host can run a drill.
prepare_drill() {
    umask 077
    open_store
    claim_host
    cat >"$work/QuorateDrill.java"
    find_cassandra
    compile_reader
}

# run_drill SELECT...: reads QuorateDrill.java. It is one step, so that it keeps the lock,
# and removes the data even if quorate has died.
run_drill() {
    prepare_drill
    queries=0
    for query; do
        queries=$((queries + 1))
        printf %s "$query" >"$work/query-$queries"
    done
    download_sstables
    check_data_files
    # Otherwise the download's time left would stay on the board.
    part_bytes=$(sum_column 2 "$scratch/part/objects.txt")
    echo "quorate-progress: $part_bytes $part_bytes - Cassandra reads the tables; downloaded" >&2
    echo "starting Cassandra, and reading all tables" >&2
    run_cassandra $queries
}

print_privilege() {
    if [ "$(id -u)" = 0 ] || [ -n "${SUDO_USER-}" ]; then echo root; else echo user; fi
}
