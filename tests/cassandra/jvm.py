"""The command lines of Cassandra's programs: the server, nodetool, sstablescrub and sstableloader."""
from __future__ import annotations

import typing
from pathlib import Path

if typing.TYPE_CHECKING:
    from install import Installation
    from node import Node

NODETOOL = "org.apache.cassandra.tools.NodeTool"
SCRUBBER = "org.apache.cassandra.tools.StandaloneScrubber"
LOADER = "org.apache.cassandra.tools.BulkLoader"

# The two files in a node's `conf` that `bin/server` reads at each start.
OPTIONS = "# The heap\n-Xms256M\n-Xmx256M\n\n-Xss512k\n-Dcassandra.ring_delay_ms=5000\n"
ENVIRONMENT = 'JVM_OPTS="$JVM_OPTS -XX:MaxDirectMemorySize=128M"\n'

# What Cassandra reaches of the JDK's insides on Java 17.
EXPORTS = """
    java.base/java.lang.ref java.base/java.lang.reflect java.base/jdk.internal.misc java.base/jdk.internal.ref
    java.base/sun.nio.ch java.management.rmi/com.sun.jmx.remote.internal.rmi java.rmi/sun.rmi.registry
    java.rmi/sun.rmi.server java.sql/java.sql java.management/com.sun.jmx.remote.security
""".split()
OPENS = """
    java.base/java.io java.base/java.lang java.base/java.lang.module java.base/java.lang.reflect java.base/java.math
    java.base/java.net java.base/java.nio java.base/java.time java.base/java.util java.base/java.util.concurrent
    java.base/java.util.concurrent.atomic java.base/java.util.concurrent.locks java.base/jdk.internal.loader
    java.base/jdk.internal.math java.base/jdk.internal.module java.base/jdk.internal.ref
    java.base/jdk.internal.reflect java.base/jdk.internal.util.jar java.base/sun.nio.ch
    java.rmi/sun.rmi.transport.tcp jdk.management/com.sun.management.internal
""".split()


def write_args(path: Path, words: list[str]) -> None:
    """Writes a file for `java @FILE`: one quoted word per line."""
    quoted = [word.replace("\\", "\\\\").replace('"', '\\"') for word in words]
    path.write_text("".join(f'"{word}"\n' for word in quoted))


def shared(installation: Installation, archive: Path) -> list[str]:
    """The class path, and the archive of classes loaded from it, where there is one yet."""
    # An archive holds for the very class path that it was made with.
    words = ["-cp", ":".join(map(str, installation.jars))]
    if archive.is_file():
        words += [f"-XX:SharedArchiveFile={archive}", "-Xshare:auto"]
    return words


def common(node: Node, installation: Installation) -> list[str]:
    words = [f"--add-exports={package}=ALL-UNNAMED" for package in EXPORTS]
    words += [f"--add-opens={package}=ALL-UNNAMED" for package in OPENS]
    conf = node.directory / "conf"
    return [
        *([] if installation.on_java_8 else [*words, "-Djava.security.manager=allow"]),
        "-Djava.net.preferIPv4Stack=true",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        "-XX:-UsePerfData",
        f"-Dcassandra.storagedir={node.directory}",
        f"-Dcassandra.config=file://{conf}/cassandra.yaml",
        f"-Djava.io.tmpdir={node.directory}/tmp",
    ]


def agent(installation: Installation) -> list[str]:
    """Before 5.0 the server measures its objects with an agent."""
    if not installation.version.startswith(("3.", "4.")):
        return []
    (jamm,) = (jar for jar in installation.jars if jar.name.startswith("jamm-"))
    if installation.on_java_8:
        return [f"-javaagent:{jamm}"]
    return [f"-javaagent:{jamm}", "-XX:+UnlockDiagnosticVMOptions", "-XX:+AllowArchivingWithJavaAgent"]


def server(node: Node, installation: Installation, extra: list[str]) -> list[str]:
    """A small node that starts fast; `bin/server` adds the node's own options and the class."""
    conf = node.directory / "conf"
    return [
        *shared(installation, installation.server_archive),
        *common(node, installation),
        *agent(installation),
        "-XX:ReservedCodeCacheSize=64m",
        "-XX:+ExitOnOutOfMemoryError",
        "-Djdk.attach.allowAttachSelf=true",
        f"-Dcassandra.logdir={node.directory}/log",
        f"-Dcassandra-rackdc.properties=file://{conf}/cassandra-rackdc.properties",
        f"-Dlogback.configurationFile={conf}/server-log.xml",
        *node.jmx.server_options(node.address, node.jmx_password_file, node.jmx_access_file),
        # Waits that protect large clusters and cost a small one seconds each.
        "-Dcassandra.broadcast_interval_ms=5000",
        "-Dcassandra.skip_wait_for_gossip_to_settle=0",
        # Also the pause between tries: with none, a node that sees no other yet tries without rest.
        "-Dcassandra.superuser_setup_delay_ms=1000",
        "-Dcassandra.shutdown_announce_in_ms=500",
        "-Dcassandra.memtable_row_overhead_computation_step=1000",
        "-Dcassandra.available_processors=2",
        "-Dio.netty.eventLoopThreads=2",
        "-Dio.netty.tryReflectionSetAccessible=true",
        *extra,
    ]


def sstable_tool(node: Node, installation: Installation, main_class: str) -> list[str]:
    """A tool that reads SSTables, for this node; the caller's arguments follow."""
    conf = node.directory / "conf"
    return [
        *shared(installation, installation.server_archive),
        *common(node, installation),
        *agent(installation),
        "-Xmx256M",
        f"-Dcassandra-rackdc.properties=file://{conf}/cassandra-rackdc.properties",
        f"-Dlogback.configurationFile={conf}/nodetool-log.xml",
        main_class,
    ]


def nodetool(node: Node, installation: Installation) -> list[str]:
    """nodetool for this node; the caller's arguments follow."""
    return [
        *shared(installation, installation.nodetool_archive),
        *common(node, installation),
        "-Xmx128M",
        # Nothing of the JVM's own on the output that programs read.
        *([] if installation.on_java_8 else ["-Xlog:disable", "-Xlog:all=error:stderr"]),
        f"-Dlogback.configurationFile={node.directory}/conf/nodetool-log.xml",
        # Its history file goes there.
        f"-Duser.home={node.directory}/home",
        "-Dcom.sun.jndi.rmiURLParsing=legacy",
        *node.jmx.client_options(),
        NODETOOL,
        "-h",
        node.jmx.host(node.address),
        "-p",
        str(node.jmx.port),
    ]
