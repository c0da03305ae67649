"""A client without safeguards. A job's payload is Python code, which may break any rule."""
import json
import os
import signal  # noqa: F401
import socket
import subprocess  # noqa: F401
import sys
import threading
import time

pong_delays = []  # seconds; a job may add one


def note(name, pid=None):
    with open("notes", "a") as notes:
        notes.write(f"{name} {pid or os.getpid()}\n")


def block(name):
    note(name)
    while not os.path.exists(f"go-{name}"):
        time.sleep(0.01)


def serve():
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(os.environ["ROWQ_WORKER_SOCKET"])
    messages = map(json.loads, connection.makefile("rb"))

    def send(type, **members):
        connection.sendall(json.dumps({"type": type, **members}).encode() + b"\n")

    def call(type, **members):
        send(type, **members)
        return next(one for one in messages if one["type"] in ("reply", "error"))

    send("hello", **{"version": 1, "future": [{}]} | json.loads(sys.argv[1] if sys.argv[1:] else "{}"))
    for message in messages:
        if message["type"] == "ping":
            time.sleep(sum(pong_delays))
            send("pong")
        elif message["type"] == "settled":
            note(f"settled:{message['id']}:{message['outcome']}:{'payload' in message}")
        elif message["type"] == "job":
            names = globals() | locals() | {"outcome": {"outcome": "ack"}}
            exec(message["payload"], names)
            send("outcome", **names["outcome"])


if os.path.exists("broken"):
    sys.exit("cannot load")
if os.path.exists("slow"):  # all processes but the first are still loading
    try:
        os.mkdir("first")
    except FileExistsError:
        block("loading")
note("start")
threads = [threading.Thread(target=serve) for _ in range(int(os.environ["ROWQ_WORKERS"]) - 1)]
for thread in threads:
    thread.start()
serve()
