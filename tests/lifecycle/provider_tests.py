"""Tests of the provider alone. They need neither quorate nor Cassandra."""

import contextlib
import fcntl
import itertools
import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lifecycle.provider import Provider, output

NETWORK = "203.0.113"
SUBNET = f"{NETWORK}.0/24"

# Runs a program, and kills it before its Nth step. A loop over files counts as one step.
KILLER = """
import os, runpy, sys
left, previous = int(sys.argv[1]), None
def count(event, arguments):
    global left, previous
    if event in ("subprocess.Popen", "os.rename", "os.mkdir", "os.remove", "shutil.rmtree"):
        left -= event != previous or event in ("subprocess.Popen", "os.rename")
        previous = event
        if left == 0:
            os.kill(os.getpid(), 9)
sys.addaudithook(count)
sys.argv = sys.argv[2:]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


def links() -> set[str]:
    return {link["ifname"] for link in json.loads(output("ip", "-json", "link"))}


def namespaces() -> set[Path]:
    """Returns the pid namespaces that have a live process."""
    found = set()
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "cmdline").read_bytes():
                found.add((process / "ns/pid").readlink())
    return found


def assert_refused(provider: Provider, verb: str, text: str, code: int = 1, **fields: object) -> None:
    result = provider.run(verb, {"name": "refused", **fields})
    assert (result.returncode, result.stdout) == (code, ""), result
    assert text in result.stderr and "Traceback" not in result.stderr, result.stderr


def provider_isolates_machines(provider: Provider) -> None:
    image, shared = provider.home / "image", provider.home / "shared files"
    for directory in (image / "etc", shared):
        directory.mkdir(parents=True)
        (directory / "greeting").write_text("hello\n")
    first = provider.call("create", name="../it's $a", settings={"image": str(image), "share": str(shared)})
    second = provider.call("create", name="b")
    assert first["host-keys"] != second["host-keys"]
    assert provider.ssh(first, f"cd '{shared}' && cat /etc/greeting greeting && ! touch new") == "hello\n" * 2
    paths = [f"/{top}/{first['id']}" for top in ("etc", "usr", "opt", "root", "tmp")]
    provider.ssh(first, f"touch {' '.join(paths)}")
    assert not any(Path(path).exists() for path in paths)
    assert first["id"] not in provider.ssh(second, "ls /etc /usr /opt /root /tmp; cat /proc/[0-9]*/cmdline; true")
    assert first["host-keys"][0] in provider.ssh(second, f"ssh-keyscan -t ed25519 {first['address']}")


def provider_keeps_no_descriptor(provider: Provider) -> None:
    with open(provider.home / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert provider.run("create", {"name": "a"}, inherit=(lock.fileno(),)).returncode == 0
    with open(provider.home / "lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)


def provider_serializes_concurrent_calls(provider: Provider) -> None:
    with ThreadPoolExecutor(6) as pool:
        machines = list(pool.map(lambda name: provider.call("create", name=name), "abcabc"))
        assert machines[:3] == machines[3:]
        assert len({machine["address"] for machine in machines}) == len(provider.call("list")["machines"]) == 3
        assert list(pool.map(lambda machine: provider.call("delete", **machine), machines)) == [{}] * 6
    assert provider.call("list") == {"machines": []}


def provider_reports_quota(provider: Provider) -> None:
    provider.settings |= {"max-machines": "1", "subnet": f"{NETWORK}.0/30"}
    machine = provider.call("create", name="a")
    assert_refused(provider, "create", "raise max-machines", 69)
    assert_refused(provider, "create", "no free address", 69, settings={"max-machines": "2"})
    assert provider.call("create", name="a") == machine


def provider_spares_foreign_machines(provider: Provider) -> None:
    theirs, ours = provider.call("create", name="a", tag="theirs"), provider.call("create", name="a")
    for verb in ("stop", "delete"):
        assert_refused(provider, verb, "was not changed", name="a", id=theirs["id"])
    provider.call("stop", **ours)
    assert [(it["id"], it["state"]) for it in provider.call("list")["machines"]] == [(ours["id"], "stopped")]
    assert provider.call("create", name="a") == ours | {"state": "stopped"}
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as reuses_pid:
        record = provider.directory / f"{ours['id']}.json"
        record.write_text(json.dumps(json.loads(record.read_text()) | {"pid": reuses_pid.pid}))
        provider.call("delete", **ours)
        assert reuses_pid.poll() is None
    assert provider.ssh(theirs, "uname -n").strip() == theirs["id"]


def provider_refuses_used_subnet(provider: Provider) -> None:
    output("ip", "route", "add", "blackhole", f"{NETWORK}.128/25")
    try:
        assert_refused(provider, "create", f"is in use (a route has {NETWORK}.128/25)")
    finally:
        output("ip", "route", "delete", f"{NETWORK}.128/25")
    provider.call("create", name="a")
    assert_refused(provider, "create", "is in use", settings={"directory": str(provider.home / "other")})


def provider_refuses_bad_settings(provider: Provider) -> None:
    broken = provider.home / "image"
    (broken / "etc/ssh").mkdir(parents=True)
    (broken / "etc/ssh/sshd_config").write_text("Nonsense yes\n")
    for key, value, text in (
        ("size", "large", "unknown setting size"),
        ("subnet", f"{NETWORK}.1/24", "host bits"),
        ("max-machines", "-1", "takes a number"),
        ("image", "image", "absolute path"),
        ("image", str(broken), "Nonsense"),
        ("authorized-keys", str(provider.key), "no public SSH key"),
    ):
        assert_refused(provider, "create", text, settings={key: value})
    assert not provider.records()


def killed_provider_recovers(provider: Provider) -> None:
    """Kills `create` and `delete` before each of their steps, and repeats the call."""
    old_links, old_namespaces = links(), namespaces()
    for step in itertools.count(1):
        killer = ("-c", KILLER, str(step))
        codes = {provider.run("create", {"name": "a"}, killer).returncode}
        machine = provider.call("create", name="a")
        assert provider.ssh(machine, "uname -n").strip() == machine["id"]
        assert len(provider.records()) == len(namespaces() - old_namespaces) == 1, f"step {step}"
        codes.add(provider.run("delete", machine, killer).returncode)
        provider.call("delete", **machine)
        assert (links(), namespaces()) == (old_links, old_namespaces), f"step {step}"
        assert codes <= {0, -signal.SIGKILL}, codes
        if codes == {0}:
            break
    assert step > 10, f"only {step} steps were counted"


TESTS = {
    test.__name__: test
    for test in (
        provider_isolates_machines,
        provider_keeps_no_descriptor,
        provider_serializes_concurrent_calls,
        provider_reports_quota,
        provider_spares_foreign_machines,
        provider_refuses_used_subnet,
        provider_refuses_bad_settings,
        killed_provider_recovers,
    )
}


def run(name: str, home: Path) -> None:
    """Runs a test, and checks that deleting its machines leaves nothing."""
    provider, before = Provider(home, SUBNET), (links(), namespaces())
    try:
        TESTS[name](provider)
    finally:
        provider.delete_all()
    assert (links(), namespaces()) == before, "a link or a process outlives the last machine"
    assert not list(provider.directory.iterdir()), f"files are left in {provider.directory}"
