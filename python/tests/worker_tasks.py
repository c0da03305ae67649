"""The tasks of test_processes.py. Each start appends "NAME PID ATTEMPT" to the file `runs`."""

import asyncio
import ctypes
import multiprocessing
import os
import re
import subprocess
import time

import rowq

app = rowq.App()
leaked = []


@app.task(kind="note")
def note(name):
    with open("runs", "a") as runs:
        runs.write(f"{name} {os.getpid()} {rowq.current_job().attempt}\n")


@app.task(kind="fill_stderr")
def fill_stderr():
    pipe = os.open("/proc/self/fd/2", os.O_WRONLY | os.O_NONBLOCK)
    time.sleep(0.5)  # the job's work, during which the supervisor learns that its process runs
    try:
        while True:
            os.write(pipe, b"x")
    except BlockingIOError:
        note("full")


@app.task(kind="nothing")
def nothing():
    pass


@app.task(kind="nothing_async")
async def nothing_async():
    pass


@app.task(kind="busy", max_attempts=1_000)
def busy(name):
    time.sleep(0.02)
    note(name)


@app.task(kind="wait")
def wait(name):
    note(name)
    while not os.path.exists("go"):
        time.sleep(0.01)


@app.task(kind="wait_async")
async def wait_async(name):
    note(name)
    try:
        await asyncio.Event().wait()
    finally:
        note("cleanup")


@app.task(kind="hold_gil")
def hold_gil(seconds):
    note("hold")
    libc = ctypes.PyDLL(None)
    libc.sigblock(-1)
    libc.sleep(seconds)


@app.task(kind="hang", timeout=0.2, max_attempts=1)
def hang(how):
    if how == "gil":
        hold_gil(600)
    child = subprocess.Popen(["sleep", "600"])
    note(f"child:{child.pid}")
    child.wait()


@app.task(kind="impatient", timeout=2, max_attempts=1)
async def impatient():
    if not os.path.exists("runs"):
        note("impatient")
        await asyncio.Event().wait()


@app.task(kind="block_loop", max_attempts=1)
async def block_loop():
    time.sleep(600)


@app.task(kind="backtrack", max_attempts=1)
def backtrack():
    while not os.path.exists("runs") or not os.path.getsize("runs"):
        time.sleep(0.01)
    re.match("(a+)+b", "a" * 99)


@app.task(kind="leak", max_attempts=1)
def leak(megabytes):
    for _ in range(megabytes // 5):
        leaked.append(b"x" * 5 * 2**20)
        time.sleep(0.02)


@app.task(kind="pool")
def pool():
    with multiprocessing.get_context("fork").Pool(2) as children:
        return children.map(abs, [-1, -2])
