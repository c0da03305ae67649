#!/usr/bin/env python3
"""passwords_test.py ROWQ: tests to whom rowq gives a PostgreSQL password.

It runs a server at an address that is not local, in a network namespace of its own. Each database
user has another method of authentication.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from namespace import enter_own_network  # noqa: E402

REMOTE = "192.0.2.10"
PASSWORD = "correct-horse"
METHODS = {"clear": "password", "hashed": "md5", "scram": "scram-sha-256", "trusted": "trust"}


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, text=True, **options).stdout


class RemoteServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        run("ip", "address", "add", REMOTE, "dev", "lo")
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.folder.chmod(0o777)
        owner = {"cwd": cls.folder} | ({"user": "nobody"} if os.geteuid() == 0 else {})
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        run(programs / "initdb", "--no-sync", "--username", "admin", "data", **owner)
        for name in ("server", "other"):
            run(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                f"/CN={REMOTE}",
                "-keyout",
                f"data/{name}.key",
                "-out",
                f"data/{name}.crt",
                **owner,
            )
        rules = [f"host all {user} all {method}\n" for user, method in METHODS.items()]
        (cls.folder / "data/pg_hba.conf").write_text("local all admin trust\n" + "".join(rules))
        settings = f"-c listen_addresses=* -c ssl=on -c fsync=off -k {cls.folder}"
        control = [programs / "pg_ctl", "--pgdata", "data", "--log", "log"]
        run(*control, "--options", settings, "start", **owner)
        cls.addClassCleanup(run, *control, "--mode", "immediate", "stop", **owner)
        for user, method in METHODS.items():
            run(
                programs / "psql",
                "--host",
                cls.folder,
                "postgres",
                "admin",
                "--command",
                f"SET password_encryption = '{'md5' if method == 'md5' else 'scram-sha-256'}';"
                f"CREATE USER {user} SUPERUSER PASSWORD '{PASSWORD}'",
            )

    def connect(self, login, host=REMOTE, query="", flags=(), **variables):
        """Returns rowq's error, which is empty if it has connected."""
        url = f"postgresql://{login}@{host}/postgres{query}"
        done = subprocess.run(
            [sys.argv[1], "init", "--quiet", "--db", url, *flags],
            capture_output=True,
            text=True,
            env={"HOME": str(self.folder), "PATH": os.environ["PATH"], **variables},
            check=False,
        )
        self.assertNotIn(PASSWORD, done.stderr)
        return done.stderr if done.returncode != 0 else ""

    def test_an_unproved_server_gets_no_password_from_any_source(self):
        file = self.folder / "passwords"
        file.touch(0o600)
        file.write_text(f"*:*:*:*:{PASSWORD}\n")
        for user in ("clear", "hashed"):
            for error in (
                self.connect(f"{user}:{PASSWORD}"),
                self.connect(user, PGPASSWORD=PASSWORD),
                self.connect(user, PGPASSWORD=PASSWORD, PGGSSENCMODE="disable"),
                self.connect(user, PGPASSFILE=str(file)),
                self.connect(user, flags=["--password-command", f"echo {PASSWORD}"]),
                self.connect(f"{user}:{PASSWORD}", host="", PGHOST=REMOTE),
                self.connect(f"{user}:{PASSWORD}", host="localhost", query=f"?hostaddr={REMOTE}"),
                self.connect(f"{user}:{PASSWORD}", host=f"localhost,{REMOTE}"),
            ):
                self.assertIn("has not proved", error)

    def test_scram_a_local_server_and_one_without_passwords_need_no_mode(self):
        self.assertEqual(self.connect(f"scram:{PASSWORD}"), "")
        self.assertEqual(self.connect("trusted"), "")
        for host in ("localhost", "127.0.0.1"):
            self.assertEqual(self.connect(f"clear:{PASSWORD}", host), "")

    def test_a_mode_or_a_service_is_a_choice(self):
        services = self.folder / "services"
        services.write_text("[shop]\n")
        login = f"clear:{PASSWORD}"
        self.assertEqual(self.connect(login, PGSSLMODE="disable"), "")
        self.assertEqual(
            self.connect(login, query="?service=shop", PGSERVICEFILE=str(services)), ""
        )

    def test_the_remedies_work_as_pasted(self):
        login = f"clear:{PASSWORD}"
        for query in ("", "?connect_timeout=30"):
            verify, trust = re.findall(r"[?&]sslmode=\S+", self.connect(login, query=query))
            self.assertEqual(self.connect(login, query=query + trust), "")
            for name, works in (("server", True), ("other", False)):
                roots = str(self.folder / f"data/{name}.crt")
                error = self.connect(login, query=query + verify, SSL_CERT_FILE=roots)
                self.assertEqual(error == "", works, error)


if __name__ == "__main__":
    enter_own_network()
    unittest.main(argv=sys.argv[:1])
