"""Creates the ledger's view anew, and holds or finishes its build."""

import contextlib
import functools

from node import Node

from tests.ledger.tables import ViewedTable
from tests.ledger.testbed import Testbed
from tests.support.waits import repeating, wait_for


def is_built(bed: Testbed, node: Node) -> bool:
    view = bed.ledger.table(ViewedTable).view
    with bed.ledger.connect(node.address) as connection:
        rows = connection.execute("SELECT JSON keyspace_name, view_name FROM system.built_views")
    return any(f"{row['keyspace_name']}.{row['view_name']}" == view for row in rows)


def drop_view(bed: Testbed) -> None:
    bed.execute(f"DROP MATERIALIZED VIEW IF EXISTS {bed.ledger.table(ViewedTable).view}")


def create_view(bed: Testbed) -> None:
    drop_view(bed)
    bed.execute(bed.ledger.table(ViewedTable).schema()[-1])
    wait_until_built(bed)


def create_unbuilt_view(bed: Testbed) -> None:
    """A build first waits until gossip shows one schema, which is mostly long enough to stop it."""

    def stop_build() -> bool:
        drop_view(bed)
        counts = {node: node.count_logged("Interrupted build for view") for node in bed.nodes}

        def is_stopped(node: Node) -> bool:
            return node.count_logged("Interrupted build for view") > counts[node]

        with contextlib.ExitStack() as stack:
            for node in bed.nodes:
                stack.enter_context(repeating(functools.partial(node.tell, "stop", "VIEW_BUILD"), 0.01))
            bed.execute(bed.ledger.table(ViewedTable).schema()[-1])
            wait_for("the builds to end", lambda: all(is_stopped(node) or is_built(bed, node) for node in bed.nodes))
        return all(map(is_stopped, bed.nodes))

    wait_for("a build that stops on all nodes", stop_build)


def finish_build(bed: Testbed) -> None:
    """Any change of the keyspace's schema resumes a build."""
    assert not any(is_built(bed, node) for node in bed.nodes), "the build has not waited"
    bed.execute(f"ALTER TABLE {bed.ledger.table(ViewedTable).name} WITH comment = 'The build goes on.'")
    wait_until_built(bed)


def wait_until_built(bed: Testbed) -> None:
    wait_for("the view to be built", lambda: all(is_built(bed, node) for node in bed.nodes))
