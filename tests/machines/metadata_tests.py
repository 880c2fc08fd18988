"""What is new in Cassandra 6: the metadata service, and host ids that are the same in every cluster."""

import re

from scenarios import RUN_TIMEOUT

from tests.machines.machine import DATA, Machine
from tests.machines.sudoers import SERVICE
from tests.machines.testbed import Test, Testbed

# With one node down, every keyspace can spare a second one at this level.
AT_ONE = ("--ignore-down-nodes", "--keep", "ONE")


def stop_last_node(bed: Testbed) -> None:
    *others, last = bed.nodes
    last.service("stop")
    bed.cluster.wait_shown({node.address: "DN" if node is last else "UN" for node in bed.nodes}, others)


def single_member_is_reported_and_holds_no_other_node(bed: Testbed) -> None:
    """Without this, the next test could be held by a keyspace."""
    member, target, _ = bed.nodes
    run = bed.perform("restart", "--strict", on=member, code=3)
    assert run.matching(f"schema and ring changes fail while {member} is down"), run.tail()
    stop_last_node(bed)
    pid = target.pid()
    bed.perform("restart", *AT_ONE, on=target)
    assert target.serves() and target.pid() != pid, f"{target} was not restarted"


def quorum_of_the_service_holds_a_member(bed: Testbed) -> None:
    first, target, last = bed.nodes
    first.tell("cms", "reconfigure", "3")
    stop_last_node(bed)
    pid = target.pid()
    with bed.start("restart", *AT_ONE, on=target) as run:
        run.until("keyspace system_cluster_metadata needs 2 of 3 replicas up", RUN_TIMEOUT)
        bed.cluster.execute("CREATE TABLE oracle.created_meanwhile (id int PRIMARY KEY)")
        assert target.serves() and target.pid() == pid, f"{target} was stopped"
        last.service("start")
        run.succeeds(RUN_TIMEOUT)
    assert target.serves() and target.pid() != pid, f"{target} was not restarted"


def host_id(node: Machine) -> str:
    return re.search(r"^ID\s*: (\S+)", node.tell("info"), re.MULTILINE)[1]


def rebuilt_cluster_with_the_same_host_ids_is_refused(bed: Testbed) -> None:
    bed.perform("run", "--command", "true", "--impact", "none", "--canary", code=4)
    job, before = bed.last_job(), sorted(bed.cluster.each(host_id))
    bed.cluster.each(lambda node: node.container.shell(f"systemctl stop cassandra; rm -r {DATA}/*"))
    bed.cluster.start()
    assert sorted(bed.cluster.each(host_id)) == before, "the new cluster has other host ids"
    assert "another cluster" in bed.quorate.call("continue", job.name, code=3).stderr
    assert "not in cluster" in bed.look("health", code=3).stderr


TESTS = (
    Test(single_member_is_reported_and_holds_no_other_node, SERVICE),
    Test(quorum_of_the_service_holds_a_member, SERVICE),
    Test(rebuilt_cluster_with_the_same_host_ids_is_refused, SERVICE),
)
