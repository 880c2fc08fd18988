"""Gives a stopped server a long past, by copying real tasks and their jobs under older ids."""

import hashlib
import sqlite3
from contextlib import closing
from pathlib import Path

DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz"

# The server writes a snapshot after this many records.
SNAPSHOT_INTERVAL = 5_000

# The tables of `state.db`, each with the column that names the job.
JOB_TABLES = {"record": "job", "owner": "job", "job": "id", "summary": "job"}


def base36(number: int) -> str:
    return "".join(DIGITS[number // 36**place % 36] for place in reversed(range(8)))


def copy_tasks(home: Path, originals: list[str], count: int) -> list[tuple[str, str]]:
    """Appends the records and rows of `count` copies. Returns the id of each original and its copy."""
    with closing(sqlite3.connect(home / "server/server.db")) as database, database:
        seq, digest = database.execute("SELECT seq, hash FROM record ORDER BY seq DESC").fetchone()
        (oldest,) = database.execute("SELECT min(number) FROM task").fetchone()
        rows = [database.execute("SELECT * FROM task WHERE id = ?", [it]).fetchone() for it in originals]
        find = "SELECT body FROM record WHERE instr(body, ?) ORDER BY seq"
        records = {it: [body for (body,) in database.execute(find, [f'"{it}"'])] for it in originals}
        copies = []
        for number in range(oldest - count, oldest):
            old_number, original, *columns, task = rows[number % len(rows)]
            copy = base36(int(original, 36) - old_number + number)
            renames = [(f'"{key}":{old_number}', f'"{key}":{number}') for key in ("number", "position")]
            renames.append((original, copy))
            for body in records[original]:
                seq += 1
                body = renamed(f'{{"seq":{seq},{body.partition(",")[2]}', renames)
                digest = hashlib.sha256(f"{digest}\n{body}".encode()).hexdigest()
                database.execute("INSERT INTO record (seq, body, hash) VALUES (?, ?, ?)", [seq, body, digest])
            row = [number, copy, *columns, renamed(task, renames)]
            database.execute(f"INSERT INTO task VALUES ({', '.join('?' * len(row))})", row)
            copies.append((original, copy))
    return copies


def renamed(text: str, renames: list[tuple[str, str]]) -> str:
    for old, new in renames:
        text = text.replace(old, new)
    return text


def copy_jobs(home: Path, copies: list[tuple[str, str]]) -> None:
    """Copies the jobs' rows. Each copy gets a directory, but none of the nodes' output files."""
    with closing(sqlite3.connect(home / "state.db")) as database:
        database.execute("PRAGMA synchronous = OFF")
        for table, key in JOB_TABLES.items():
            columns = [row[1] for row in database.execute(f"PRAGMA table_info({table})")]
            values = [{key: "?2", "body": "replace(body, ?1, ?2)"}.get(column, column) for column in columns]
            # A trigger on `record` has already made the row in `job`.
            insert = f"INSERT OR REPLACE INTO {table} SELECT {', '.join(values)} FROM {table} WHERE {key} = ?1"
            # Small transactions keep the write-ahead log small.
            for first in range(0, len(copies), 1_000):
                with database:
                    database.executemany(insert, copies[first : first + 1_000])
    for _, copy in copies:
        (home / "jobs" / copy).mkdir(mode=0o700)


def add_past(home: Path, originals: list[str], count: int) -> None:
    copy_jobs(home, copy_tasks(home, originals, count))


def journal_shape(home: Path) -> tuple[int, int]:
    """Returns the number of the server's records, and of those after its snapshot."""
    with closing(sqlite3.connect(home / "server/server.db")) as database:
        (records,) = database.execute("SELECT max(seq) FROM record").fetchone()
        (snapshot,) = database.execute("SELECT coalesce(max(seq), 0) FROM snapshot").fetchone()
    return records, records - snapshot
