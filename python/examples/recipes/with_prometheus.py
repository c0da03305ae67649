"""Serves the metrics that the tasks of all worker processes count, on one port."""

import os
import subprocess
import sys
from pathlib import Path
from urllib.request import urlopen
from wsgiref.simple_server import WSGIServer

from prometheus_client import CollectorRegistry, Counter, start_http_server
from prometheus_client.multiprocess import MultiProcessCollector

import rowq

app = rowq.App("sqlite:app.db")
mails = Counter("mails", "The mails that were sent")


@app.task
def send_mail() -> None:
    mails.inc()


# begin: exporter
def serve_metrics(port: int) -> WSGIServer:
    registry = CollectorRegistry()
    MultiProcessCollector(registry)  # adds up the files in PROMETHEUS_MULTIPROC_DIR
    server, _ = start_http_server(port, registry=registry)  # serves until the program ends
    return server


# end: exporter

if __name__ == "__main__":
    os.mkdir("metrics")
    os.environ["PROMETHEUS_MULTIPROC_DIR"] = os.path.abspath("metrics")
    server = serve_metrics(0)
    app.push_many([send_mail.prepare()] * 2)
    worker = Path(sys.executable).with_name("rowq-worker")
    flags = ["--workers", "2", "--max-jobs", "1", "--drain"]  # each job has another process
    subprocess.run([worker, "with_prometheus:app", *flags], check=True)

    with urlopen(f"http://127.0.0.1:{server.server_port}/metrics") as response:
        assert b"mails_total 2.0" in response.read()
