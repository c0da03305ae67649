"""The systems that are measured, and the commands that make them act.

Each takes the checkout whose build it runs, so that two versions of rowq can take turns.
"""

import shlex
from dataclasses import dataclass
from pathlib import Path


def words(settings):
    return [f"{name}={value}" for name, value in settings.items()]


@dataclass(frozen=True)
class Rowq:
    """The C++ library."""

    root: Path
    job_table = "rowq_jobs"

    def command(self, action, url, **settings):
        return [self.root / "build/benchmarks/bench/client", action, url, *words(settings)]

    def init(self, trial, **settings):
        trial.run(self.command("init", trial.url, **settings))

    def work(self, trial, **settings):
        return trial.spawn(self.command("work", trial.worker_url, **settings))

    def fill(self, trial, **settings):
        trial.run(self.command("fill", trial.url, **settings))
        trial.database.analyze()

    def arrive(self, trial, **settings):
        return trial.spawn(self.command("arrive", trial.url, **settings))

    def push(self, trial, **settings):
        return trial.spawn(self.command("push", trial.url, **settings))

    def cli(self, url):
        return [self.root / "build/benchmarks/bin/rowq", "--db", url]

    def script(self, name):
        return self.root / "build/bench/programs" / name

    def node(self):
        own = self.root / "build/node/bin/node"
        return own if own.exists() else "node"

    def python_program(self, name):
        """Starts a program of the Python environment, so that it can import the scripts."""
        return ["env", f"PYTHONPATH={self.script('')}", self.root / "build/python/bench/bin" / name]


class RowqWithoutHistory(Rowq):
    def init(self, trial, **settings):
        super().init(trial, **settings)
        trial.run([*self.cli(trial.url), "history", "settings", "--disable"])


class PlainLoop(Rowq):
    def work(self, trial, **settings):
        return trial.spawn([self.root / "build/benchmarks/bench/plain_loop", "work", trial.worker_url, *words(settings)])


@dataclass(frozen=True)
class RowqInNode(Rowq):
    processes: int

    def work(self, trial, workers, **settings):
        handler = shlex.join(map(str, [self.node(), self.script("resident.mjs"), "work", "-", *words(settings)]))
        options = ["--queue", "q0", "--workers", workers, "--processes", self.processes]
        return trial.spawn([*self.cli(trial.worker_url), "work", "--resident", "--exec", f"exec {handler}", *options])


@dataclass(frozen=True)
class RowqInPython(Rowq):
    threads: int = 1  # of each process

    def work(self, trial, workers, steps=0, **_):
        command = ["env", f"BENCH_STEPS={steps}", *self.python_program("rowq-worker"), "rowq_tasks"]
        return trial.spawn([*command, "--workers", workers, "--threads", self.threads])

    def push(self, trial, **settings):
        return trial.spawn([*self.python_program("python"), "-m", "rowq_tasks", "push", trial.url, *words(settings)])


@dataclass(frozen=True)
class NodePeer(Rowq):
    name: str
    job_table = "graphile_worker._private_jobs"  # only this peer is asked for it

    def command(self, action, url, **settings):
        return [self.node(), self.script("peers.mjs"), action, url, f"peer={self.name}", *words(settings)]


class Dbos(NodePeer):
    """Its workers call the workflows themselves, so it needs no backlog."""

    def init(self, trial, **_):
        pass

    fill = init


class Celery(Rowq):
    """It runs on a Redis server of its own, which keeps nothing on the disk."""

    def command(self, action, url, **settings):
        return [*self.python_program("python"), "-m", "celery_tasks", action, url, *words(settings)]

    def init(self, trial, **_):
        socket = trial.folder / "redis"
        trial.spawn([*self.python_program("redis-server"), "--port", 0, "--unixsocket", socket, "--save", ""])
        trial.wait_until(socket.exists)
        trial.url = f"redis+socket://{socket}"

    def work(self, trial, workers, **_):
        options = ["--concurrency", workers, "--without-gossip", "--without-mingle", "--without-heartbeat"]
        return trial.spawn([*self.python_program("celery"), "--app", "celery_tasks", "worker", *options])


NODE_PEERS = "graphile-worker", "pg-boss", "BullMQ"
