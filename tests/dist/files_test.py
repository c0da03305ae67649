"""Do the released files contain what they should, and nothing that ties them to the system that built them?"""

import functools
import json
import os
import re
import shlex
import signal
import subprocess
import unittest
from pathlib import Path

from support import (DIST, MACHINE, MACHINES, ROOT, TIMEOUT, eventually, mount, new_folder, released, run,
                     unpacked)


@functools.cache
def contents(file):
    folder = new_folder()
    if file.suffix == ".whl":
        run("python3", "-m", "zipfile", "--extract", file, folder)
        return folder
    return next(unpacked(file).iterdir())


def bundles():
    return [*DIST.glob("*-linux-*.tar.gz"), *DIST.glob("*.whl")]


def binaries(bundle):
    files = filter(Path.is_file, contents(bundle).rglob("*"))
    return [file for file in files if file.read_bytes().startswith(b"\x7fELF")]


def unpacked_image(machine):
    """Returns the folder of a runtime bundle, which has config.json and rootfs."""
    layout = unpacked(released(f"*-image-{machine}.tar"))
    (name,) = run("umoci", "list", "--layout", layout).stdout.split()
    bundle = new_folder() / "bundle"
    run("umoci", "unpack", "--image", f"{layout}:{name}", bundle)
    return bundle


class Files(unittest.TestCase):
    def test_every_file_has_its_checksum(self):
        checked = run("sha256sum", "--check", "SHA256SUMS", cwd=DIST).stdout.splitlines()
        self.assertEqual(len(checked), len(list(DIST.iterdir())) - 1)

    def test_auditwheel_confirms_manylinux_2_28(self):
        self.assertEqual(len(list(DIST.glob("*.whl"))), 2 * len(MACHINES))
        for wheel in DIST.glob("*.whl"):
            report = run(ROOT / "build/python/test-dist/bin/auditwheel", "show", wheel).stdout
            minor = re.search(r'following\s+platform\s+tag:\s+"manylinux_2_(\d+)_', report)
            self.assertTrue(minor and int(minor[1]) <= 28, report)

    def test_nothing_needs_a_newer_glibc_than_2_28(self):
        for file in (file for bundle in bundles() for file in binaries(bundle)):
            minors = re.findall(r"GLIBC_2\.(\d+)", run("readelf", "--version-info", file).stdout)
            self.assertLessEqual(max(map(int, minors)), 28, file)

    def test_waits_are_timed_by_the_monotonic_clock(self):
        # See packaging/dist/steady_waits.hpp.
        for file in (file for bundle in bundles() for file in binaries(bundle)):
            if file.name == "rowq" or file.name.startswith("_native"):
                self.assertTrue(b"pthread_cond_clockwait" in file.read_bytes(), file)

    def test_there_is_one_tls_library(self):
        for bundle in bundles():
            names = [file.name for file in binaries(bundle)]
            self.assertEqual(len([name for name in names if re.match("lib(ssl|gnutls|nss)", name)]), 1, names)

    def test_no_library_looks_for_files_where_it_was_built(self):
        # Whoever can create such a folder could have a plugin or a certificate loaded from it.
        for file in (file for bundle in bundles() for file in binaries(bundle)):
            paths = [text for text in file.read_bytes().split(b"\0") if b"dist-work" in text or b"_placehold_" in text]
            # Names of source files are relative. auditwheel unlinks the compiler's search path,
            # which the next lines check, but leaves its text behind.
            used = [path for path in paths if b"./build/" not in path and not path.endswith(b"/compiler/lib")]
            self.assertEqual(used, [], file)
            for search_path in re.findall(r"path: \[(.*)\]", run("readelf", "--dynamic", file).stdout):
                self.assertTrue(all(one.startswith("$ORIGIN") for one in search_path.split(":")), file)

    def test_each_bundled_component_has_a_version_and_a_licence(self):
        for bundle in bundles():
            (versions,) = contents(bundle).rglob("versions.txt")
            names = [line.split()[0] for line in versions.read_text().splitlines()[2:]]
            self.assertLessEqual({"openssl", "mariadb", "sqlite3", "libjs-chart.js"}, set(names))
            for name in names:
                self.assertTrue(any((versions.parent / name).iterdir()), name)

    def test_the_source_distribution_has_what_a_build_reads(self):
        (sdist,) = (file for file in DIST.glob("*.tar.gz") if "linux" not in file.name)
        needed = run("git", "ls-files", "CMakeLists.txt", "LICENSE", "README.md", "pyproject.toml",
                     "cli", "cmake", "dashboard", "include", "python", "relay", "src", cwd=ROOT).stdout.splitlines()
        self.assertEqual([name for name in needed if not (contents(sdist) / name).exists()], [])


class Running(unittest.TestCase):
    def test_the_cli_passes_the_demo_on_each_machine(self):
        for machine in MACHINES:
            with self.subTest(machine):
                # The compiler's own glibc is the oldest. Where the release was not built, the image's will do.
                loader = next(ROOT.glob(f"build/dist-work/{machine}/compiler/*/sysroot/lib64/ld-2.28.so"), None)
                if not loader or MACHINE != "x86_64":
                    loader = next(unpacked_image(machine).glob("rootfs/usr/lib/*-gnu/ld-linux*"))
                cli = contents(released(f"*-linux-{machine}.tar.gz")) / "bin/rowq"
                emulator = [] if machine == MACHINE else [f"qemu-{machine}"]
                command = map(str, [*emulator, loader, "--library-path", loader.parent, cli])
                wrapper = new_folder() / "rowq"
                wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
                wrapper.chmod(0o755)
                run("env", f"ROWQ={wrapper}", ROOT / "tools/demo", timeout=900)

    def test_the_image_runs_a_job_as_pid_1_and_stops_cleanly(self):
        bundle = unpacked_image(MACHINE)
        root, process = bundle / "rootfs", json.loads((bundle / "config.json").read_text())["process"]
        user = process["user"]
        self.assertNotEqual(user["uid"], 0)
        mount(Path("/dev/null"), root / "dev/null")
        container = ["env", "-i", *process["env"], "ROWQ_DB=sqlite:app.db", "/usr/bin/unshare", "--pid", "--kill-child",
                     "--mount-proc", f"--root={root}", f"--wd={process['cwd']}",
                     f"--setuid={user['uid']}", f"--setgid={user['gid']}", process["args"][0]]
        run(*container, "init")
        run(*container, "schedule", "next", "--cron", "0 0 1 1 *", "--time-zone", "US/Pacific")
        run(*container, "push", "1")
        self.assertIn("BEGIN CERTIFICATE", (root / "etc/ssl/certs/ca-certificates.crt").read_text())

        # The job goes on until the test has asked the container to stop.
        home = root / process["cwd"][1:]
        os.mkfifo(home / "proceed")
        (home / "proceed").chmod(0o666)
        job = "echo $(id -u) $(cat /proc/1/comm) >seen; mv seen started; cat proceed"
        unshare = subprocess.Popen([*container, "work", "--exec", job])
        self.addCleanup(unshare.kill)
        eventually((home / "started").exists)
        self.assertEqual((home / "started").read_text().split(), [str(user["uid"]), "rowq"])
        os.kill(int(run("pgrep", "--parent", str(unshare.pid)).stdout), signal.SIGTERM)
        (home / "proceed").write_text("")
        self.assertEqual(unshare.wait(TIMEOUT), 0)
        self.assertEqual(run(*container, "ls", "--json").stdout, "")
