"""A wheel for other systems must carry its libraries, under names that clash with no other package's.

auditwheel renames them, and refuses a wheel that needs more than manylinux allows. Python 3.11 gets a
wheel of its own, because the stable ABI has what the extension needs only since 3.12.
"""

import json
from pathlib import Path

from archive import write_notices
from common import JOBS, ROOT, begin, emptied, fail, run
from downloads import Component, conda, conda_component
from libraries import GLIBC, ROWQ_FLAGS, Target

PYTHONS = ("3.11", "3.12")


def _tools(python: str) -> Path:
    packages = (ROOT / "python/requirements/build.txt").read_text().split()
    return conda(f"python{python}", [f"python={python}", "auditwheel>=6.5", *packages])


def _call_backend(tools: Path, hook: str, folder: Path, settings: dict[str, str], env: dict[str, str]) -> None:
    code = f"import sys, json, scikit_build_core.build as b; b.{hook}(sys.argv[1], json.loads(sys.argv[2]))"
    run(tools / "bin/python", "-c", code, folder, json.dumps(settings), cwd=ROOT, env=env)


def build_sdist(folder: Path) -> None:
    tools = _tools(PYTHONS[-1])
    begin("Packing the sources")
    _call_backend(tools, "build_sdist", folder, {}, {})


def build_wheels(target: Target, components: list[Component], folder: Path) -> None:
    for python in PYTHONS:
        tools = _tools(python)
        begin(f"Building the wheel for Python {python} and {target.machine}")
        work = target.work / f"wheel{python}"
        notices = emptied(work / "notices")
        write_notices([*components, conda_component(tools, "nanobind")], notices)
        defines = target.cmake_settings() | {
            "ROWQ_PREFIX": target.prefix, "ROWQ_BUNDLE": "ON", "ROWQ_NOTICES": notices,
            "nanobind_DIR": tools / f"lib/python{python}/site-packages/nanobind/cmake",
            "CMAKE_FIND_USE_INSTALL_PREFIX": "OFF", "CMAKE_CXX_FLAGS_RELEASE": f"-O2 {ROWQ_FLAGS}",
        }
        settings = {f"cmake.define.{name}": str(value) for name, value in defines.items()}
        # Python's headers are the same for both machines, and an extension does not link libpython.
        environment = target.environment() | {
            "DESTDIR": "", "CMAKE_EXECUTABLE": str(tools / "bin/cmake"), "CMAKE_BUILD_PARALLEL_LEVEL": JOBS,
            "_PYTHON_HOST_PLATFORM": f"linux-{target.machine}",
            "SETUPTOOLS_EXT_SUFFIX": f".cpython-{python.replace('.', '')}-{target.machine}-linux-gnu.so",
        }
        plain = emptied(work / "plain")
        _call_backend(tools, "build_wheel", plain, settings | {"build-dir": str(work / "cmake")}, environment)
        # auditwheel accepts only the tags of the machine that it runs on, but chooses any by itself.
        repaired = emptied(work / "repaired")
        run(tools / "bin/auditwheel", "repair", "--plat", "auto", "--wheel-dir", repaired, *plain.iterdir(),
            env={"LD_LIBRARY_PATH": str(target.prefix / "lib")})
        (wheel,) = repaired.iterdir()
        if f"manylinux_{GLIBC.replace('.', '_')}_{target.machine}" not in wheel.name:
            fail(f"{wheel.name} is not tagged for glibc {GLIBC}; `auditwheel show` says why")
        wheel.rename(folder / wheel.name)
