"""A distribution's client libraries need its own glibc, and bring Kerberos, LDAP and a second TLS
library with them. So a release has its own, compiled for glibc 2.28 with only what rowq uses.

Libraries remember where they were installed, and load configuration and plugins from there. They are
therefore all configured for PREFIX, which only root can create, and staged below the work folder.
"""

import inspect
import shutil
from dataclasses import dataclass
from pathlib import Path

from common import JOBS, WORK, once, run
from downloads import (STABLE, TESTING, Component, conda, conda_component, debian_binaries, debian_source,
                       unpack_debian)

GLIBC = "2.28"
PREFIX = "/usr/lib/rowq"
ROWQ_FLAGS = f"-DNDEBUG -include {Path(__file__).resolve().with_name('steady_waits.hpp')}"  # for its own sources
COMPILED_BY_CONDA = ["openssl=3", "zlib=1", "libzlib=1", "zstd=1", "libnghttp2=1"]
HEADERS = ["nlohmann_json=3.12", "cli11=2.4", "tomlplusplus=3", "libboost-headers=1.91", "libboost-devel=1.91"]


@dataclass(frozen=True)
class Target:
    """A processor, under its various names, and the means to compile for it."""

    machine: str
    debian: str  # OCI images use the same names
    conda: str

    @property
    def work(self) -> Path:
        return WORK / self.machine

    @property
    def stage(self) -> Path:
        """The folder that stands for / while compiling."""
        return self.work / "stage"

    @property
    def prefix(self) -> Path:
        return self.stage / PREFIX[1:]

    @property
    def triple(self) -> str:
        return f"{self.machine}-conda-linux-gnu"

    @property
    def compiler(self) -> Path:
        packages = [f"gxx_impl_{self.conda}=14", f"sysroot_{self.conda}={GLIBC}"]
        return conda(f"{self.machine}/compiler", packages)

    def tool(self, name: str) -> Path:
        return self.compiler / "bin" / f"{self.triple}-{name}"

    def environment(self) -> dict[str, str]:
        flags = (f"-fPIC -fstack-protector-strong -ffunction-sections -fdata-sections "
                 f"-ffile-prefix-map={WORK.parents[1]}=. -isystem {self.prefix}/include")
        tools = {"CC": "gcc", "CXX": "g++", "AR": "ar", "RANLIB": "ranlib", "STRIP": "strip"}
        return {name: str(self.tool(tool)) for name, tool in tools.items()} | {
            "CFLAGS": flags, "CXXFLAGS": flags, "CPPFLAGS": "",
            "LDFLAGS": f"-L{self.prefix}/lib -Wl,-rpath-link,{self.prefix}/lib "
                       "-Wl,--gc-sections,--as-needed,-z,relro,-z,now -static-libstdc++",
            "PKG_CONFIG_PATH": "", "PKG_CONFIG_LIBDIR": f"{self.prefix}/lib/pkgconfig",
            "PKG_CONFIG_SYSROOT_DIR": str(self.stage), "DESTDIR": str(self.stage),
        }

    def cmake_settings(self) -> dict[str, object]:
        """Keeps CMake from finding the libraries of the system that builds."""
        return {
            "CMAKE_SYSTEM_NAME": "Linux", "CMAKE_SYSTEM_PROCESSOR": self.machine,
            "CMAKE_PREFIX_PATH": f"{self.prefix};{headers()}",
            "CMAKE_IGNORE_PREFIX_PATH": "/;/usr;/usr/local", "CMAKE_SKIP_RPATH": "ON",
            "CMAKE_FIND_USE_PACKAGE_REGISTRY": "OFF", "PKG_CONFIG_EXECUTABLE": shutil.which("pkg-config"),
            "CMAKE_MAKE_PROGRAM": shutil.which("ninja"), "CMAKE_INSTALL_LIBDIR": "lib",
        }

    def cmake(self, source: Path, build: Path, *options: str) -> None:
        """Configures, compiles and stages a CMake project. Each option has the form NAME=VALUE."""
        settings = [f"{name}={value}" for name, value in self.cmake_settings().items()]
        settings += [f"CMAKE_INSTALL_PREFIX={PREFIX}", "CMAKE_BUILD_TYPE=Release", "BUILD_SHARED_LIBS=OFF",
                     "CMAKE_C_FLAGS_RELEASE=-O2 -DNDEBUG", "CMAKE_CXX_FLAGS_RELEASE=-O2 -DNDEBUG"]
        environment = self.environment()
        run("cmake", "-GNinja", "-S", source, "-B", build, *(f"-D{one}" for one in (*settings, *options)),
            env=environment)
        run("cmake", "--build", build, "-j", JOBS, env=environment)
        run("cmake", "--install", build, env=environment)


TARGETS = {
    "x86_64": Target("x86_64", "amd64", "linux-64"),
    "aarch64": Target("aarch64", "arm64", "linux-aarch64"),
}


def headers() -> Path:
    return conda("headers", HEADERS, "--no-deps")


def chart_js() -> tuple[Path, Component]:
    (package,) = debian_binaries("chart.js", ["libjs-chart.js"], "amd64")
    root = WORK / "chart.js/root"
    component = unpack_debian(package, root)
    return root / "usr/share/javascript/chart.js/chart.min.js", component


def off(*names: str) -> list[str]:
    return [f"{name}=OFF" for name in names]


def libpq(target: Target, source: Path, build: Path) -> None:
    # Debian's patches put the server's socket in /var/run/postgresql, where Red Hat has it too.
    environment = target.environment()
    environment["CFLAGS"] += " -O2"
    run(source / "configure", f"--host={target.triple}", f"--prefix={PREFIX}", "--with-ssl=openssl",
        "--sysconfdir=/etc/postgresql-common", "--without-icu", "--without-readline", "--without-zlib",
        "--disable-rpath", "--with-system-tzdata=/usr/share/zoneinfo", cwd=build, env=environment)
    # An inherited MAKELEVEL would keep PostgreSQL's makefiles from generating their headers.
    run("env", "-u", "MAKELEVEL", "-u", "MAKEFLAGS", "make", "-j", JOBS, "-C", "src/interfaces/libpq",
        "install", cwd=build, env=environment)
    shutil.copy(source / "src/include/postgres_ext.h", target.prefix / "include")


def libmariadb(target: Target, source: Path, build: Path) -> None:
    # Shared, so that users can replace it, as the LGPL requires. Its login plugins are compiled in.
    plugins = "DIALOG CLIENT_ED25519 CACHING_SHA2_PASSWORD SHA256_PASSWORD PARSEC MYSQL_CLEAR_PASSWORD ZSTD"
    target.cmake(source / "libmariadb", build, "WITH_SSL=OPENSSL", "WITH_EXTERNAL_ZLIB=ON",
                 "INSTALL_LIBDIR=lib", "MARIADB_UNIX_ADDR=/run/mysqld/mysqld.sock",
                 "CMAKE_COMPILE_WARNING_AS_ERROR=OFF",
                 *(f"CLIENT_PLUGIN_{name}=STATIC" for name in plugins.split()),
                 *off("WITH_UNIT_TESTS", "WITH_CURL", "CLIENT_PLUGIN_AUTH_GSSAPI_CLIENT"))


def sqlite(target: Target, source: Path, build: Path) -> None:
    environment = target.environment() | {"CC_FOR_BUILD": "cc"}
    environment["CFLAGS"] += " -O2"
    run(source / "configure", f"--host={target.triple}", f"--prefix={PREFIX}", "--disable-shared",
        "--disable-tcl", "--disable-readline", "--fts5", "--rtree", cwd=build, env=environment)
    run("make", "install-lib", "install-headers", "install-pc", cwd=build, env=environment)


def curl(target: Target, source: Path, build: Path) -> None:
    # rowq names the certificates at run time.
    target.cmake(source, build, "HTTP_ONLY=ON", "CURL_USE_OPENSSL=ON", "USE_NGHTTP2=ON",
                 "CURL_CA_BUNDLE=none", "CURL_CA_PATH=none",
                 *off("BUILD_CURL_EXE", "BUILD_TESTING", "BUILD_EXAMPLES", "BUILD_LIBCURL_DOCS",
                      "BUILD_MISC_DOCS", "CURL_USE_LIBPSL", "CURL_USE_LIBSSH2", "USE_LIBIDN2",
                      "CURL_BROTLI", "CURL_ZSTD", "CURL_ZLIB", "PICKY_COMPILER"),
                 "BUILD_SHARED_LIBS=ON")


def librdkafka(target: Target, source: Path, build: Path) -> None:
    # WITH_SASL means Cyrus SASL, which only Kerberos needs.
    target.cmake(source, build, "WITH_SSL=ON", "WITH_ZLIB=ON", "WITH_ZSTD=ON", "WITH_SASL=OFF",
                 "WITH_SASL_SCRAM=ON", "WITH_SASL_OAUTHBEARER=ON",
                 "CMAKE_CXX_FLAGS_RELEASE=-O0",  # its C++ interface is not used
                 *off("RDKAFKA_BUILD_EXAMPLES", "RDKAFKA_BUILD_TESTS", "WITH_CURL", "ENABLE_LZ4_EXT"),
                 "BUILD_SHARED_LIBS=ON")


def libnats(target: Target, source: Path, build: Path) -> None:
    target.cmake(source, build, *off("NATS_BUILD_EXAMPLES", "NATS_BUILD_STREAMING", "BUILD_TESTING",
                                     "NATS_BUILD_LIB_STATIC"))


def librabbitmq(target: Target, source: Path, build: Path) -> None:
    target.cmake(source, build, "BUILD_SHARED_LIBS=ON", *off("BUILD_STATIC_LIBS", "BUILD_TESTING"))


def cctz(target: Target, source: Path, build: Path) -> None:
    # Debian's patch of its CMake file allows only a shared library.
    environment = target.environment()
    files = [file for file in source.glob("src/*.cc") if not file.stem.endswith(("test", "benchmark", "tool"))]
    run(target.tool("g++"), "-c", "-O2", *environment["CXXFLAGS"].split(), "-I", source / "include",
        *sorted(files), cwd=build)
    run(target.tool("ar"), "rcs", target.prefix / "lib/libcctz.a", *sorted(build.glob("*.o")))
    shutil.copytree(source / "include", target.prefix / "include", dirs_exist_ok=True)


def fmt(target: Target, source: Path, build: Path) -> None:
    target.cmake(source, build, *off("FMT_DOC", "FMT_TEST"))


def prometheus_cpp(target: Target, source: Path, build: Path) -> None:
    target.cmake(source, build, *off("ENABLE_PULL", "ENABLE_PUSH", "ENABLE_TESTING", "ENABLE_COMPRESSION"))


# Debian's stable release pins a version and keeps fixing it. Its libpq and SQLite are not current.
RECIPES = [
    (libpq, "postgresql-18", TESTING),
    (libmariadb, "mariadb", STABLE),
    (sqlite, "sqlite3", TESTING),
    (curl, "curl", STABLE),
    (librdkafka, "librdkafka", STABLE),
    (libnats, "nats.c", STABLE),
    (librabbitmq, "librabbitmq", STABLE),
    (cctz, "cctz", STABLE),
    (fmt, "fmtlib", STABLE),
    (prometheus_cpp, "prometheus-cpp", STABLE),
]


def build_libraries(target: Target) -> list[Component]:
    """Fills the target's stage, and returns what is in it."""
    conda(f"{target.machine}/stage{PREFIX}", COMPILED_BY_CONDA,
          "--no-deps", "--platform", target.conda, "--relocate-prefix", PREFIX)
    components = [conda_component(target.prefix, one.partition("=")[0]) for one in COMPILED_BY_CONDA]
    components += [conda_component(headers(), one.partition("=")[0]) for one in HEADERS]
    components.append(conda_component(target.compiler, f"gcc_impl_{target.conda}"))  # libstdc++ and libgcc
    for recipe, package, suite in RECIPES:
        source, component = debian_source(package, suite)
        build = target.work / recipe.__name__
        once(f"Building {recipe.__name__} for {target.machine}", build,
             (component.version, inspect.getsource(recipe), COMPILED_BY_CONDA, PREFIX),
             lambda: recipe(target, source, build))
        components.append(component)
    return components
