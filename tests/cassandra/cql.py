"""Carries out CQL statements: `cql.py ACCESS ADDRESS STATEMENT...`, with the driver's Python."""
from __future__ import annotations

import json
import ssl
import sys
from pathlib import Path

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster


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
    cluster.shutdown()
    return 0


if __name__ == "__main__":
    sys.exit(main())
