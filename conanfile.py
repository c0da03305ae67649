"""A Conan recipe for the library, without the CLI. Its dependencies come from the system, because a
program must share libpq, libmariadb and SQLite with rowq to push in its own transactions."""

import re

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeToolchain, cmake_layout
from conan.tools.files import copy, load
from conan.tools.system.package_manager import Apt

# Each optional part: whether it is built by default, and its Debian package.
PARTS = {
    "postgres": (True, "libpq-dev"),
    "mysql": (True, "libmariadb-dev"),
    "sqlite": (True, "libsqlite3-dev"),
    "metrics": (False, "prometheus-cpp-dev"),
    "nats": (False, "libnats-dev"),
    "rabbitmq": (False, "librabbitmq-dev"),
    "kafka": (False, "librdkafka-dev"),
}


class Rowq(ConanFile):
    name = "rowq"
    description = "Durable job queues in SQL tables"
    package_type = "library"
    settings = "os", "compiler", "build_type", "arch"
    options = {name: [True, False] for name in ("shared", *PARTS)}
    default_options = {"shared": False} | {name: on for name, (on, _) in PARTS.items()}
    exports_sources = "CMakeLists.txt", "LICENSE", "cmake/*", "include/*", "monitoring/*", "relay/*", "src/*"

    def set_version(self):
        self.version = re.search(r'\nversion = "(.+)"', load(self, f"{self.recipe_folder}/pyproject.toml"))[1]

    def validate(self):
        check_min_cppstd(self, 20)

    def system_requirements(self):
        optional = [package for name, (_, package) in PARTS.items() if self.options.get_safe(name)]
        Apt(self).install(["nlohmann-json3-dev", "libfmt-dev", "libtomlplusplus-dev", "libcctz-dev", *optional])

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        toolchain.user_presets_path = False
        switches = dict.fromkeys(["cli", "tests", "examples"], False)
        switches |= {name: bool(self.options.get_safe(name)) for name in PARTS}
        toolchain.cache_variables.update({f"ROWQ_{name.upper()}": on for name, on in switches.items()})
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, f"{self.package_folder}/licenses")

    def package_info(self):
        # rowq's own CMake package knows the components, and finds the system's libraries.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/rowq"]
