"""Samples connections, memory and the sizes of rowq's tables."""

import contextlib
import os
import time
from collections import Counter
from pathlib import Path

import database
import psycopg

# The front end's connections are Django's, one for each request, so they say nothing about rowq.
WORKER_ROLES = ("jobs_worker", "jobs_operator")


class Monitor:
    def __init__(self, deployment):
        self.samples = []
        self._deployment = deployment

    def run(self):
        while True:
            self.samples.append(self.sample())
            time.sleep(3)

    def sample(self):
        """While PostgreSQL is down, the sample has no `sessions`, `stalled` and `rows`."""
        clients = database.query("SHOW CLIENTS", database.PGBOUNCER, "pgbouncer")
        pids = [client["remote_pid"] for client in clients if client["user"] in WORKER_ROLES]
        sample = {"time": time.time(), "clients": len(pids)}
        sample["processes"] = self._processes(Counter(pids))
        with contextlib.suppress(psycopg.OperationalError):
            sessions = database.query(
                f"SELECT wait_event FROM pg_stat_activity WHERE usename IN {WORKER_ROLES}"
            )
            tables = database.query(
                "SELECT tablename FROM pg_tables WHERE tablename ~ '^(rowq_|outbox)'"
            )
            counts = ", ".join(
                "(SELECT count(*) FROM {0}) AS {0}".format(table["tablename"]) for table in tables
            )
            sample |= {"sessions": len(sessions), "rows": database.query(f"SELECT {counts}")[0]}
            sample["stalled"] = sum(one["wait_event"] == "SyncRep" for one in sessions)
        return sample

    def _processes(self, connections):
        processes = []
        for instance in list(self._deployment.instances):
            for pid in instance.pids():
                with contextlib.suppress(OSError):  # it has ended
                    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
                    process = {"pid": pid, "program": instance.program}
                    process["connections"] = connections[pid]
                    process["mib"] = int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20
                    process["start_ticks"] = int(fields[19])
                    process["cpu"] = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
                    processes.append(process)
        return processes
