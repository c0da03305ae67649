"""Gives a test a network and mounts of its own."""

import os
import subprocess
import sys


def enter_own_network() -> None:
    """Starts this program again in the new namespaces, where only loopback exists."""
    if "ROWQ_IN_NAMESPACE" not in os.environ:
        user = [] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]
        command = ["unshare", "--net", "--mount", *user, sys.executable, *sys.argv]
        os.execvpe("unshare", command, os.environ | {"ROWQ_IN_NAMESPACE": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
