"""A cluster with TLS between nodes and to clients, JMX and CQL logins, a backup store, and the ledger's tables."""

import functools
import json
import re
import shutil
import ssl

from install import program
from jmx_server import JmxServer
from node import CQL_LOGIN, CQL_SUPERUSER, JMX_LOGIN
from tls import STORE_PASSWORD, Authority

from tests.ledger import tables
from tests.ledger.workload import Ledger
from tests.machines.machine import JMX_PASSWORD_FILE, Machine, Setup
from tests.machines.machines import Machines
from tests.machines.releases import append, edit
from tests.support import native
from tests.support.paths import ROOT

KEYS = "/etc/ssl/cassandra"
# All machines have the same directory here, as with NFS.
STORE = "/mnt/backups"
LEDGER_LOGIN = ("ledger", "Hd3sW9kYb6")
QUORATE_LOGIN = ("quorate", CQL_LOGIN[1])
WRITE_TIMEOUT_SECONDS = 4

SETTINGS = {
    "authenticator": "PasswordAuthenticator",
    "authorizer": "CassandraAuthorizer",
    "enable_materialized_views": True,
    "write_request_timeout_in_ms": WRITE_TIMEOUT_SECONDS * 1000,
    # The default since 4.0: a replica drops a write that was under way for longer.
    "cross_node_timeout": True,
    # Hints would hide writes that an operation has left behind.
    "hinted_handoff_enabled": False,
}
JVM_OPTIONS = (
    # For JMX's password file on Java 17, which the template of the configuration predates.
    "--add-exports=java.management/com.sun.jmx.remote.security=ALL-UNNAMED",
    # The others save processor time and waits.
    "-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4",
    "-Dcassandra.superuser_setup_delay_ms=1000",
    "-Dcassandra.broadcast_interval_ms=5000",
    "-Dcassandra.memtable_row_overhead_computation_step=1000",
    "-Dio.netty.eventLoopThreads=2",
)


def keystore_password(node: Machine) -> str:
    return f"Rq5tLm8c{node.container.name}"


def role_from_manual() -> list[str]:
    """Returns the statements that create quorate's CQL role, with no more grants than the manual has."""
    manual = (ROOT / "docs/reference/cql.md").read_text()
    statements = re.findall(r"^(?:CREATE ROLE|GRANT) .*;$", manual, re.MULTILINE)
    return [statement.replace("…", QUORATE_LOGIN[1].replace("'", "''")) for statement in statements]


class ProductionMachines(Machines):
    """Each node's keystore has its own name and password, and a certificate for that node's address alone."""

    @functools.cached_property
    def ledger(self) -> Ledger:
        """Its clients use any machine that opens its port, as they would with an old list of contact points."""
        all_tables = tables.all_tables(self.release.version, has_logins=True)
        ledger = Ledger(all_tables, LEDGER_LOGIN, self.powered_addresses, seed=1)
        ledger.tls = ssl.create_default_context(cafile=self.tls.ca)
        ledger.tls.load_cert_chain(self.tls.client_certificate, self.tls.client_key)
        return ledger

    def powered_addresses(self) -> list[str]:
        return [node.address for node in self.machines if not node.container.switched_off]

    def create_credentials(self) -> None:
        super().create_credentials()
        self.tls = Authority(self.directory / "tls", program("java", "default-jre-headless"))
        client = [str(self.tls.client_certificate), str(self.tls.client_key)]
        self.cql_access.write_text(json.dumps({"login": LEDGER_LOGIN, "tls": client}))
        for name, (_, password) in (("jmx-password", JMX_LOGIN), ("cql-password", QUORATE_LOGIN)):
            (self.directory / name).touch(mode=0o600)
            (self.directory / name).write_text(f"{password}\n")

    def access_flags(self) -> list[str]:
        return [
            *super().access_flags(),
            *("--service", "systemctl {verb} cassandra"),
            *("--jmx-username", JMX_LOGIN[0], "--jmx-password-from", f"file:{self.directory}/jmx-password"),
            *("--cql-username", QUORATE_LOGIN[0], "--cql-password-from", f"file:{self.directory}/cql-password"),
            *("--cql-ca", str(self.tls.ca)),
            *("--cql-cert", str(self.tls.client_certificate), "--cql-key", str(self.tls.client_key)),
        ]

    def create_machine(self, rack: str, setup: Setup) -> Machine:
        machine = super().create_machine(rack, setup)
        machine.jmx = JmxServer("local", login=True)
        machine.container.mounts[STORE] = self.directory / "store"
        return machine

    def install(self, node: Machine) -> None:
        node.container.mounts[STORE].mkdir(exist_ok=True)
        super().install(node)

    def provide_secrets(self, node: Machine) -> dict[str, object]:
        """Gives a machine the files that quorate never copies. Returns the settings that name its stores."""
        container, name, password = node.container, node.container.name, keystore_password(node)
        self.tls.issue(name, f"IP:{node}", "serverAuth,clientAuth", days=30)
        self.tls.openssl(f"pkcs12 -export -in {name}.pem -inkey {name}.key -out {name}.p12 -passout pass:{password}")
        container.path(KEYS).mkdir(mode=0o700, parents=True)
        for store in (f"{name}.p12", "trust.p12"):
            shutil.copy(self.tls.directory / store, container.path(KEYS))
        # Read-only, or the JVM would put a hash in the password's place.
        container.write(JMX_PASSWORD_FILE, " ".join(JMX_LOGIN) + "\n", 0o400)
        container.shell(f"chown -R cassandra: {KEYS} {JMX_PASSWORD_FILE}")
        return {
            "store_type": "PKCS12",
            "keystore": f"{KEYS}/{name}.p12",
            "keystore_password": password,
            "truststore": f"{KEYS}/trust.p12",
            "truststore_password": STORE_PASSWORD,
        }

    def secure(self, node: Machine) -> None:
        """Makes a configured node require TLS and logins, and opens its JMX port to the network."""
        common = self.provide_secrets(node) | {"optional": False, "require_client_auth": True}
        server = common | {"internode_encryption": "all", "require_endpoint_verification": True}
        client = common | {"enabled": True}
        node.set_settings(SETTINGS | {"server_encryption_options": server, "client_encryption_options": client})
        environment = node.conf / "cassandra-env.sh"
        edit(environment, r"^( +LOCAL_JMX)=yes$", r"\1=no")
        edit(environment, r"^# (JVM_OPTS=.*java.rmi.server.hostname)=<public name>", rf"\1={node.container.name}")
        append(node.conf / self.release.options_file, "\n".join([*JVM_OPTIONS, ""]))

    def start(self) -> None:
        seed = self.nodes[0]
        for node in self.nodes:
            self.secure(node)
        seed.service("start")
        self.wait_serving([seed])
        self.make_roles()
        super().start()
        seed.tell("repair", "--full", "system_auth")
        self.ledger.fill(80)

    def make_roles(self) -> None:
        """Also creates the schema, which is quickest while the first node is alone."""
        seed, (role, password) = self.nodes[0], LEDGER_LOGIN
        seed.wait_logged("Created default superuser role")
        replication = {"class": "NetworkTopologyStrategy", seed.data_center: 3}
        with native.connect(seed.address, CQL_SUPERUSER, timeout=120, tls=self.ledger.tls) as connection:
            for statement in (
                f"CREATE ROLE {role} WITH SUPERUSER = true AND LOGIN = true AND PASSWORD = '{password}'",
                *role_from_manual(),
                *tables.schema(self.ledger.tables, seed.data_center),
                f"ALTER KEYSPACE system_auth WITH replication = {replication}",
            ):
                connection.execute(statement)
