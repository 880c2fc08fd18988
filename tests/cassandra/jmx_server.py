"""The ways in which a node serves JMX, as options for the JVMs of its server and its nodetool."""

from pathlib import Path
from typing import Literal, NamedTuple

JMX_PORT = 7199
LOOPBACK = "127.0.0.1"
PREFIX = "-Dcom.sun.management.jmxremote"


class JmxServer(NamedTuple):
    kind: Literal["agent", "local", "remote"] = "agent"
    """`agent` is the JVM's server, with one port on the node's address. The others are Cassandra's, with a random
    second port from 3.11: `local` on 127.0.0.1, as on a stock node, and `remote` on every address. Both need a network
    namespace."""
    port: int = JMX_PORT
    login: bool = False
    stores: tuple[str, ...] = ()
    """With any, JMX wants TLS and a client certificate: the options that name the key store and the trust store."""

    def host(self, address: str) -> str:
        return LOOPBACK if self.kind == "local" else address

    def server_options(self, address: str, password_file: Path, access_file: Path) -> list[str]:
        options = [f"-Djava.rmi.server.hostname={self.host(address)}"]
        if self.kind == "agent":
            # A plain registry cannot share its port with TLS. 0 lets the JVM choose one.
            second_port = 0 if self.stores else self.port
            options += [f"{PREFIX}.port={self.port}", f"{PREFIX}.rmi.port={second_port}", f"{PREFIX}.host={address}"]
        else:
            options.append(f"-Dcassandra.jmx.{self.kind}.port={self.port}")
        options.append(f"{PREFIX}.authenticate={str(self.login).lower()}")
        if self.login:
            options += [f"{PREFIX}.password.file={password_file}", f"{PREFIX}.access.file={access_file}"]
        if not self.stores:
            return [*options, f"{PREFIX}.ssl=false"]
        return [*options, f"{PREFIX}.ssl=true", f"{PREFIX}.ssl.need.client.auth=true", *self.stores]

    def client_options(self) -> list[str]:
        """What `nodetool --ssl` would set. The agent does not encrypt its registry."""
        return [*self.stores, *(["-Dssl.enable=true"] if self.stores and self.kind != "agent" else [])]
