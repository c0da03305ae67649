"""Do the archive and the wheel work on a system that has nothing else, and keeps its files elsewhere?"""

import http.server
import re
import shutil
import socket
import ssl
import subprocess
import threading
import time
import unittest
from urllib.parse import urlsplit

from support import MACHINE, ROOT, TIMEOUT, certificates, minimal_debian, mount, released, run, servers

RED_HAT = "etc/pki/tls/certs/ca-bundle.crt"
VERIFIED = {"postgres": "sslrootcert=system&require_auth=scram-sha-256",
            "mariadb": "ssl_mode=verified", "mysql": "ssl_mode=verified"}
PUSH_FROM_PYTHON = """/venv/bin/python -c 'import tasks; tasks.divide.push(6, 3)'"""


def server_context():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates() / "server.pem", certificates() / "server.key")
    return context


class AcceptsPosts(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class OnMinimalDebian:
    suite: str
    python_tag: str

    @classmethod
    def setUpClass(cls):
        cls.root = minimal_debian(cls.suite)
        for pattern in (f"*-linux-{MACHINE}.tar.gz", f"*-{cls.python_tag}-*{MACHINE}.whl"):
            shutil.copy(released(pattern), cls.root)
        for_pip = cls.root / "etc/ssl/certs/ca-certificates.crt"  # it does not start without this file
        for_pip.parent.mkdir(parents=True)
        shutil.copy(certificates() / "ca.pem", for_pip)
        began = time.monotonic()
        # The wheel's only dependency, pydantic, is not needed for arguments that are plain JSON.
        run("chroot", cls.root, "sh", "-ec", """
            test ! -e /usr/bin/cc
            mkdir /opt/rowq && tar -xzf rowq-*.tar.gz -C /opt/rowq --strip-components=1
            ln -s /opt/rowq/bin/rowq /usr/local/bin/rowq
            python3 -m venv /venv && /venv/bin/pip install --no-index --no-deps rowq-*.whl""")
        cls.seconds_to_install = time.monotonic() - began
        for_pip.unlink()

    def setUp(self):
        shutil.rmtree(self.root / "app", ignore_errors=True)
        (self.root / "app").mkdir()
        shutil.copy(ROOT / "python/examples/tasks.py", self.root / "app")

    def command(self, script, **variables):
        variables = {"PATH": "/usr/local/bin:/usr/bin", "ROWQ_DB": "sqlite:app.db"} | variables
        return ["chroot", self.root, "env", "-i", "-C", "/app", *map("=".join, variables.items()),
                "bash", "-ec", script]

    def shell(self, script, check=True, **variables):
        return run(*self.command(script, **variables), check=check)

    def trust(self, path, certificate="ca.pem"):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(certificates() / certificate, file)
        self.addCleanup(file.unlink)

    def expect_within_a_minute(self, script):
        began = time.monotonic()
        output = self.shell(script).stdout
        seconds = self.seconds_to_install + time.monotonic() - began
        print(f"{seconds:.1f} s with installing", end=" ", flush=True)
        self.assertLess(seconds, 60)
        return output

    def test_the_shell_example_of_the_readme(self):
        example = re.search(r"## From a shell.*?```sh\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
        self.expect_within_a_minute(example[1])
        expected = ['{"to": "ada@example.org"}', *map(str, range(1, 1001))]
        self.assertCountEqual((self.root / "app/sent.txt").read_text().splitlines(), expected)

    def test_the_python_example_of_the_readme(self):
        self.assertEqual("2.0\n", self.expect_within_a_minute(
            "/venv/bin/rowq init >&2; "
            "/venv/bin/rowq-worker tasks >&2 & trap 'kill $!; wait' EXIT; /venv/bin/python tasks.py"))

    def test_commands_inherit_no_variable_for_libraries_or_certificates(self):
        for rowq in ("rowq", "/venv/bin/rowq"):
            self.shell(f"{rowq} init; {rowq} push 1; {rowq} work --drain --exec 'env >variables'")
            self.assertNotRegex((self.root / "app/variables").read_text(), "LD_|SSL|MARIADB|TZDIR")

    def test_schedules_use_the_time_zones_of_the_system_or_of_tzdir(self):
        add = "rowq init; rowq schedule add daily --cron '0 9 * * *' --time-zone Europe/Berlin 1"
        self.assertIn("TZDIR", self.shell(add, check=False, TZDIR="/app").stderr)
        self.shell(add)

    def connections(self, url):
        """Returns whether the archive, the wheel's CLI and the wheel's extension could use a database."""
        return [self.shell(script, check=False, ROWQ_DB=url)
                for script in ("rowq init", "/venv/bin/rowq init", PUSH_FROM_PYTHON)]

    def expect_connections(self, url):
        for done in self.connections(url):
            self.assertEqual(done.returncode, 0, done.stderr)

    def expect_refusals(self, url, pattern):
        for done in self.connections(url):
            self.assertNotEqual(done.returncode, 0, url)
            self.assertRegex(done.stderr, pattern)

    def test_databases_are_verified_with_the_certificates_of_red_hat(self):
        urls = [f"{url}?{VERIFIED[name]}" for name, url in servers()[1].items()]
        for url in urls:
            self.expect_refusals(url, "certificate")
        self.trust(RED_HAT, "server.pem")  # a certificate that has signed nothing
        for url in urls:
            self.expect_refusals(url, "certificate")
        self.doCleanups()
        self.trust(RED_HAT)
        for url in urls:
            self.expect_connections(url)
            self.expect_refusals(url.replace("server.test", "other.test"), "(?i)host ?name")

    def test_system_certificates_allow_no_weaker_mode_on_postgresql(self):
        self.trust(RED_HAT)
        self.expect_refusals(servers()[1]["postgres"] + "?sslrootcert=system&sslmode=require", "weak sslmode")

    def test_mysql_encrypts_without_verifying_if_asked_to(self):
        for name, host in (("mariadb", "other.test"), ("mysql", "127.0.0.1")):
            for mode in ("preferred", "required"):
                self.expect_connections(servers()[1][name].replace("server.test", host) + f"?ssl_mode={mode}")

    def test_local_servers_are_found_at_the_sockets_of_distributions(self):
        folder, urls = servers()
        mount(folder / "postgres", self.root / "run/postgresql")
        self.expect_connections(f"postgresql:///postgres?user=rowq&port={urlsplit(urls['postgres']).port}")
        for path in ("run/mysqld/mysqld.sock", "var/lib/mysql/mysql.sock"):
            mount(folder / "mysql/socket", self.root / path)
            self.expect_connections(re.sub(r"server.test:\d+", "localhost", urls["mysql"]))
            run("umount", self.root / path)
            (self.root / path).unlink()

    def posts(self, rowq="rowq", **variables):
        """Returns whether a job reaches an HTTPS endpoint."""
        with http.server.HTTPServer(("127.0.0.1", 0), AcceptsPosts) as server:
            server.bodies = []
            server.socket = server_context().wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            self.shell(f"rm -f app.db*; {rowq} init; {rowq} push 7; {rowq} work --id 1 "
                       f"--post https://server.test:{server.server_port}/", check=False, **variables)
            server.shutdown()
        return server.bodies == [b"7"]

    def test_https_jobs_find_the_certificates_of_red_hat(self):
        self.assertFalse(self.posts())
        self.trust(RED_HAT)
        self.assertTrue(self.posts())
        self.assertTrue(self.posts("/venv/bin/rowq"))

    def test_the_environment_replaces_the_certificates_of_the_system(self):
        self.trust(RED_HAT)
        self.assertFalse(self.posts(SSL_CERT_DIR="/app"))
        self.doCleanups()
        self.trust("app/ca.pem")
        run("openssl", "rehash", self.root / "app")
        for variable in ({"SSL_CERT_FILE": "/app/ca.pem"}, {"SSL_CERT_DIR": "/app"}):
            self.assertTrue(self.posts(**variable))
            for name, url in servers()[1].items():
                self.shell("rowq init", ROWQ_DB=f"{url}?{VERIFIED[name]}", **variable)

    def relay_accepts_the_certificate(self, scheme, greeting):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(TIMEOUT)
            url = f"{scheme}://server.test:{listener.getsockname()[1]}"
            relay = subprocess.Popen(self.command(f"exec rowq relay --to {url} --topic a"), stderr=subprocess.DEVNULL)
            try:
                with listener.accept()[0] as connection:
                    connection.settimeout(TIMEOUT)
                    connection.sendall(greeting)
                    server_context().wrap_socket(connection, server_side=True).close()
                return True
            except (ssl.SSLError, ConnectionResetError):
                return False
            finally:
                relay.kill()
                relay.wait()

    def test_relays_find_the_certificates_of_red_hat(self):
        self.shell("rowq init; rowq push 1")
        brokers = {"nats+tls": b'INFO {"tls_required":true}\r\n', "amqps": b"", "kafka+tls": b""}
        for scheme, greeting in brokers.items():
            self.assertFalse(self.relay_accepts_the_certificate(scheme, greeting), scheme)
        self.trust(RED_HAT)
        for scheme, greeting in brokers.items():
            self.assertTrue(self.relay_accepts_the_certificate(scheme, greeting), scheme)


class Debian12(OnMinimalDebian, unittest.TestCase):
    suite, python_tag = "bookworm", "cp311"


class Debian13(OnMinimalDebian, unittest.TestCase):
    suite, python_tag = "trixie", "abi3"
