"""Adds to counters, with the driver's Python: `count.py ACCESS ADDRESS TABLE KEYS AMOUNT LEVEL ROUNDS`.

Each round adds AMOUNT to the counters 0 to KEYS - 1, through one node and without retries. After ROUNDS rounds, it
goes on until its standard input ends. Then it prints the number of rounds.
"""

import select
import sys

from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import FallthroughRetryPolicy, WhiteListRoundRobinPolicy
from cql import driver_options

PAUSE_SECONDS = 0.2


def main() -> None:
    access, address, table, keys, amount, level, min_rounds = sys.argv[1:]
    profile = ExecutionProfile(
        WhiteListRoundRobinPolicy([address]),
        FallthroughRetryPolicy(),
        consistency_level=ConsistencyLevel.name_to_value[level],
        request_timeout=60,
    )
    profiles = {EXEC_PROFILE_DEFAULT: profile}
    with Cluster([address], execution_profiles=profiles, connect_timeout=30, **driver_options(access)) as cluster:
        session, rounds = cluster.connect(), 0
        while rounds < int(min_rounds) or not select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]:
            for key in range(int(keys)):
                session.execute(f"UPDATE {table} SET hits = hits + {amount} WHERE id = {key}")
            rounds += 1
    print(rounds)


if __name__ == "__main__":
    main()
