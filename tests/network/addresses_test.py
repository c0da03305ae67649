#!/usr/bin/env python3
"""addresses_test.py ROWQ: tests names with several addresses, and listening on all of them."""

import os
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from namespace import enter_own_network  # noqa: E402

ROWQ = os.path.abspath(sys.argv[1])


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, timeout=120, **options)


class Addresses(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o777)

    def start_postgres(self, address):
        owner = {"cwd": self.folder} | ({"user": "nobody"} if os.geteuid() == 0 else {})
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        run(programs / "initdb", "--no-sync", "--auth=trust", "--username=app", "data", **owner)
        control = [programs / "pg_ctl", "--pgdata", "data", "--log", "log"]
        run(*control, "--options", f"-h {address} -c fsync=off -k {self.folder}", "start", **owner)
        self.addCleanup(run, *control, "--mode", "immediate", "stop", **owner)

    def test_a_silent_address_is_left_for_the_next(self):
        hosts = self.folder / "hosts"
        hosts.write_text("::1 db.test\n127.0.0.1 db.test\n")
        run("mount", "--bind", hosts, "/etc/hosts")
        self.addCleanup(run, "umount", "/etc/hosts")
        first, second = socket.getaddrinfo("db.test", 5432, type=socket.SOCK_STREAM)
        silent = self.enterContext(socket.create_server(first[4], family=first[0]))
        self.start_postgres(second[4][0])

        options = ["--db", "postgresql://app@db.test/postgres", "--connect-timeout", "4s"]
        run(ROWQ, "init", *options)
        silent.settimeout(0)
        silent.accept()[0].close()  # it has been tried

    def test_a_port_alone_means_ipv4_and_ipv6(self):
        run(ROWQ, "init", cwd=self.folder)
        command = [ROWQ, "work", "--exec", "true", "--listen", ":0"]
        worker = subprocess.Popen(command, cwd=self.folder, stderr=subprocess.PIPE, text=True)
        self.enterContext(worker)
        self.addCleanup(worker.kill)
        port = next(
            int(found[1])
            for line in worker.stderr
            if (found := re.search(r"listening on \S+:(\d+)", line))
        )
        for address in ("127.0.0.1", "::1"):
            with socket.create_connection((address, port), timeout=60) as probe:
                probe.sendall(b"GET /healthz HTTP/1.1\r\nHost: pod\r\n\r\n")
                self.assertIn(b"HTTP/1.1 ", probe.recv(100))


if __name__ == "__main__":
    enter_own_network()
    unittest.main(argv=sys.argv[:1])
