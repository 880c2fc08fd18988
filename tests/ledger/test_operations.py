"""Each operation with two different faults. In this order, most cases find the ring size that they need."""

from tests.ledger.campaign import NEWEST, OLDER, Case

CASES = {
    NEWEST: """
        no-job/kill-peer no-job/freeze-peer no-job/fill-peer no-job/cut
        restart/kill-peer/drain restart/kill-mover/start
        repair/restart-peer/repair repair/cancel/repair
        grow/kill-mover/stream shrink/cancel/session_end
        grow/freeze-mover/stream shrink/restart-peer/stream
        grow/cut/announce remove-node/restart-mover/stream
        grow/fill-mover/stream remove-node/kill-quorate/announce
        replace/kill-mover/stream replace-keep-config/restart-peer/repair replace-in-place/restart-mover/repair
        replace-all/kill-quorate/stream replace-all/freeze-peer/stream
        scrub-delete/kill-mover/repair scrub-replace/cut/stream
        restore-node/kill-mover/repair restore-node/kill-quorate/start restore-node-late
        restore/kill-mover/import restore/kill-quorate/import
        roll-back/kill-mover/import roll-back/kill-quorate/import
        restore-stream/restart-peer/stream restore-stream/kill-quorate/stream
        move-dc/restart-mover/rebuild move-dc/kill-quorate/leave
        restore-cluster/kill-mover/start restore-cluster/kill-quorate/start
    """,
    OLDER: """
        grow/restart-mover/session_end shrink/kill-mover/session_end
        grow/kill-peer/stream shrink/cut/stream
        replace/restart-mover/stream replace/freeze-peer/stream
        upgrade/kill-mover/start upgrade/kill-peer/drain
    """,
}


def pytest_generate_tests(metafunc):
    listed = [f"{version}/{case}" for version, cases in CASES.items() for case in cases.split()]
    metafunc.parametrize("case", metafunc.config.getoption("case") or listed)


def test_acknowledged_writes_survive(campaign, case):
    campaign.run(Case(*case.split("/")))
