"""The service manager: starts the shop's programs, restarts them, and rolls out releases."""

import contextlib
import os
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path
from urllib.request import urlopen

import database

# The front end comes first, so that a new release enqueues kinds that no worker knows yet.
SERVICES = ["web", "python-1", "cpp-1", "cpp-2", "python-2", "cpp-3", "cpp-4", "node", "relay"]
PYTHON_FLAGS = {
    "python-1": ["--workers", "6"],  # a process for each task
    "python-2": ["--workers", "16", "--threads", "8"],
    "python-canary": ["--workers", "2"],
}
PATIENCE = 300  # seconds for a start or a stop; only a program that is stuck needs them


def wait_until(condition, what):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {PATIENCE} s in vain until {what}")
        time.sleep(0.25)


class Instance:
    """One release of a service, in a process group of its own."""

    def __init__(self, name, release, folder, services_url):
        self.name, self.release = name, release
        self.program = name.partition("-")[0]
        self.log = folder / f"{name}.release-{release}.log"
        self.process = self.started = None
        self.stopping = False
        self._services_url = services_url
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self._port = unused.getsockname()[1]
        self.url = f"http://127.0.0.1:{self._port}"

    def start(self):
        role, command = self._command()
        environment = database.django_environment(role)
        environment |= {"SHOP_RELEASE": str(self.release), "SHOP_SERVICES": self._services_url}
        if self.name == "python-canary":
            environment["SHOP_CANARY"] = "1"
        self.started = time.time()
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "--", *command],  # in case the trial is killed
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def is_ready(self):
        if self.program == "cpp":
            return self.log.exists() and "reading table" in self.log.read_text()
        try:
            urlopen(f"{self.url}/readyz", timeout=10).close()
        except OSError:
            return False
        return True

    def pids(self):
        if not self.process or self.process.returncode is not None:
            return []
        pids = [self.process.pid]
        for pid in pids:  # it grows by each one's children
            with contextlib.suppress(OSError):
                for thread in Path(f"/proc/{pid}/task").iterdir():
                    pids += map(int, (thread / "children").read_text().split())
        return pids

    def _command(self):
        listen = ["--listen", f"127.0.0.1:{self._port}"]
        worker_url = database.url("jobs_worker")
        match self.program:
            case "web":
                return "jobs_publisher", [sys.executable, "-m", "shop.serve", str(self._port)]
            case "python":  # declaring limits and schedules takes the operator's privileges
                worker = [sys.executable, "-m", "django", "rowq_worker", *PYTHON_FLAGS[self.name]]
                queues = ["--queue", "orders", "--queue", "mail", "--queue", "invoices"]
                return "jobs_operator", [*worker, *queues, *listen]
            case "node":
                worker = [database.ROWQ, "work", "--db", worker_url, "--queue", "parcels", *listen]
                carrier = database.BUILD / "library/carrier/carrier.mjs"
                handler = ["--exec", f"node {shlex.quote(str(carrier))}", "--resident"]
                flags = ["--workers", "16", "--processes", "2", "--timeout", "5s"]
                return "jobs_worker", [*worker, *handler, *flags]
            case "cpp":
                ledger = database.BUILD / "library/ledger/ledger"
                return "jobs_worker", [ledger, worker_url, str(self.release)]
            case "relay":
                relay = [database.ROWQ, "relay", "--db", worker_url, "--table", "outbox", *listen]
                nats = os.environ["ROWQ_TEST_NATS"]
                return "jobs_worker", [*relay, "--to", nats, "--topic", "shop.{kind}"]


class Deployment:
    def __init__(self, folder, services_url):
        self.current = {}  # the instance that serves each name
        self.instances = []  # also those that are starting or stopping
        self.exits = []
        self._arguments = folder, services_url
        self._killed = set()
        self._lock = threading.Lock()

    def supervise(self):
        """Starts all processes, because each ends with the thread that has started it."""
        while True:
            with self._lock:
                for instance in list(self.instances):
                    self._look_after(instance)
            time.sleep(1)

    def start(self):
        self.current = {name: self._add(name, 1) for name in SERVICES}
        for instance in self.current.values():
            wait_until(instance.is_ready, f"{instance.name} is ready; see {instance.log}")

    def roll_out(self, release):
        database.as_owner("migrate")
        for name in SERVICES:
            new = self._add(name, release)
            wait_until(new.is_ready, f"{name} is ready; see {new.log}")
            old, self.current[name] = self.current[name], new
            self._stop([old])

    @contextlib.contextmanager
    def canary(self):
        canary = self._add("python-canary", self.current["python-1"].release)
        wait_until(canary.is_ready, f"the canary is ready; see {canary.log}")
        yield
        self._stop([canary])

    def stop(self):
        self._stop(list(self.instances))

    def kill(self, pid):
        self._killed.add(pid)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)

    def destroy(self):
        with self._lock:
            for instance in self.instances:
                if instance.pids():
                    for pid in instance.pids():
                        self.kill(pid)
                    instance.process.wait()
            self.instances = []

    def _add(self, name, release):
        instance = Instance(name, release, *self._arguments)
        with self._lock:
            self.instances.append(instance)
        return instance

    def _stop(self, instances):
        with self._lock:
            for instance in instances:
                instance.stopping = True
                if instance.process:
                    instance.process.terminate()
        names = ", ".join(instance.name for instance in instances)
        wait_until(lambda: not set(instances) & set(self.instances), f"{names} has stopped")

    def _look_after(self, instance):
        if process := instance.process:
            if process.poll() is None:
                return
            if process.pid not in self._killed:
                exit = {"name": instance.name, "status": process.returncode, "time": time.time()}
                self.exits.append(exit | {"asked": instance.stopping, "started": instance.started})
        if instance.stopping:
            self.instances.remove(instance)
        else:
            instance.start()
