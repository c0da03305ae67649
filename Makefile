# The everyday commands, which wrap CMake and tools/. `make help` lists them.
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := build
.NOTPARALLEL:
.PHONY: build install package wheel dist setup demo demo-ui test coverage check test-all release-check \
	bench docs format clean help

# Runs the tier $(2) of the preset $(1) against private servers. ONLY=regex narrows it.
export ONLY
run = tools/servers run -- tools/run-tests --build build/$(1) --tier $(2) "$$ONLY"

# The preset `demo` builds quickly, but has only the SQLite driver.
demo_preset = $(if $(DB),release,demo)

build:  ## build the library and the CLI (build/bin/rowq)
	@tools/setup install || echo "Building with the libraries that are installed" >&2
	@tools/build release
	@mkdir -p build/bin && ln -sfn ../release/bin/rowq build/bin/rowq

PREFIX ?= /usr/local
install_preset = $(if $(SHARED),shared,release)

install:  ## install the CLI, the library and the headers; takes PREFIX, DESTDIR and SHARED=1
	@tools/setup install
	@tools/build $(install_preset)
	@DESTDIR="$(DESTDIR)" cmake --install build/$(install_preset) --prefix "$(PREFIX)" >/dev/null
	@echo "Installed the files listed in build/$(install_preset)/install_manifest.txt"

package:  ## build Debian packages in build/packages
	@tools/setup package
	@packaging/build

wheel: PYTHON ?= python3
wheel:  ## build the Python package in build/wheel, for this system and its python3; PYTHON= names another
	@tools/setup wheel
	@ROWQ_PYTHON=$$($(PYTHON) -c 'import sys; print("%d.%d" % sys.version_info[:2])') PYTHON=$(PYTHON) \
		tools/wheel release build/wheel

dist:  ## build archives, wheels and images for other systems in build/dist; takes MACHINES; needs micromamba
	@tools/setup dist
	@packaging/dist/make $(MACHINES)

setup:  ## install the packages that the library and the CLI need
	@tools/setup install

demo:  ## build what is needed, then run the main job on SQLite and show the result
	@tools/setup demo
	@tools/build $(demo_preset)
	@ROWQ=build/$(demo_preset)/bin/rowq tools/demo

demo-ui:  ## show the dashboard with live traffic on SQLite, until Ctrl-C
	@tools/setup demo
	@tools/build $(demo_preset)
	@ROWQ=build/$(demo_preset)/bin/rowq tools/demo-ui

test:  ## build, start the servers and run the fast tests on all databases; PART=cron only those of one part
	@tools/setup test
	@tools/build quick $(if $(PART),tests_$(PART))
	@ROWQ_TORTURE=4 $(call run,quick,fast $(if $(PART),--part $(PART)))

coverage:  ## report the lines and branches that the tests of `make test` reach; TIER=all runs every cell
	@tools/setup coverage
	@tools/build coverage
	@ROWQ_TORTURE=4 tools/coverage $(call run,coverage,$(or $(TIER),fast))

check:  ## static checks, then the tests of threads and lifetimes under ASan, UBSan and TSan
	@tools/setup check
	@tools/stages check-static check-tidy check-asan check-tsan

test-all:  ## .ci/run, then the slow tests and checks; resumes where it stopped
	@tools/setup check
	@tools/stages all

release-check:  ## test-all, then short random runs, the packages and the release files; resumes too
	@tools/setup check
	@tools/stages release

bench:  ## write bench/RESULTS.md in about two hours; ONLY=fleet runs one section, and BASE=COMMIT compares
	@tools/setup bench
	@bench/run $(if $(ONLY),--only "$$ONLY") $(if $(BASE),--base "$(BASE)")

docs:  ## check the documentation, and build its site and the API reference in build/site
	@tools/setup docs
	@tools/docs
	@tools/build demo
	@tools/site build/demo/bin/rowq

format:  ## format the sources with clang-format
	@tools/check-format --fix

clean:  ## delete everything that was built
	rm -rf build

help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' Makefile
	@echo 'A change must pass .ci/run. `tools/stages --help` lists the single stages.'
