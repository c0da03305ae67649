"""Serves /metrics, /healthz and /readyz.

Slow clients must not use up the descriptors with which the supervisor starts processes. Refusing
connections at a limit would lock the probes out, so a new connection displaces the oldest instead.
"""

import contextlib
import json
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from ._connector import logger
from ._errors import ConfigError
from ._supervisor import Status

_MAX_CONNECTIONS = 32


class _Server(ThreadingHTTPServer):
    request_queue_size = 1_024  # the kernel's queue needs no descriptors

    def __init__(self, address: tuple[str, int], handler: type[BaseHTTPRequestHandler]) -> None:
        self.address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        self._closed = threading.Condition()
        self._open: list[socket.socket] = []  # oldest first
        super().__init__(address, handler)

    def process_request(self, request: Any, client_address: Any) -> None:
        with self._closed:
            self._open.append(request)
            while len(self._open) > _MAX_CONNECTIONS:
                with contextlib.suppress(OSError):
                    self._open[0].shutdown(socket.SHUT_RDWR)
                self._closed.wait()
        super().process_request(request, client_address)

    def close_request(self, request: Any) -> None:
        with self._closed:
            request.close()
            self._open.remove(request)
            self._closed.notify()

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), OSError):  # or else the client has left
            logger.exception("an HTTP request has failed")


def _response(path: str, status: Status) -> tuple[int, str, str]:
    if path == "/metrics":
        return 200, "text/plain; version=0.0.4; charset=utf-8", status["metrics"]
    if path not in ("/healthz", "/readyz"):
        return 404, "text/plain", "rowq-worker serves /metrics, /healthz and /readyz\n"
    health = {name: status[name] for name in ("state", "live", "ready", "problems")}
    passed = status["live" if path == "/healthz" else "ready"]
    return 200 if passed else 503, "application/json", json.dumps(health) + "\n"


@contextlib.contextmanager
def listening(address: str, status: Callable[[], Status]) -> Iterator[None]:
    host, colon, port = address.rpartition(":")
    if not (colon and port.isdecimal() and int(port) < 65_536):
        raise ConfigError("--listen: expected HOST:PORT, such as 127.0.0.1:9464")

    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            code, content_type, body = _response(self.path.partition("?")[0], status())
            self.send_response(code)
            self.send_header("Content-Type", content_type)
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body.encode())

        do_HEAD = do_GET

        def log_message(self, format: str, *args: object) -> None:
            pass

    try:
        server = _Server((host.strip("[]"), int(port)), Handler)
    except OSError as error:
        raise ConfigError(f"cannot listen on {address}: {error.strerror}") from None
    with server:
        threading.Thread(target=server.serve_forever, args=[0.1], daemon=True).start()
        logger.info("listening on http://%s:%d", host or "0.0.0.0", server.server_port)
        try:
            yield
        finally:
            server.shutdown()
