# Prints the host and port to which the nodetool command in "$@" would connect, or nothing.
#
# nodetool's script takes the port from the node's configuration and passes it to Java. Java's
# launcher lists its arguments, and -fullversion ends it before it creates a JVM. If the script
# ignores JVM_OPTS, the empty class path keeps nodetool from loading. The other arguments stay on
# the node, since they may be secret.
export _JAVA_LAUNCHER_DEBUG=1 JVM_OPTS=-fullversion
export _JAVA_OPTIONS="${_JAVA_OPTIONS:-} -Djava.class.path=/dev/null"
"$@" help </dev/null 2>/dev/null | awk '
    !sub(/^argv\[[0-9]+\] = /, "") { is_nodetool = 0; next }
    $0 == "org.apache.cassandra.tools.NodeTool" {
        is_nodetool = 1; host = "127.0.0.1"; port = 7199; next
    }
    !is_nodetool { next }
    option == "-h" || option == "--host" { host = $0; option = ""; next }
    option == "-p" || option == "--port" { port = $0; option = ""; next }
    /^(-h|--host|-p|--port)$/ { option = $0; next }
    $0 != "help" { has_unknown_option = 1 }
    END { if (port ~ /^[0-9]+$/ && !has_unknown_option) print host, port }
'
