"""A release must not depend on what the maintainer has installed, so its inputs go to private folders.

They come from conda-forge and from Debian, whose signatures apt checks. Nothing is installed on the
system. Delete build/dist-work to get newer versions.
"""

import functools
import getpass
import json
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from common import WORK, emptied, fail, once, output, run

STABLE, TESTING = "trixie", "forky"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


@dataclass(frozen=True)
class Component:
    """Someone else's work that is part of a release."""

    name: str
    version: str
    origin: str
    licences: tuple[Path, ...]


def conda(name: str, packages: list[str], *options: str) -> Path:
    """Returns an environment with these packages of conda-forge."""
    folder = WORK / name

    def create() -> None:
        if not shutil.which("micromamba"):
            fail("micromamba was not found. Install it: it fetches the compiler for glibc 2.28.")
        folder.rmdir()
        run("micromamba", "create", "-y", "-p", folder, "--override-channels", "-c", "conda-forge",
            *options, *packages)

    return once(f"Fetching {name.replace('/', ' ')}", folder, (packages, options), create)


def conda_component(environment: Path, name: str) -> Component:
    records = (json.loads(file.read_text()) for file in environment.glob(f"conda-meta/{name}-*.json"))
    record = next(one for one in records if one["name"] == name)
    package = Path(record["extracted_package_dir"])
    licences = [*package.glob("info/licenses/**/*"), *package.glob("share/licenses/**/*")]
    return Component(name, record["version"], "conda-forge", tuple(filter(Path.is_file, licences)))


@functools.cache
def _apt() -> list[str]:
    """Returns an apt-get command whose state is private and up to date."""
    known = output("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages").split()
    mirror = next((one.rstrip("/") for one in known if one.rstrip("/").endswith("/debian")), None)
    if not mirror:
        fail("apt knows no Debian mirror. Build on Debian, and run `apt-get update` first.")
    state = emptied(WORK / "apt")
    (state / "lists/partial").mkdir(parents=True)
    (state / "status").touch()
    options = f"[arch=amd64,arm64 signed-by={KEYRING}]"
    suites = (f"{mirror} {STABLE}", f"{mirror}-security {STABLE}-security")
    (state / "sources.list").write_text(
        "".join(f"{kind} {options} {suite} main\n" for kind in ("deb", "deb-src") for suite in suites)
        + f"deb-src {options} {mirror} {TESTING} main\n")
    settings = {
        "Dir::Etc::sourcelist": state / "sources.list", "Dir::Etc::sourceparts": "-",
        "Dir::State": state, "Dir::State::status": state / "status", "Dir::Cache": state,
        "APT::Architectures": "amd64,arm64", "APT::Sandbox::User": getpass.getuser(),
        "Acquire::Languages": "none", "Acquire::Retries": 3,
    }
    command = ["-q", *(f"-o{key}={value}" for key, value in settings.items())]
    run("apt-get", *command, "--error-on=any", "update")
    return command


def _newest_source(name: str, suite: str) -> str:
    """Returns the newest version of a source package in a suite, including its security updates."""
    rows = [[cell.strip() for cell in line.split("|")]
            for line in output("apt-cache", *_apt(), "madison", name).splitlines()]
    newest = ""
    for _, version, place in rows:
        if f" {suite}" in place and place.endswith("Sources"):
            if subprocess.call(["dpkg", "--compare-versions", version, "gt", newest]) == 0:
                newest = version
    return newest or fail(
        f"Debian {suite} has no source package {name}. Name its successor in packaging/dist/libraries.py.")


def debian_source(name: str, suite: str) -> tuple[Path, Component]:
    """Returns the folder of a source package, with Debian's patches applied."""
    folder = WORK / "sources" / name

    def fetch() -> None:
        run("apt-get", *_apt(), "source", "--only-source", f"{name}={_newest_source(name, suite)}", cwd=folder)

    once(f"Fetching {name}", folder, suite, fetch)
    source = next(filter(Path.is_dir, folder.iterdir()))
    version = output("dpkg-parsechangelog", "-l", source / "debian/changelog", "-S", "Version").strip()
    return source, Component(name, version, f"Debian {suite}, source package", (source / "debian/copyright",))


def debian_binaries(name: str, packages: list[str], architecture: str) -> list[Path]:
    """Returns the files of these binary packages, without their dependencies."""
    folder = WORK / name
    # NAME:ARCHITECTURE would not find the packages that are the same for all architectures.
    once(f"Fetching {name.replace('/', ' ')}", folder, (packages, architecture),
         lambda: run("apt-get", *_apt(), f"-oAPT::Architecture={architecture}", "download", *packages, cwd=folder))
    return sorted(folder.glob("*.deb"))


def unpack_debian(package: Path, root: Path) -> Component:
    run("dpkg-deb", "--extract", package, root)
    name, version = output("dpkg-deb", "--show", package).split()
    name = name.partition(":")[0]
    return Component(name, version, f"Debian {STABLE}", (root / "usr/share/doc" / name / "copyright",))
