"""One trial: an operation under the ledger's clients, a fault in the middle, quorate's advice, and the check."""

import random
import re
import time

from node import Node
from nodetool_calls import counted
from quorate import INSTEAD_OF_JMX, Running
from scenarios import say

from tests.ledger import checker
from tests.ledger.console import IS_PAUSED, MAX_FAILURES, advised_commands, closing_lines
from tests.ledger.faults import CANCEL, FAULTS, Scene, needs_peer
from tests.ledger.operation import Moment, Operation
from tests.ledger.testbed import Testbed

MAX_PAUSES = 3
STALL = "no byte was streamed for over"
UNSEEN_PROCESS = "quorate cannot see whether its process runs"


class LogWatch:
    """Reads what the nodes log from now on."""

    def __init__(self, nodes: list[Node]) -> None:
        self.offsets = {node: node.log.stat().st_size if node.log.exists() else 0 for node in nodes}

    def find(self, moment: Moment) -> Node | None:
        for node, offset in self.offsets.items():
            if node.log.exists():
                with node.log.open("rb") as log:
                    log.seek(offset)
                    lines = log.read().rpartition(b"\n")[0]
                self.offsets[node] += len(lines)
                if re.search(moment.value.encode(), lines):
                    return node
        return None


class Trial:
    def __init__(self, bed: Testbed, operation: Operation, fault: str | None, moment: Moment | None) -> None:
        self.bed = bed
        self.operation = operation
        self.fault = fault
        self.moment = moment
        self.has_struck = False
        self.logs = LogWatch([])
        self.warnings: set[str] = set()

    def run(self) -> checker.Verdict:
        bed, operation = self.bed, self.operation
        peers = [node for node in bed.nodes if node is not operation.target]
        bed.leave_writes_on_two_replicas(*operation.dice.sample(peers, 2))
        before = bed.placement() if operation.loses_data else None
        with bed.ledger.running():
            words = [*operation.prepare(), "--stable", "1s"]
            plan = bed.console.plan(words) if operation.loses_data else ""
            began = time.time()
            self.logs = LogWatch([operation.mover] if operation.mover else bed.cluster.all_nodes)
            with counted(bed.cluster) as calls:
                next_steps = self.finish_job(words)
            say(f"the job took {calls}")
            assert self.has_struck or not self.fault, f"the job has ended without reaching {self.moment}"
            promise = operation.promise(before, plan, began)
            self.wait_for_members()
        placement = bed.placement()
        verdict = checker.check(bed.ledger, placement, promise)
        if not verdict.violations:
            bed.cluster.check_ballast()
        # Only now, since a repair would hide a node that the job has left without data.
        for words in [] if verdict.violations else next_steps:
            bed.console.succeed(*words)
            verdict.violations += checker.check(bed.ledger, placement, checker.Promise(began)).violations
        operation.clean_up()
        return verdict

    def wait_for_members(self) -> None:
        """Records who has joined and left in the job, and waits until all members serve and see each other."""
        bed, operation = self.bed, self.operation
        bed.nodes[:] = [node for node in (*bed.nodes, *operation.joining) if node not in operation.leaving]
        bed.cluster.wait_serving(bed.nodes, timeout=30)
        bed.cluster.wait_shown({node.address: "UN" for node in bed.nodes}, bed.nodes, timeout=90)

    def finish_job(self, first_words: list[str]) -> list[list[str]]:
        """Runs the job, and follows quorate's advice until it succeeds. Returns the commands that are to follow."""
        console, words, failures, pauses = self.bed.console, first_words, 0, 0
        while not self.operation.is_finished(run := console.run(words, self.watch)):
            code = run.process.returncode
            run.check_no_fallback(INSTEAD_OF_JMX)
            say(f"exit {code}: {' / '.join(closing_lines(run.lines))}")
            failures, pauses = failures + (code != IS_PAUSED), pauses + (code == IS_PAUSED)
            assert failures <= MAX_FAILURES and pauses <= MAX_PAUSES, f"the advice leads nowhere: {run.tail()}"
            if code < 0 and self.fault == CANCEL:
                self.cancel()
                words = self.operation.after_cancel(first_words)
            elif code == IS_PAUSED:
                words = console.next_command(run)
                self.operation.on_pause(run)
            else:
                words = self.operation.on_failure(run, first_words) or console.next_command(run)
        run.check_no_fallback(INSTEAD_OF_JMX)
        say(f"exit {run.process.returncode}: {' / '.join(closing_lines(run.lines))}")
        return list(filter(self.operation.follows, advised_commands(closing_lines(run.lines))))

    def cancel(self) -> None:
        """Cancels the interrupted job, and lets it end the work that it has begun, well or not."""
        self.operation.abort()
        cancelled = self.bed.console.succeed("cancel", "last")
        for words in advised_commands(cancelled.matching("which starts no other node")):
            run = self.bed.console.run(words)
            assert run.process.returncode in (0, 1, IS_PAUSED), f"the command does not run: {run.tail()}"

    def watch(self, run: Running) -> None:
        if self.fault and not self.has_struck and (mover := self.logs.find(self.moment)):
            self.strike(mover, run)
            return
        for pattern, react in (STALL, self.operation.on_stall), (UNSEEN_PROCESS, self.operation.on_unseen_process):
            if warnings := set(run.matching(pattern)) - self.warnings:
                say(f"warning: {' / '.join(warnings)}")
                self.warnings |= warnings
                react()

    def strike(self, mover: Node, run: Running) -> None:
        peers = [node for node in self.bed.cluster.all_nodes if node is not mover and node.pid()]
        if not peers and needs_peer(self.fault):
            return
        scene = Scene(mover, self.operation.dice.choice(peers) if peers else None, mover in self.operation.managed, run)
        say(f"{time.strftime('%H:%M:%S')} {self.fault} at {self.moment.name} of {mover}; the peer is {scene.peer}")
        self.has_struck = True
        if self.moment is Moment.SESSION_END:
            # Cassandra records a finished session only after it has logged it, and logs no more.
            time.sleep(0.5)
        FAULTS[self.fault](scene)


def run_without_job(bed: Testbed, fault: str, dice: random.Random) -> checker.Verdict:
    """Shows what the fault alone costs."""
    bed.leave_writes_on_two_replicas(*dice.sample(bed.nodes, 2))
    promise = checker.Promise(time.time())
    with bed.ledger.running():
        FAULTS[fault](Scene(*dice.sample(bed.nodes, 2), is_mover_managed=False, job=None))
        bed.cluster.wait_up()
    return checker.check(bed.ledger, bed.placement(), promise)
