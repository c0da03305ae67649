#!/usr/bin/env python3
# The endpoint of webhooks.sh and http_handlers.sh. Prints its URL, and appends each event to the
# file "received".
import base64, hmac, os, time
from http.server import BaseHTTPRequestHandler, HTTPServer

KEY = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))
seen = set()  # in a real service, a unique column that is written in the event's transaction


# begin: verify
def is_authentic(headers, body):
    timestamp = int(headers.get("webhook-timestamp", 0))
    signed = f"{headers['webhook-id']}.{timestamp}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256"))
    return abs(time.time() - timestamp) < 300 and any(
        hmac.compare_digest(expected, given)
        for given in headers.get("webhook-signature", "").encode().split())
# end: verify


class Receiver(BaseHTTPRequestHandler):
    statuses = [503]  # a brief outage

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.statuses.pop() if self.statuses else 204
        if not is_authentic(self.headers, body):
            status = 401
        if status == 204 and self.headers["webhook-id"] not in seen:
            seen.add(self.headers["webhook-id"])
            with open("received", "a") as events:
                print(self.headers["Rowq-Partition-Key"], body.decode(), file=events)
        self.send_response(status)
        self.end_headers()


server = HTTPServer(("127.0.0.1", 0), Receiver)
print(f"http://127.0.0.1:{server.server_port}/events", flush=True)
server.serve_forever()
