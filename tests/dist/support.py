"""The tests need systems that have nothing of rowq's build, and servers with certificates to verify."""

import atexit
import functools
import platform
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from urllib.parse import urlsplit

ROOT = Path(__file__).resolve().parents[2]
DIST = ROOT / "build/dist"
MACHINE = platform.machine()
MACHINES = [machine for machine in ("x86_64", "aarch64") if any(DIST.glob(f"*-linux-{machine}.tar.gz"))]
TIMEOUT = 120
SCRATCH = Path(tempfile.mkdtemp(prefix="rowq-dist."))
SCRATCH.chmod(0o755)
# Mounts are detached first, so that deleting cannot reach through them.
subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "rowq-dist", SCRATCH], check=True)
atexit.register(SCRATCH.rmdir)
atexit.register(subprocess.run, ["umount", "--lazy", SCRATCH], check=True)


def run(*command, check=True, timeout=TIMEOUT, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=timeout, **options)
    if check and done.returncode:
        raise AssertionError(f"{shlex.join(map(str, command))} failed:\n{done.stdout}{done.stderr}")
    return done


def eventually(condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.02)


def released(pattern):
    (file,) = DIST.glob(pattern)
    return file


def new_folder():
    folder = Path(tempfile.mkdtemp(dir=SCRATCH))
    folder.chmod(0o755)
    return folder


def unpacked(archive):
    folder = new_folder()
    shutil.unpack_archive(archive, folder)
    return folder


def mount(source, target):
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
    else:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.touch()
    run("mount", "--bind", source, target)


def minimal_debian(suite):
    """Returns a new copy of Debian with Python, but without a compiler, database clients or certificates."""
    original = ROOT / "build/dist-systems" / suite
    if not (original / "complete").exists():
        shutil.rmtree(original, ignore_errors=True)
        original.mkdir(parents=True)
        run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=python3-venv,tzdata",
            suite, original, timeout=1200)
        for unwanted in ("etc/ssl", "usr/lib/ssl", "var/cache/apt"):
            shutil.rmtree(original / unwanted)
        (original / "complete").touch()
    root = new_folder()
    run("cp", "-a", f"{original}/.", root)
    (root / "etc/hosts").write_text("127.0.0.1 localhost server.test other.test\n")
    mount(Path("/proc"), root / "proc")
    return root


@functools.cache
def certificates():
    """Returns a folder with ca.pem, and with server.pem and server.key for the host server.test."""
    folder = new_folder()
    request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2"]
    run(*request, "-subj", "/CN=Test CA", "-keyout", "ca.key", "-out", "ca.pem", cwd=folder)
    run(*request, "-subj", "/CN=server.test", "-keyout", "server.key", "-out", "server.pem",
        "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=DNS:server.test",
        "-addext", "basicConstraints=CA:FALSE", cwd=folder)
    shutil.chown(folder / "server.key", "postgres")  # the other servers run as root
    return folder


@functools.cache
def servers():
    """Starts the databases with TLS. Returns their folder, and by name a URL for the host server.test."""
    folder = new_folder() / "servers"
    tool = ("env", "ROWQ_SERVERS=postgres mariadb mysql", "ROWQ_REQUIRE=all", ROOT / "tools/servers")
    atexit.register(run, *tool, "stop", folder)
    exports = dict(word.split("=", 1) for word in shlex.split(run(*tool, "start", folder, timeout=900).stdout)
                   if "=" in word)
    certificate, key = certificates() / "server.pem", certificates() / "server.key"
    with (folder / "postgres/data/postgresql.conf").open("a") as settings:
        settings.write(f"ssl = on\nssl_cert_file = '{certificate}'\nssl_key_file = '{key}'\n")
    for name in ("mariadb", "mysql"):
        command = folder / name / "command"
        command.write_text(command.read_text().replace("--skip-ssl", "") + f"--ssl-cert={certificate} --ssl-key={key}")
    run(*tool, "crash", folder)
    variables = {"postgres": "POSTGRES_TCP", "mariadb": "MARIADB", "mysql": "MYSQL"}
    return folder, {
        name: urlsplit(exports[f"ROWQ_TEST_{variable}"])._replace(query="").geturl().replace("127.0.0.1", "server.test")
        for name, variable in variables.items()}
