"""The interfaces that the survey measures. They act like the systems of the harness."""

# mypy: allow-untyped-calls
# The harness has no annotations.

import json
import os
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

from harness import ROOT
from harness.systems import Rowq, RowqInNode, RowqInPython, words
from harness.trial import Trial

CPP, NODE, PYTHON = Rowq(ROOT), RowqInNode(ROOT, 1), RowqInPython(ROOT)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


def ms_of_call(call: Callable[[], object]) -> float:
    began = time.monotonic()
    call()
    return 1000 * (time.monotonic() - began)


def ms_of(trial: Trial, command: list[object]) -> float:
    return ms_of_call(lambda: trial.run(command))


class Django(Rowq):
    def command(self, action: str, url: str, **settings: object) -> list[object]:
        return self._main(action, url, *words(settings))

    def init(self, trial: Trial, **_: object) -> None:
        trial.run(self._main("migrate"))

    def work(self, trial: Trial, **settings: object) -> None:
        trial.spawn(self._main("rowq_worker", "--workers", settings["workers"]))

    def _main(self, *arguments: object) -> list[object]:
        main = "import django_site; django_site.main()"
        return [*self.python_program("python"), "-c", main, *arguments]


class Http(Rowq):
    def work(self, trial: Trial, **settings: object) -> None:
        port = free_port()
        trial.spawn([self.node(), self.script("endpoint.mjs"), "serve", "-", f"port={port}"])
        trial.wait_until(trial.notes)
        self.call(trial, port, settings)

    def call(self, trial: Trial, port: int, settings: dict[str, object]) -> None:
        options = ["--queue", "q0", "--workers", settings["workers"]]
        trial.spawn([*self.cli(trial.url), "work", "--post", f"http://127.0.0.1:{port}", *options])


class BareHttp(Http):
    """Calls the same route without a queue."""

    def fill(self, trial: Trial, **_: object) -> None:
        pass

    def call(self, trial: Trial, port: int, settings: dict[str, object]) -> None:
        arguments = words(settings | {"port": port})
        trial.spawn([self.node(), self.script("endpoint.mjs"), "call", "-", *arguments])


@contextmanager
def nats_stream(subject: str) -> Iterator[str]:
    """Creates a stream on the server of tools/servers, and yields that server's URL."""
    url = os.environ["ROWQ_TEST_NATS"]
    with socket.create_connection(("127.0.0.1", urlsplit(url).port or 0)) as connection:
        lines = connection.makefile("rw", newline="")

        def ask(operation: str, body: str) -> None:
            lines.write(f"PUB $JS.API.STREAM.{operation}.{subject} reply {len(body)}\r\n{body}\r\n")
            lines.flush()
            next(line for line in lines if line.startswith("MSG"))

        lines.write('CONNECT {"verbose": false}\r\nSUB reply 1\r\n')
        ask("CREATE", json.dumps({"name": subject, "subjects": [subject]}))
        try:
            yield url
        finally:
            ask("DELETE", "")
