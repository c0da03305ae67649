"""Does tools/setup tell the user of a system without apt what to install, and then let the build go on?"""

import shutil
import unittest

from support import ROOT, new_folder, run


class WithoutApt(unittest.TestCase):
    def setup(self, programs, status):
        """Runs `tools/setup install` on a system whose package manager always exits with `status`."""
        checkout, path = new_folder(), new_folder()
        shutil.copytree(ROOT / "tools", checkout / "tools", ignore=shutil.ignore_patterns("*.d"))
        (checkout / "build/node_modules/chart.js").mkdir(parents=True)
        for name in ("awk", "bash", "grep"):
            (path / name).symlink_to(shutil.which(name))
        for name in programs.split():
            (path / name).write_text(f"#!/bin/sh\nexit {status}\n")
            (path / name).chmod(0o755)
        return run(checkout / "tools/setup", "install", env={"PATH": str(path)}, check=False)

    def test_it_stops_with_the_names_of_that_system_until_they_are_installed(self):
        for programs, command in {
            "dnf rpm": "dnf install .* libpq-devel", "apk": "apk add .* mariadb-connector-c-dev",
            "pacman": "pacman -S .* postgresql-libs", "brew": "brew install .* prometheus-cpp",
        }.items():
            stopped = self.setup(programs, 1)
            self.assertEqual(stopped.returncode, 1)
            self.assertRegex(stopped.stderr, command)
            self.assertEqual(self.setup(programs, 0).returncode, 0)
