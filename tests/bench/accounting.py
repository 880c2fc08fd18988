"""Measures a job and the programs of its simulated nodes, whatever else the machine does.

The benchmark is the first process of its own namespaces. So it inherits the nodes' detached commands, the kernel's
process accounting covers only its descendants, and nothing outlives it.
"""

import ctypes
import os
import shutil
import struct
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from install import Missing
from simulated import Simulator

SAMPLE_SECONDS = 0.05
MAX_JOB_SECONDS = 7200
MIB = 2**20
# Of `struct acct_v3`: flags, version, process, parent and name.
RECORD = struct.Struct("=BB14xII24x16s")
FORKED_ONLY = 1
JVMS = ["nodetool", "sstableloader", "java"]
# The snapshot's guard runs below this program. It polls, so its cost follows the job's duration.
GUARD = "flock"


def enter_namespaces() -> None:
    """Starts this program again, with its own processes, mounts and network."""
    if os.getpid() != 1:
        if os.geteuid() != 0:
            raise Missing("process accounting needs root")
        flags = ["--pid", "--net", "--mount-proc", "--kill-child"]
        os.execvp("unshare", ["unshare", *flags, sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


@contextmanager
def memory_disk(directory: Path) -> Iterator[Path]:
    """Mounts a file system, whose use takes only one call to read."""
    directory.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700", "bench", directory], check=True)
    try:
        yield directory
    finally:
        subprocess.run(["umount", "--lazy", directory], check=True)


@contextmanager
def accounting(file: Path) -> Iterator[None]:
    libc = ctypes.CDLL(None, use_errno=True)
    file.write_bytes(b"")
    if libc.acct(bytes(file)) != 0:
        raise Missing(f"cannot start process accounting: {os.strerror(ctypes.get_errno())}")
    try:
        yield
    finally:
        libc.acct(None)


def processes(ignored: Container[int] = ()) -> Iterator[tuple[int, bytes, int]]:
    """Yields the id, the command line and the peak resident bytes of each running process."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        if int(pid) in ignored:
            continue
        # It may end at any moment.
        with (
            suppress(FileNotFoundError, ProcessLookupError, IndexError),
            open(f"/proc/{pid}/cmdline", "rb", 0) as line,
            open(f"/proc/{pid}/status", "rb", 0) as status,
        ):
            yield int(pid), line.read(), 1024 * int(status.read().partition(b"VmHWM:")[2].split(None, 1)[0])


def count_programs(file: Path, job: int) -> Counter[str]:
    """Counts the programs that have ended, by name. Subshells and the snapshot's guard do not count."""
    in_guard = {pid: b"quorate-snapshot-guard" in line for pid, line, _ in processes()}
    programs: Counter[str] = Counter()
    # A parent ends after its children.
    for flags, version, pid, parent, padded in reversed(list(RECORD.iter_unpack(file.read_bytes()))):
        if version != 3:
            raise Missing("the kernel lacks CONFIG_BSD_PROCESS_ACCT_V3")
        name = padded.partition(b"\0")[0].decode()
        in_guard[pid] = name == GUARD or in_guard.get(parent, False)
        if not flags & FORKED_ONLY and not in_guard[pid] and pid not in (1, job):
            programs[name] += 1
    if not programs["sh"]:
        raise Missing("process accounting has recorded no shell: is the disk nearly full?")
    return programs


def reap() -> Iterator[tuple[int, int, float]]:
    """Yields the id, the wait status and the CPU seconds of each child that has ended, except guards."""
    while ended := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT):
        name = Path(f"/proc/{ended.si_pid}/comm").read_text().strip()
        pid, status, usage = os.wait4(ended.si_pid, 0)
        if name != GUARD:
            yield pid, status, usage.ru_utime + usage.ru_stime


def children_cpu(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def used_bytes(disk: Path) -> int:
    return shutil.disk_usage(disk).used


def measure_job(
    cluster: Simulator, words: list[str], data_disk: Path, temporary_disks: list[Path]
) -> tuple[dict[str, float], Counter[str]]:
    """Runs a job that must succeed. Returns its figures, and its programs by name."""
    list(reap())
    records = cluster.output.with_name("accounting")
    # A child shows the command line and the memory of its parent until it starts a program.
    own_lines = {line for pid, line, _ in processes() if pid in (1, cluster.pid)}
    node_cpu, data_before, began = -children_cpu(cluster.pid), used_bytes(data_disk), time.monotonic()
    # A large ring has hundreds of waiting processes, which one sample describes.
    idle = {1, cluster.pid}
    host_cpu = host_memory = node_memory = temporary = data = 0.0
    with accounting(records), cluster.output.open("wb") as output:
        command = [str(cluster.quorate), *words, *cluster.login]
        job = subprocess.Popen(command, env=cluster.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        while job.returncode is None:
            time.sleep(SAMPLE_SECONDS)
            idle &= {int(pid) for pid in os.listdir("/proc") if pid.isdigit()}
            for pid, line, peak in processes(idle):
                if line.startswith(b"sleep\0") or b"\0quorate-snapshot-guard\0" in line:
                    idle.add(pid)
                if pid == job.pid:
                    host_memory = max(host_memory, peak)
                elif line and line not in own_lines:
                    node_memory = max(node_memory, peak)
            temporary = max(temporary, *map(used_bytes, temporary_disks))
            data = max(data, used_bytes(data_disk) - data_before)
            if time.monotonic() - began > MAX_JOB_SECONDS:
                job.kill()
            for pid, status, seconds in reap():
                if pid == job.pid:
                    job.returncode, host_cpu = os.waitstatus_to_exitcode(status), seconds
                else:
                    node_cpu += seconds
    if job.returncode != 0:
        raise Missing(f"{words[0]} ended with {job.returncode}: {cluster.output.read_text(errors='replace')[-3000:]}")
    programs = count_programs(records, job.pid)
    jvms = sum(programs[name] for name in JVMS)
    return {
        "seconds": time.monotonic() - began,
        # The busier this machine is, the more often a command waits.
        "programs": programs.total() - jvms - programs["sleep"],
        "JVMs": jvms,
        "host CPU s": host_cpu,
        "nodes' CPU s": node_cpu + children_cpu(cluster.pid),
        "host MiB": host_memory / MIB,
        "node MiB": node_memory / MIB,
        "temporary MiB": temporary / MIB,
        "data disks MiB": data / MIB,
    }, programs
