"""A new database on a server of tools/servers, and the meters for what it costs."""

import contextlib
import os
import subprocess
import time
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from . import ROOT

SERVER_NAMES = {"postgres": "PostgreSQL", "mariadb": "MariaDB", "mysql": "MySQL", "sqlite": "SQLite"}


class LineProgram:
    """One of the harness's own programs, which answers each line with a line."""

    def __init__(self, name, *arguments):
        command = [ROOT / "build/benchmarks/bench" / name, "run", *arguments]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)

    def read(self):
        if not (line := self._process.stdout.readline()):
            raise RuntimeError(f"{self._process.args[0]} has failed")
        return line.strip()

    def ask(self, line):
        print(" ".join(line.split()), file=self._process.stdin)
        return self.read()

    def close(self):
        self._process.communicate()


class Session(LineProgram):
    """`ask` runs a statement, and returns the first value of its result."""

    def __init__(self, url):
        super().__init__("sql", url)


class Relay(LineProgram):
    """See programs/relay.cpp."""

    def __init__(self, socket, delay_ms):
        super().__init__("relay", socket, f"delay_ms={delay_ms}")
        self.port = int(self.read())

    def counts(self):
        """Returns the round trips so far, and the most connections since the last call."""
        return tuple(map(int, self.ask("").split()))


def server_url(server):
    if not (url := os.environ.get(f"ROWQ_TEST_{server.upper()}")):
        raise RuntimeError(f"tools/servers could not start {server}")
    return url


def socket_of(url):
    options = dict(parse_qsl(urlsplit(url).query))
    return options.get("socket") or f"{options['host']}/.s.PGSQL.{options['port']}"


def server_version(server):
    url, select = ("sqlite::memory:", "SELECT sqlite_version()") if server == "sqlite" else (None, "SELECT @@version")
    with contextlib.closing(Session(url or server_url(server))) as session:
        return session.ask("SHOW server_version" if server == "postgres" else select).split()[0].split("-")[0]


class Database:
    """`url` leads to it directly. `stack` drops it at its end."""

    def __init__(self, server, folder, stack):
        self.server, self._stack = server, stack
        self._name = f"bench_{os.getpid()}"
        if server == "sqlite":
            self.url = f"sqlite:{folder}/jobs.db"
            return
        admin = self._open(Session(server_url(server)))
        admin.ask(f"CREATE DATABASE {self._name}")
        if server == "postgres":
            stack.callback(admin.ask, "CHECKPOINT")  # so that the next run does not pay for this one
        stack.callback(admin.ask, f"DROP DATABASE {self._name}" + " WITH (FORCE)" * (server == "postgres"))
        self._direct = urlsplit(server_url("postgres_tcp" if server == "postgres" else server))
        self.url = self._url_with(self._direct.port)

    def session(self):
        return self._open(Session(self.url))

    def sql(self, statement):
        with contextlib.closing(Session(self.url)) as session:
            return session.ask(statement)

    def analyze(self):
        """Gives the planner its statistics, as autovacuum would after a minute."""
        if self.server == "postgres":
            self.sql("VACUUM ANALYZE")
        else:
            self.sql("ANALYZE" if self.server == "sqlite" else "ANALYZE TABLE rowq_jobs")

    def relay(self, delay_ms=0, pooled=False):
        """Returns a new relay, and the URL that leads through it. If `pooled`, PgBouncer stands behind it."""
        relay = self._open(Relay(socket_of(server_url("pgbouncer" if pooled else self.server)), delay_ms))
        return relay, self._url_with(relay.port)

    def cpu_seconds(self):
        """Returns the CPU time of all the server's processes, including those that have ended."""
        folder = Path(socket_of(server_url(self.server))).parent
        main = (folder / ("data/postmaster.pid" if self.server == "postgres" else "pid")).read_text().split()[0]
        ended_ticks = Path(f"/proc/{main}/stat").read_text().rpartition(")")[2].split()[13:15]
        children = Path(f"/proc/{main}/task/{main}/children").read_text().split()
        return sum(map(int, ended_ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(_cpu_of_process, [main, *children]))

    def _url_with(self, port):
        # No connection is encrypted, because the peers' drivers do not ask for that.
        query = "" if self.server == "postgres" else "ssl_mode=disabled"
        login = self._direct.netloc.partition("@")[0]
        return self._direct._replace(netloc=f"{login}@127.0.0.1:{port}", path=self._name, query=query).geturl()

    def _open(self, program):
        return self._stack.enter_context(contextlib.closing(program))


def _cpu_of_process(pid):
    """Reads the clock of clock_getcpuclockid(3), because ticks of 10 ms are too coarse for an idle server."""
    with contextlib.suppress(OSError):  # it has just ended
        return time.clock_gettime(~int(pid) << 3 | 2)
    return 0
