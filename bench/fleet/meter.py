"""Counts what a fleet costs a PostgreSQL server of tools/servers."""

import contextlib
import multiprocessing
import os
import selectors
import socket
import subprocess
from pathlib import Path
from urllib.parse import parse_qs, urlsplit


class Database:
    """A new database. `url` leads to it directly, and `counted_url` through a relay, and then PgBouncer if `pooled`."""

    def __init__(self, pooled=False):
        self._server = os.environ["ROWQ_TEST_POSTGRES"]
        options = {key: one[0] for key, one in parse_qs(urlsplit(self._server).query).items()}
        self._postmaster = Path(options["host"], "data/postmaster.pid").read_text().split()[0]
        self._name = f"fleet_{os.getpid()}"
        self.sql(f"CREATE DATABASE {self._name}", self._server)
        self.url = os.environ["ROWQ_TEST_POSTGRES_TCP"].rpartition("/")[0] + "/" + self._name
        self.sql("CREATE SCHEMA meter; CREATE EXTENSION pg_stat_statements SCHEMA meter")
        if pooled:
            options = {key: one[0] for key, one in parse_qs(urlsplit(os.environ["ROWQ_TEST_PGBOUNCER"]).query).items()}
        self.relay = Relay(f"{options['host']}/.s.PGSQL.{options['port']}")
        self.counted_url = f"postgresql://rowq@127.0.0.1:{self.relay.port}/{self._name}"

    def close(self):
        self.relay.process.kill()
        self.sql(f"DROP DATABASE {self._name} WITH (FORCE)", self._server)

    def sql(self, text, url=None):
        command = ["psql", "-qAtX", "-v", "ON_ERROR_STOP=1", url or self.url]
        return subprocess.check_output(command, input=text, text=True).strip()

    def reset_statements(self):
        self.sql("SELECT meter.pg_stat_statements_reset()")

    def statements(self):
        """Returns the calls, milliseconds and text of each statement, without the producer's."""
        rows = self.sql(r"""
            SELECT calls, total_exec_time, regexp_replace(query, '\s+', ' ', 'g')
            FROM meter.pg_stat_statements JOIN pg_database d ON d.oid = dbid
            WHERE datname = current_database() AND query !~ 'meter\.|pgbench|^WITH pushed|^(PREPARE|EXECUTE) pushed'
            ORDER BY calls DESC""")
        fields = (row.split("|", 2) for row in rows.splitlines())
        return [(int(calls), float(time), text) for calls, time, text in fields]

    def cpu_seconds(self):
        """Of all the server's processes, including those that have ended."""
        own = self._postmaster
        ticks = 0
        for process in [own, *Path(f"/proc/{own}/task/{own}/children").read_text().split()]:
            with contextlib.suppress(OSError):
                fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
                ticks += sum(map(int, fields[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")


class Relay:
    """Counts open connections, and round trips: requests that follow a reply."""

    def __init__(self, server_path):
        self.round_trips, self.connections, self.peak = (
            multiprocessing.RawValue("q") for _ in range(3)
        )
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
            self.port = listener.getsockname()[1]
            self.process = multiprocessing.get_context("fork").Process(
                target=self._run, args=(listener, server_path), daemon=True
            )
            self.process.start()

    def _run(self, listener, server_path):
        self._selector = selectors.DefaultSelector()
        self._selector.register(listener, selectors.EVENT_READ)
        self._unanswered = set()
        while True:
            for key, _ in self._selector.select():
                if key.fileobj is listener:
                    self._connect(listener.accept()[0], server_path)
                elif key.fileobj.fileno() >= 0:
                    self._forward(key.fileobj, key.data)

    def _connect(self, client, server_path):
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        server = socket.socket(socket.AF_UNIX)
        server.connect(server_path)
        self._selector.register(client, selectors.EVENT_READ, server)
        self._selector.register(server, selectors.EVENT_READ, client)
        self.connections.value += 1
        self.peak.value = max(self.peak.value, self.connections.value)

    def _forward(self, source, target):
        with contextlib.suppress(OSError):
            if data := source.recv(1 << 16):
                if source.family == socket.AF_UNIX:
                    self._unanswered.discard(target)
                elif source not in self._unanswered:
                    self._unanswered.add(source)
                    self.round_trips.value += 1
                target.sendall(data)
                return
        for end in source, target:
            self._selector.unregister(end)
            end.close()
        self.connections.value -= 1
