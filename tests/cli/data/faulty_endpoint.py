"""An HTTP endpoint that breaks off its response to a first attempt, in the way that the payload names.

Prints its port, and refuses connections until the file "up" exists.
"""
import os
import socket
import struct
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n"
BROKEN = {
    "short": OK + b"Content-Length: 10\r\n\r\nok",
    "long": OK + b"Content-Length: 5000001\r\n\r\n" + b"x" * 5_000_000,
    "chunked": OK + CHUNKED,
    "headers": OK + b"Content-Type: text/plain\r\n",
    "interim": b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK + b"Content-Ty",
    "rejected": b"HTTP/1.1 400 Bad Request\r\n" + CHUNKED,
    "silent": b"",
    "reset": OK + b"\r\nok",
    "stalled": OK + CHUNKED,
}


class Endpoint(BaseHTTPRequestHandler):
    def do_POST(self):
        payload = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with open("requests", "a") as requests:
            print(payload, self.headers["Rowq-Attempt"], file=requests)
        if payload not in BROKEN or self.headers["Rowq-Attempt"] != "1":
            self.wfile.write(OK + b"Connection: close\r\n\r\nok")
            return
        self.wfile.write(BROKEN[payload])
        if payload == "stalled":
            self.rfile.read()
        if payload == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            os.close(self.connection.detach())


server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint, bind_and_activate=False)
server.server_bind()
print(server.server_port, flush=True)
while not os.path.exists("up"):
    time.sleep(0.01)
server.server_activate()
print("listening", flush=True)
server.serve_forever()
