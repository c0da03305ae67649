# Developer commands that wrap CMake and tools/. `make help` lists the first ten, `make help-all` the rest.
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := build
.NOTPARALLEL:
.PHONY: build setup demo test test-all test-rest test-slow torture soak fuzz matrix bench bench-long \
	bench-counts bench-build check check-static check-tidy check-files check-asan check-tsan \
	check-asan-slow check-tsan-slow test-frameworks test-monitoring test-opentelemetry test-browser \
	test-guides test-model test-clusters test-citus demo-ui docs format clean help help-all install package test-package \
	wheel test-python test-python-slow test-nats test-relay test-postgres-lease test-subproject \
	check-newest coverage test-python-versions test-python-asan test-posix check-portable dist test-dist trial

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

test-dist:  ## install what `make dist` has built in minimal Debian systems, and run it; needs root
	@tools/setup test-dist
	@tests/dist/run $(if $(ONLY),-k "$$ONLY")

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

test:  ## build, start the servers and run the fast tests on all databases
	@tools/setup test
	@tools/build quick
	@ROWQ_TORTURE=4 $(call run,quick,fast)

test-postgres-lease:  ## the tests for PostgreSQL with leases that `make test` omits
	@tools/setup test
	@tools/build quick
	@ROWQ_TORTURE=4 ROWQ_SERVERS='postgres pgbouncer' $(call run,quick,postgres-lease)

# It shares the build of `make test`, because only one small unit differs.
test-posix:  ## the tests of PostgreSQL and SQLite, in every cell, on the POSIX variant of the platform folder
	@tools/setup test
	@ROWQ_POSIX=ON tools/build quick
	@ROWQ_TORTURE=4 ROWQ_SERVERS='postgres pgbouncer' $(call run,quick,posix)

coverage:  ## report the lines and branches that the tests of `make test` reach; TIER=all runs every cell
	@tools/setup coverage
	@tools/build coverage
	@ROWQ_TORTURE=4 tools/coverage $(call run,coverage,$(or $(TIER),fast))

check:  ## static checks, then the core tests under ASan, UBSan and TSan
	@tools/stages check-static check-tidy check-asan check-tsan

test-all:  ## everything: .ci/run, then test-rest
	@.ci/run
	@ROWQ_REQUIRE=all ROWQ_WERROR=ON $(MAKE) test-rest

test-rest:  ## the stages that .ci/run omits
	@tools/stages check-tidy test-slow test-python-slow test-relay test-frameworks torture \
		check-asan-slow check-tsan-slow check-files check-newest check-portable test-posix test-subproject test-python-versions test-python-asan \
		bench-build bench-counts test-monitoring test-opentelemetry test-guides docs

test-slow:  ## the tests that `make test` omits, except torture, on an optimised build
	@tools/setup test
	@tools/build dev
	@$(call run,dev,slow) --exclude Torture

test-python:  ## check the Python package and test its wheel; ONLY is passed to pytest's -k
	@tools/setup test
	@python/tests/run quick -m 'not slow' -k "$$ONLY"

test-python-versions:  ## test-python on Python 3.11 with Django 5.2, and on Python 3.14
	@ROWQ_PYTHON=3.11 $(MAKE) test-python
	@ROWQ_PYTHON=3.14 $(MAKE) test-python

# Omits a test whose memory limit ASan exceeds.
test-python-asan:  ## test-python with the extension under ASan; needs micromamba
	@ROWQ_PYTHON_ASAN=1 $(MAKE) test-python ONLY='not limit1'

test-python-slow:  ## its long tests: killed processes, a million tasks and 200 exits
	@tools/setup test
	@python/tests/run dev -m slow -k "$$ONLY"

test-relay:  ## relay to NATS, RabbitMQ and Kafka's mock cluster, also through crashes; ONLY selects tests
	@tools/setup relay
	@tools/build dev rowq_cli
	@ROWQ_SLOW=1 tests/relay/run dev '*' -k "$$ONLY"

test-nats:  ## the quick tests of test-relay for NATS
	@tools/setup nats
	@tools/build quick rowq_cli
	@tests/relay/run quick nats -k "$$ONLY"

test-frameworks:  ## share a table with Laravel, Symfony Messenger and Delayed Job
	@tools/setup frameworks
	@tools/build dev rowq_cli
	@tools/servers run -- tests/frameworks/run "$$ONLY"

test-citus:  ## the tests for Citus, on the existing cluster that ROWQ_TEST_CITUS names
	@test -n "$$ROWQ_TEST_CITUS" || { echo "set ROWQ_TEST_CITUS; see docs/reference/citus.md" >&2; exit 2; }
	@tools/setup test
	@tools/build dev rowq_contract
	@build/dev/tests/rowq_contract --gtest_filter='*/citus'

test-monitoring:  ## check the metrics, alert rules and dashboard with a real Prometheus
	@tools/setup monitoring
	@tools/build dev rowq_cli
	@tests/monitoring/run

test-opentelemetry:  ## test the OpenTelemetry adapter against the real SDK; needs micromamba
	@tools/setup test
	@tools/build dev rowq_test_support
	@tests/opentelemetry/run

test-guides:  ## run the tutorial, the grants, the Python and Node.js examples and packaging/
	@tools/setup guides
	@tools/build dev rowq_cli
	@tools/servers run -- tests/guides/run $(if $(ONLY),-k "$$ONLY")

test-package: package  ## check the Debian packages and the Conan recipe by building programs against them
	@tools/setup test-package
	@tests/package/run
	@tests/package/conan

test-subproject:  ## build the README's example in a parent project, with add_subdirectory
	@tools/setup build
	@tests/package/subproject/run

test-browser:  ## test the dashboard in headless Chromium
	@tools/setup browser
	@tools/build quick rowq_cli
	@tests/browser/run

test-clusters:  ## fail over Galera, Group Replication and Patroni under load; ONLY=regex selects clusters
	@tools/setup clusters
	@tools/build dev rowq_clusters
	@tests/clusters/run "$$ONLY"

torture:  ## kill and pause workers in every cell; SECONDS=600 sets the length of each test
	@tools/setup test
	@tools/build dev
	@ROWQ_TORTURE=$(SECONDS) tools/servers run -- \
		tools/run-tests -j6 --timeout $$((300 + 2 * $(or $(SECONDS),0))) "Torture.*($$ONLY)"

test-model:  ## try random combinations of features, actions and faults; SEEDS=1-2000 selects them
	@tools/setup test
	@tools/build dev
	@ROWQ_SEEDS=$(or $(SEEDS),1-2000) tools/servers run -- \
		tools/run-tests -j12 --timeout 3600 "^model\..*($$ONLY)"

soak:  ## inject random faults in all cells at once for 30 minutes; SECONDS=300 changes that
	@tools/setup test
	@tools/build dev rowq_soak
	@tools/servers run -- tests/soak/run --seconds $(or $(SECONDS),1800) "$$ONLY"

trial:  ## run a shop on the files of `make dist` through deploys and faults for an hour; SECONDS=240 changes that
	@tools/setup trial
	@tests/trial/run $(SECONDS)

fuzz:  ## run each fuzzer for SECONDS=60; ONLY=regex selects fuzzers
	@tools/setup check
	@tools/build fuzz fuzzers
	@tools/fuzz $(or $(SECONDS),60) "$$ONLY"

matrix:  ## run the contract and fault tests on other server versions, and write docs/reference/tested-versions.md
	@tools/setup test
	@tools/build dev
	@tools/matrix

bench: bench-build  ## write bench/RESULTS.md in about 50 minutes; ONLY=W7 prints one section
	@tools/setup bench
	@bench/run short "$$ONLY"

bench-long: bench-build  ## the full benchmarks, which take hours; writes bench/RESULTS-long.md
	@tools/setup bench
	@bench/run long "$$ONLY"

bench-counts:  ## check the number of instructions per job
	@tools/setup bench-counts
	@tools/build dev rowq_instructions rowq_process_measured_worker
	@ROWQ_SERVERS=postgres tools/servers run -- build/dev/bench/instructions

bench-build:
	@tools/setup test
	@tools/build dev benchmarks

check-static:  ## check formatting, includes, documentation and the public headers
	@tools/setup check
	@tools/check-format
	@tools/check-includes
	@tools/check-guarantees
	@tools/docs
	@tests/package/subproject/run --plan
	@tools/build quick all rowq_headers
	@tools/run-tests --build build/quick --check-tiers --list >/dev/null

check-tidy:  ## run clang-tidy
	@tools/setup check
	@tools/check-tidy --unity

check-newest:  ## compile with conda-forge's newest GCC, clang, libc++ and libraries; needs micromamba
	@tools/setup install
	@tools/check-newest

check-portable:  ## compile against the headers of musl and macOS; needs micromamba
	@tools/setup install
	@tools/check-portable

check-files:
	@tools/setup check
	@tools/check-tidy --not-unity

check-asan check-tsan check-asan-slow check-tsan-slow: check-%:
	@tools/setup check
	@tools/build $(*:-slow=) $(if $(filter %-slow,$*),all,core_tests)
	@$(call run,$(*:-slow=),$*)

docs:  ## check the documentation, and build its site and the API reference in build/site
	@tools/setup docs
	@tools/docs
	@tools/build demo
	@tools/site build/demo/bin/rowq

format:  ## format the sources with clang-format
	@tools/check-format --fix

clean:  ## delete everything that was built
	rm -rf build

first_targets = build|demo|test|test-python|test-slow|check-static|format|docs|install|clean
list_targets = sed -nE 's/^($(1)):[^\#]*\#\# (.*)/  make \1|\2/p' Makefile | \
	while IFS='|' read -r name text; do printf '%-28s %s\n' "$$name" "$$text"; done

help:
	@$(call list_targets,$(first_targets))
	@echo 'A change must pass .ci/run. `make help-all` lists every target.'

help-all:
	@$(call list_targets,[a-z-]+)
