"""Runs a shop on rowq's release files through deploys and faults, and has the outcome checked.

shop/, ledger/ and carrier/ are the application, and deployment.py runs it. load.py places orders,
outside.py plays the other systems, faults.py disturbs them all, and monitor.py measures. What they
have seen goes into one record, which checker.py and bounds.py judge, and report.py prints.
"""

import json
import shutil
import signal
import sys
import threading
import time
import traceback
from concurrent.futures import Future

import database
import report
from deployment import Deployment
from faults import Faults
from load import Load
from monitor import Monitor
from outside import Consumer, Services

FOLDER = database.BUILD / "run"
DRAIN_SECONDS = 300  # ample for a lease, a few backoffs and the backlog of the noisy tenant
REST_SECONDS = 30  # unused connections close after 20 s, and a heartbeat lasts for 15 s


class Trial:
    def __init__(self, seconds):
        self.seconds, self.start = seconds, time.time()
        self.orders = {}
        self.services = Services(self.orders)
        self.consumer = Consumer()
        self.deployment = Deployment(FOLDER, self.services.url)
        self.load = Load(self.orders, lambda: self.deployment.current["web"].url)
        self.monitor = Monitor(self.deployment)
        self.errors = []

    def say(self, text):
        print(f"{time.time() - self.start:5.0f} s  {text}", flush=True)

    def run(self):
        database.create()
        for forever in (
            self.services.serve_forever,
            self.consumer.consume,
            self.deployment.supervise,
        ):
            self.spawn(forever)
        self.deployment.start()
        self.start = time.time()
        self.say(f"release 1 is running; the logs are in {FOLDER}")
        self.spawn(self.monitor.run)
        self.spawn(self.show_progress)

        faults = Faults(
            self.seconds, self.deployment, self.load, self.services, self.consumer, self.say
        )
        load = self.spawn(self.load.run)
        for done in [self.spawn(faults.disturb), self.spawn(faults.kill)]:
            done.result()
        self.load.stop()
        load.result()
        end = time.time()

        self.say("waiting for the remaining jobs")
        self.drain()
        time.sleep(REST_SECONDS)
        rest = self.monitor.sample()
        left = database.query(
            "SELECT to_jsonb(j) AS job FROM rowq_jobs j UNION ALL SELECT to_jsonb(o) FROM outbox o"
        )
        self.deployment.stop()
        return {
            "start": self.start,
            "end": end,
            "orders": list(self.orders.values()),
            "calls": self.services.calls,
            "events": self.consumer.events,
            "tables": {
                name: database.query(f"SELECT * FROM shop_{name}")
                for name in ("order", "entry", "tick")
            },
            "faults": faults.log,
            "exits": self.deployment.exits,
            "errors": self.errors,
            "log": [line for log in FOLDER.glob("*.log") for line in log.read_text().splitlines()],
            "samples": [*self.monitor.samples, rest],
            "rest": rest,
            "jobs_left": [row["job"] for row in left],  # to investigate a failure
        }

    def drain(self):
        """rowq's tables only say when to stop waiting. The checker judges what was done."""
        sql = "SELECT id FROM rowq_jobs UNION ALL SELECT id FROM outbox"
        deadline = time.monotonic() + DRAIN_SECONDS
        while database.query(sql) and time.monotonic() < deadline:
            time.sleep(2)

    def show_progress(self):
        while True:
            time.sleep(max(30, self.seconds / 30))
            sample = self.monitor.samples[-1]
            jobs = sample.get("rows", {}).get("rowq_jobs", "?")
            connections = sample["clients"]
            self.say(
                f"{len(self.orders)} orders, {jobs} unfinished jobs, {connections} connections"
            )

    def spawn(self, function):
        """Runs `function` on a thread that cannot delay the exit. An exception fails the trial."""
        done = Future()

        def run():
            try:
                function()
            except Exception as error:
                traceback.print_exc()
                self.errors.append(f"{function.__qualname__}: {error!r}")
            done.set_result(None)

        threading.Thread(target=run, daemon=True).start()
        return done


def main():
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    shutil.rmtree(FOLDER, ignore_errors=True)
    FOLDER.mkdir()
    trial = Trial(int(sys.argv[1]))
    try:
        record = trial.run()
    finally:
        trial.deployment.destroy()
        shutil.copy(f"{database.POSTGRES['host']}/log", FOLDER / "postgres.txt")
        shutil.copy(f"{database.PGBOUNCER['host']}/log", FOLDER / "pgbouncer.txt")
    (FOLDER / "record.json").write_text(json.dumps(record))
    return report.show(FOLDER)


if __name__ == "__main__":
    sys.exit(main())
