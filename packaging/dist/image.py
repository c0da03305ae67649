"""A container image is only a tar file and some JSON, so this writes one without an engine or root.

Besides the CLI, the image has Debian's glibc, certificates and time zones, and a shell with BusyBox for
`--exec`. The file is an OCI image layout. Its manifest.json is for older versions of `docker load`.
"""

import hashlib
import json
import shutil
from pathlib import Path

from archive import write_notices, write_tar
from common import VERSION, begin, emptied, output, run
from downloads import debian_binaries, unpack_debian
from libraries import Target

PACKAGES = ["base-files", "libc6", "gcc-14-base", "libgcc-s1", "dash", "busybox", "ca-certificates",
            "netbase", "tzdata", "tzdata-legacy"]
USER = 65532  # as in other minimal images. Kubernetes can check runAsNonRoot only for a number.
OCI = "application/vnd.oci.image"


def _install_system(target: Target, packages: list[Path], root: Path) -> None:
    """Unpacks the packages, and does what their installation scripts would."""
    components = [unpack_debian(package, root) for package in packages]
    write_notices(components, root / "usr/share/licenses")
    status = emptied(root / "var/lib/dpkg/status.d")  # where vulnerability scanners look
    for package, component in zip(packages, components):
        (status / component.name).write_text(output("dpkg-deb", "--field", package))
    for unused in ("usr/share/doc", "usr/share/man", "usr/share/locale", *root.glob("usr/lib/*/gconv")):
        shutil.rmtree(root / unused, ignore_errors=True)

    certificates = sorted((root / "usr/share/ca-certificates").rglob("*.crt"))
    (root / "etc/ssl/certs/ca-certificates.crt").write_bytes(b"\n".join(map(Path.read_bytes, certificates)))
    libraries = root / f"usr/lib/{target.machine}-linux-gnu"
    for command in output(f"qemu-{target.machine}", next(libraries.glob("ld-linux*")), "--library-path",
                          libraries, root / "usr/bin/busybox", "--list").split():
        if not (root / "usr/bin" / command).exists():
            (root / "usr/bin" / command).symlink_to("busybox")
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\nrowq:x:{USER}:{USER}::/home/rowq:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\nrowq:x:{USER}:\n")
    (root / "home/rowq").mkdir()
    (root / "tmp").chmod(0o1777)


def _add_blob(layout: Path, kind: str, content: bytes | dict) -> dict:
    data = content if isinstance(content, bytes) else json.dumps(content).encode()
    digest = hashlib.sha256(data).hexdigest()
    (layout / "blobs/sha256" / digest).write_bytes(data)
    return {"mediaType": f"{OCI}.{kind}", "digest": f"sha256:{digest}", "size": len(data)}


def build_image(target: Target, archive: Path, folder: Path) -> None:
    packages = debian_binaries(f"{target.machine}/system", PACKAGES, target.debian)
    begin(f"Packing the image for {target.machine}")
    work = emptied(target.work / "image")
    root = emptied(work / "root")
    _install_system(target, packages, root)
    shutil.copytree(archive, root / "opt/rowq")
    (root / "usr/bin/rowq").symlink_to("../../opt/rowq/bin/rowq")
    write_tar(work / "layer.tar", root, ".", lambda name: USER if name == "./home/rowq" else 0)
    run("gzip", "--no-name", "--keep", work / "layer.tar")

    layout = work / "layout"
    emptied(layout / "blobs/sha256")
    platform = {"os": "linux", "architecture": target.debian}
    layer = _add_blob(layout, "layer.v1.tar+gzip", (work / "layer.tar.gz").read_bytes())
    unpacked = hashlib.sha256((work / "layer.tar").read_bytes()).hexdigest()
    config = _add_blob(layout, "config.v1+json", platform | {
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{unpacked}"]},
        "config": {
            "User": f"{USER}:{USER}", "WorkingDir": "/home/rowq",
            "Entrypoint": ["/usr/bin/rowq"], "Cmd": ["--help"],
            "Env": ["PATH=/usr/local/bin:/usr/bin", "HOME=/home/rowq"],
            "Labels": {"org.opencontainers.image.title": "rowq", "org.opencontainers.image.version": VERSION},
        },
    })
    manifest = _add_blob(layout, "manifest.v1+json", {
        "schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", "config": config, "layers": [layer]})
    names = {"org.opencontainers.image.ref.name": f"rowq:{VERSION}"}
    config_path, layer_path = ("blobs/" + blob["digest"].replace(":", "/") for blob in (config, layer))
    for name, content in {
        "oci-layout": {"imageLayoutVersion": "1.0.0"},
        "index.json": {"schemaVersion": 2, "manifests": [manifest | {"platform": platform, "annotations": names}]},
        "manifest.json": [{"Config": config_path, "RepoTags": [f"rowq:{VERSION}"], "Layers": [layer_path]}],
    }.items():
        (layout / name).write_text(json.dumps(content))
    write_tar(folder / f"rowq-{VERSION}-image-{target.machine}.tar", layout, ".")
