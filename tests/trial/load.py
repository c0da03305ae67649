"""Places orders over HTTP, and remembers each with its answer: accepted, refused or unknown."""

import itertools
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError
from urllib.request import urlopen

QUIET_TENANTS = ["ada", "bob", "cyd"]
SECONDS_BETWEEN_QUIET_ORDERS = 2
# The orders of the noisy tenant at the start of each minute, which are enough to reach its limits.
BURST = 25
# Further orders wait, as before a web server's threads, so a stall does not add sessions for ever.
REQUESTS_AT_ONCE = 8
FATES = ["fine"] * 7 + ["no reserve", "no charge", "no ship", "flaky charge", "invalid"]


class Load:
    def __init__(self, orders, front_end):
        self._orders = orders
        self._front_end = front_end  # returns the URL of the current release
        self._ids = itertools.count(1)
        self._fates = itertools.cycle(FATES)
        self._requests = ThreadPoolExecutor(REQUESTS_AT_ONCE)
        self._stopped = threading.Event()

    def run(self):
        next_burst = time.monotonic()
        while not self._stopped.wait(random.expovariate(1 / SECONDS_BETWEEN_QUIET_ORDERS)):
            self._in_background(random.choice(QUIET_TENANTS))
            if time.monotonic() >= next_burst:
                next_burst += 60
                for _ in range(BURST):
                    self._in_background("noisy")
                    time.sleep(0.1)
        self._requests.shutdown()

    def stop(self):
        self._stopped.set()

    def place(self, tenant, fate, hold=0):
        """The front end keeps the order's transaction open for `hold` seconds."""
        order = {"id": next(self._ids), "tenant": tenant, "cents": random.randint(100, 9999)}
        order |= {"fate": fate, "hold": hold, "time": time.time(), "answer": "unknown"}
        self._orders[order["id"]] = order
        try:
            urlopen(f"{self._front_end()}/orders", json.dumps(order).encode(), hold + 180).close()
            order |= {"answer": "accepted", "accepted": time.time()}
        except HTTPError as error:
            if error.code == 422:
                order["answer"] = "refused"
        except OSError:
            pass  # like a status of 500, this may have come before or after the commit
        return order["answer"]

    def _in_background(self, tenant):
        self._requests.submit(self.place, tenant, next(self._fates))
