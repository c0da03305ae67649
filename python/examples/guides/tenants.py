"""Delivers webhooks in order for each customer, while one customer's endpoint refuses them."""

import threading
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import urlopen

import rowq

received: list[str] = []
refusals: list[str] = []
down = {"/globex"}


class Endpoints(BaseHTTPRequestHandler):
    """Stands in for the servers of all customers."""

    def do_POST(self) -> None:
        """Accepts an event, unless its customer is down."""
        event = self.rfile.read(int(self.headers["Content-Length"])).decode()
        is_down = self.path in down
        (refusals if is_down else received).append(f"{self.path} {event}")
        self.send_response(HTTPStatus.TOO_MANY_REQUESTS if is_down else HTTPStatus.OK)
        self.send_header("Retry-After", "3600")
        self.end_headers()


server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoints)
threading.Thread(target=server.serve_forever, daemon=True).start()


def endpoint_of(customer: str) -> str:
    """Returns the URL that the customer has registered."""
    return f"http://127.0.0.1:{server.server_port}/{customer}"


def wait_for_events(count: int) -> None:
    """Returns once the endpoints have accepted that many."""
    deadline = time.monotonic() + 60
    while len(received) < count:
        if time.monotonic() > deadline:
            raise TimeoutError(received)
        time.sleep(0.02)


# begin: service
app = rowq.App("sqlite:app.db", table="webhooks", order="key")
app.limit(rate="10/s", per_partition_key=True)


@app.task(timeout=30)
def deliver(customer: str, event: str) -> None:
    """Sends one event to its customer."""
    try:
        urlopen(endpoint_of(customer), event.encode(), timeout=10).close()
    except HTTPError as error:
        wait = error.headers.get("Retry-After", "")
        if error.code == HTTPStatus.TOO_MANY_REQUESTS and wait.isdecimal():
            raise rowq.Snooze(min(int(wait), 3600), pause="key") from error
        raise


for event in ("created", "paid", "shipped"):
    for customer in ("acme", "globex", "initech"):
        deliver.using(partition_key=customer).push(customer, event)
# end: service

# begin: control
app.control.set_limit(partition_key="acme", rate="100/s")
app.control.pause(partition_key="initech", duration=600)
# end: control

with rowq.Worker(app):
    wait_for_events(3)
    while len(app.control.held_keys()) < len(("globex", "initech")):
        time.sleep(0.02)
    print(app.control.held_keys())
    down.clear()
    # begin: recover
    app.control.resume(partition_key="globex")
    app.jobs.retry_now(state="scheduled", partition_key="globex")
    # end: recover
    wait_for_events(6)

assert refusals == ["/globex created"]
assert received == [
    f"/{customer} {event}"
    for customer in ("acme", "globex")
    for event in ("created", "paid", "shipped")
]
