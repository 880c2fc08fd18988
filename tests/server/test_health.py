"""The six states of a CQL port, and their alarms."""

from contextlib import ExitStack

from tests.server.ground import Ground, past_events
from tests.server.mocks import CqlPort
from tests.support.network import reserve_port
from tests.support.waits import wait_for


def test_six_states_are_told_apart(ground: Ground) -> None:
    with ground.server("--probe-interval", "200ms") as server, ExitStack() as stack:
        admin, port = server.admin, reserve_port()
        added = server.add_cluster(ground.prod)
        addresses = [it["address"] for it in added["nodes"]]
        first, second, third = (stack.enter_context(CqlPort(address, port, "right")) for address in addresses)
        third.password = "changed"
        server.write_secret("cql", "right")
        cql = {"cql-direct": True, "cql-port": port, "cql-username": "ops", "cql-password-file": "cql"}
        # The mocks cannot show the ring, so the server probes the nodes that it remembers.
        body = {"settings": {**added["settings"], **cql}}
        admin.request("PUT", "clusters/prod?check=false", body, {"If-Match": "*"}).expect(200)

        def expect(*states: str) -> None:
            """Waits until the nodes' states, their alarms and the metrics agree with these states."""
            wanted = [(address, it, it not in ("UP", "SLOW")) for address, it in zip(addresses, states, strict=True)]
            seen = []

            def has_settled() -> bool:
                seen[:] = admin.get("clusters/prod/health")["nodes"]
                if [(it["address"], it["state"], it["alarm"]) for it in seen] != wanted:
                    return False
                text = admin.request("GET", "/metrics").body.decode()
                return all(f'node="{address}",state="{state}"}} 1' in text for address, state, _ in wanted)

            try:
                wait_for(str(states), has_settled)
            except AssertionError as error:
                raise AssertionError(f"{error}: {seen}") from None
            assert all(bool(it["problem"]) == it["alarm"] for it in seen), seen

        expect("UP", "UP", "UNAUTHORISED")
        third.password, first.delay, second.delay = "right", 0.35, 3
        expect("SLOW", "TIMEOUT", "UP")
        first.is_broken, first.delay = True, 0
        second.close()
        expect("ERROR", "DOWN", "UP")
        assert admin.get("clusters/prod")["health"] == "DOWN"
        first.is_broken = False
        stack.enter_context(CqlPort(addresses[1], port, "right"))
        expect("UP", "UP", "UP")
        events = past_events(admin)
        states = {it.data["state"] for it in events if it.name == "health"}
        assert states == {"UP", "SLOW", "TIMEOUT", "DOWN", "UNAUTHORISED", "ERROR"}, states
        assert [it.data["nodes"] for it in events if it.name == "alarm"][-1] == []


def test_broken_tunnel_is_not_nodes_fault(ground: Ground) -> None:
    with ground.server("--probe-interval", "1s") as server:
        server.add_cluster(ground.test)

        def states() -> set[str]:
            return {it["state"] for it in server.admin.get("clusters/test/health")["nodes"]}

        wait_for("UP through SSH", lambda: states() == {"UP"})
        server.write_secret("test/known_hosts", "")
        server.restart()
        wait_for("ERROR", lambda: states() == {"ERROR"})
        wait_for("the cause", lambda: server.admin.get("clusters/test/health")["problem"])
        assert "DOWN" not in {it.data["state"] for it in past_events(server.admin) if it.name == "health"}
