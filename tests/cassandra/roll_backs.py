"""Roll-backs and streams on the releases before 5.0, whose JMX differs. The ledger tests them on 5.0."""

import varied_schema
from backups import SHAPE, UNREPLICATED, check_rows, with_store, write_rows
from cluster import Cluster
from nodetool_calls import counted
from oracle import KEYSPACE
from quorate import Quorate
from scenarios import Scenario


def tables_go_back_without_a_jvm_each(cluster: Cluster, quorate: Quorate) -> None:
    oracles = write_rows(cluster)
    varied_schema.create(cluster)
    with with_store(cluster, quorate) as commands, counted(cluster) as calls:
        restore = ("restore", *commands.access(), "--tag", commands.backup("earlier"), "--yes-through", "load")
        write_rows(cluster)
        cluster.execute(
            f"UPDATE {varied_schema.KEYSPACE}.visits SET count = count + 1 WHERE id = 1",
            f"DROP TABLE {varied_schema.TABLE}",
            f"TRUNCATE {UNREPLICATED}.rows",
        )
        tables = ("--table", KEYSPACE, "--table", "Varied")
        commands.job(*restore, "--roll-back", *tables, "--segments", "1", "--intensity", "1")
        commands.job(*restore, "--stream", "--table", UNREPLICATED)
    assert not calls.keys() & {"import", "refresh", "sjk"}, calls
    check_rows(oracles, cluster)
    varied_schema.check(cluster)


LONG = [
    Scenario(f"backups_on_{version}_roll_back", tables_go_back_without_a_jvm_each, SHAPE._replace(version=version))
    for version in ("3.11.17", "4.1.9")
]
