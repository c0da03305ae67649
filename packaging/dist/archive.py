"""The CLI must start on any system with glibc, so its archive has every other library that it loads.

The program finds them relative to its own file. Unlike a wrapper that sets LD_LIBRARY_PATH, that works
through a symbolic link, and leaves no trace in the environment of the commands that jobs run.
"""

import os
import re
import shlex
import shutil
import tarfile
from collections.abc import Callable
from pathlib import Path

from common import ROOT, VERSION, begin, emptied, fail, output, run
from downloads import Component
from libraries import Target

GLIBC_LIBRARY = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv))\.so\.\d")


def write_notices(components: list[Component], folder: Path) -> None:
    """Writes each component's licence, and versions.txt, which lists the components."""
    lines = ["Software of others that this build of rowq contains. Each folder here has one's licence.", ""]
    for one in sorted(components, key=lambda one: one.name):
        if not one.licences:
            fail(f"{one.name} has no licence file. Find one before you release it.")
        (folder / one.name).mkdir(parents=True)
        for file in one.licences:
            shutil.copyfile(file, folder / one.name / file.name)
        lines.append(f"{one.name:24} {one.version:28} {one.origin}")
    # Debian's copyright files cite these.
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    (folder / "versions.txt").write_text("\n".join(lines) + "\n")


def write_tar(file: Path, folder: Path, name: str, owner_of: Callable[[str], int] = lambda _: 0) -> None:
    """Packs a folder under a name, without the user and the times of this build."""

    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = owner_of(entry.name)
        entry.uname = entry.gname = ""
        entry.mtime = int(os.environ["SOURCE_DATE_EPOCH"])
        return entry

    with tarfile.open(file, "w") as tar:
        tar.add(folder, name, filter=neutral)


def _copy_with_libraries(target: Target, source: Path, copy: Path, libraries: Path) -> None:
    shutil.copyfile(source, copy)
    copy.chmod(0o755)
    run(target.tool("strip"), "--strip-unneeded", copy)
    # Unlike a RUNPATH, an RPATH takes precedence over the user's LD_LIBRARY_PATH.
    run("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", copy)
    for name in output("patchelf", "--print-needed", copy).split():
        if GLIBC_LIBRARY.fullmatch(name) or (libraries / name).exists():
            continue
        if not (target.prefix / "lib" / name).exists():
            fail(f"{source.name} needs {name}, which packaging/dist/libraries.py does not build")
        _copy_with_libraries(target, target.prefix / "lib" / name, libraries / name, libraries)


def _generate_manuals(target: Target, tree: Path) -> None:
    """The man pages come from the CLI's help, so this runs the CLI, with the oldest glibc."""
    emulated = target.work / "rowq-emulated"
    sysroot = target.compiler / target.triple / "sysroot"
    loader = next(sysroot.glob("lib64/ld-2.*.so"))
    emulator = [] if target.machine == "x86_64" else [f"qemu-{target.machine}"]
    command = [*emulator, str(loader), "--library-path", str(loader.parent), str(tree / "bin/rowq")]
    emulated.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    emulated.chmod(0o755)
    run(ROOT / "packaging/generate", emulated, tree / "share")


def build_archive(target: Target, components: list[Component], folder: Path) -> Path:
    """Writes the archive to `folder`, and returns the tree that it contains."""
    begin(f"Packing the CLI for {target.machine}")
    name = f"rowq-{VERSION}-linux-{target.machine}"
    tree = emptied(target.work / "archive")
    _copy_with_libraries(target, target.prefix / "bin/rowq", emptied(tree / "bin") / "rowq", emptied(tree / "lib"))
    shutil.copytree(target.prefix / "share/rowq", tree / "share/rowq")
    _generate_manuals(target, tree)
    for document in ("LICENSE", "CHANGELOG.md"):
        shutil.copy(ROOT / document, tree)
    write_notices(components, tree / "licenses")
    shutil.copy(tree / "licenses/versions.txt", folder / f"{name}.versions.txt")
    write_tar(folder / f"{name}.tar", tree, name)
    run("gzip", "--no-name", folder / f"{name}.tar")
    return tree
