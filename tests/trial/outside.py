"""What the shop talks to: providers of payment, shipping and mail, and a consumer of its events.

Both keep their own record, outside the database.
"""

import json
import os
import select
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit


class Services(ThreadingHTTPServer):
    """Answers POST /ACTION/ORDER/PID after 200 ms, as the order's fate prescribes.

    It refuses only the first call. A saga that repeats the step after compensating would succeed,
    and so visibly take both paths. For every tenth order, it leaves the first call for an invoice
    or a label unanswered. A call ends as soon as its caller has hung up.
    """

    request_queue_size = 128

    def __init__(self, orders):
        super().__init__(("127.0.0.1", 0), _Request)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.calls = []
        self.last_callers = {}  # the process id for each action
        self._orders = orders
        self._seen = set()
        self._hanging = {}  # the connection of each unanswered call
        self._lock = threading.Lock()

    def answer(self, action, order, pid, connection):
        statuses = {f"no {action}": 402, f"flaky {action}": 503}
        with self._lock:
            first = (action, order) not in self._seen
            self._seen.add((action, order))
            status = statuses.get(self._orders[order]["fate"], 200) if first else 200
            hangs = first and action in ("invoice", "label") and order % 10 == 3
            call = {"action": action, "order": order, "start": time.time()}
            call["status"] = None if hangs else status
            if earlier := self._hanging.get((action, order)):
                call["overlaps"] = not _has_hung_up(earlier, 0)
            if hangs:
                self._hanging[action, order] = connection
            self.calls.append(call)
            self.last_callers[action] = pid
        _has_hung_up(connection, 120 if hangs else 0.2)
        with self._lock:
            call["end"] = time.time()
            if hangs:
                del self._hanging[action, order]
        return status

    def handle_error(self, request, client_address):
        """A killed worker leaves a broken connection, which is no error here."""


def _has_hung_up(connection, seconds):
    """A request has no body, so its connection becomes readable only when it is closed."""
    return bool(select.select([connection], [], [], seconds)[0])


class _Request(BaseHTTPRequestHandler):
    def do_POST(self):
        action, order, pid = self.path.split("/")[1:]
        self.send_response(self.server.answer(action, int(order), int(pid), self.connection))
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *arguments):
        pass


class Consumer:
    """Creates the JetStream stream, and reads it through NATS's text protocol."""

    def __init__(self):
        address = urlsplit(os.environ["ROWQ_TEST_NATS"])
        self.events = []
        self.received = threading.Event()
        self._socket = socket.create_connection((address.hostname, address.port))
        self._input = self._socket.makefile("rb")
        self._socket.sendall(b'CONNECT {"verbose": false, "headers": true}\r\n')
        self._socket.sendall(b"SUB reply 1\r\nSUB delivery 2\r\n")
        self._request("STREAM.CREATE.shop", name="shop", subjects=["shop.>"])
        config = {"deliver_subject": "delivery", "ack_policy": "none"}
        self._request("CONSUMER.CREATE.shop", stream_name="shop", config=config)

    def consume(self):
        while True:
            subject, headers, body = self._read()
            event = {"kind": subject.removeprefix("shop."), "order": body["order"]}
            self.events.append(event | {"id": headers["Nats-Msg-Id"]})
            self.received.set()

    def _request(self, subject, **fields):
        body = json.dumps(fields)
        self._socket.sendall(f"PUB $JS.API.{subject} reply {len(body)}\r\n{body}\r\n".encode())
        if error := self._read()[2].get("error"):
            raise RuntimeError(f"NATS has refused {subject}: {error}")

    def _read(self):
        while line := self._input.readline():
            verb, *words = line.decode().split()
            if verb == "PING":
                self._socket.sendall(b"PONG\r\n")
            elif verb in ("MSG", "HMSG"):
                head = int(words[-2]) if verb == "HMSG" else 0
                data = self._input.read(int(words[-1]) + 2)
                lines = data[:head].decode().splitlines()[1:-1]
                return words[0], dict(one.split(": ", 1) for one in lines), json.loads(data[head:])
        raise ConnectionError("NATS has closed the connection")
