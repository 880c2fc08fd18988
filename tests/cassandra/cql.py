"""Carries out CQL statements: `cql.py ACCESS ADDRESS STATEMENT...`, with the driver's Python."""
from __future__ import annotations

import json
import ssl
import sys
import time
from pathlib import Path

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster, Session


def driver_options(path: str) -> dict[str, object]:
    """What the driver needs to be let in, from a cluster's file `cql_access`."""
    access = json.loads(Path(path).read_text())
    options: dict[str, object] = {}
    if "login" in access:
        options["auth_provider"] = PlainTextAuthProvider(*access["login"])
    if "tls" in access:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # Some nodes have bad certificates on purpose.
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.load_cert_chain(*access["tls"])
        options["ssl_context"] = context
    return options


def wait_for_peer_tables(session: Session) -> bool:
    """Waits until every connected node's tables show one schema. The driver checks only those of the coordinator."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        up = {host.host_id for host in session.cluster.metadata.all_hosts() if host.is_up is not False}
        rows = [row for host in session.get_pool_state() for table in ("local", "peers")
                for row in session.execute(f"SELECT host_id, schema_version FROM system.{table}", host=host)]
        if len({row.schema_version for row in rows if row.host_id in up}) == 1:
            return True
        time.sleep(0.1)
    return False


def main() -> int:
    access, address, *statements = sys.argv[1:]
    cluster = Cluster([address], connect_timeout=30, max_schema_agreement_wait=60, **driver_options(access))
    session = cluster.connect()
    for statement in statements:
        result = session.execute_async(statement, timeout=60)
        result.result()
        if not result.is_schema_agreed:
            print(f"the nodes don't agree on the schema after {statement}", file=sys.stderr)
            return 1
    if not wait_for_peer_tables(session):
        print(f"some node's system.peers shows an old schema after {statements}", file=sys.stderr)
        return 1
    cluster.shutdown()
    return 0


if __name__ == "__main__":
    sys.exit(main())
