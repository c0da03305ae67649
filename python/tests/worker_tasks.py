"""The tasks of test_processes.py. Each start appends "NAME PID ATTEMPT" to the file `runs`."""

import asyncio
import ctypes
import multiprocessing
import os
import re
import signal
import subprocess
import time

import rowq

app = rowq.App()
leaked = []
while os.path.exists("slow_start"):
    time.sleep(0.01)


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


def note_death(event):
    with open("runs", "a") as runs:
        runs.write(f"died:{event.kind} {os.getpid()} {event.attempt}\n")


@app.task(kind="wait_once", max_attempts=1)
def wait_once():
    wait("once")


@app.task(kind="wait_for_retry", max_attempts=2)
def wait_for_retry():
    if rowq.current_job().attempt == 1:
        wait("first")


@app.task(kind="hog_gil", timeout=0.5, max_attempts=2, on_death=note_death)
def hog_gil():
    hold_gil(600)


@app.task(kind="hang", timeout=0.5, max_attempts=1, on_death=note_death)
def hang():
    try:
        note(f"child:{subprocess.Popen(['sleep', '600']).pid}")
        time.sleep(600)
    finally:
        time.sleep(600)


@app.task(kind="impatient", timeout=2, max_attempts=1, on_death=note_death)
async def impatient():
    if not os.path.exists("waited"):
        os.mkdir("waited")
        await asyncio.Event().wait()


@app.task(kind="block_loop", max_attempts=1)
async def block_loop():
    time.sleep(600)


@app.task(kind="on_main_thread", timeout=0.3, max_attempts=1)
def on_main_thread(how):
    try:
        signal.signal(signal.SIGUSR1, signal.SIG_IGN)
        signal.set_wakeup_fd(-1)  # as asyncio does
        if how == "backtrack":
            re.match("(a+)+b", "a" * 99)
        time.sleep(600) if how == "sleep" else os.read(os.pipe()[0], 1)
    except rowq.TimedOut:
        note(f"interrupted:{how}")
        raise


@app.task(kind="leak", max_attempts=2, on_death=note_death)
def leak(megabytes):
    for _ in range(megabytes // 5):
        leaked.append(b"x" * 5 * 2**20)
        time.sleep(0.02)


@app.task(kind="terminate_children")
def terminate_children():
    """Returns how many have survived a signal that came before they had run any Python code."""
    survivors = 0
    for _ in range(50):
        if (child := os.fork()) == 0:
            time.sleep(1)
            os._exit(0)
        os.kill(child, signal.SIGTERM)
        survivors += os.waitpid(child, 0)[1] == 0
    return survivors


@app.task(kind="pool")
def pool():
    with multiprocessing.get_context("fork").Pool(2) as children:
        return children.map(abs, [-1, -2])
