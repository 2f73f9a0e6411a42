# One command for each thing one does with weir. `make` alone lists them.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.PHONY: help toolchain run test quick build install package machines docs docs-check check fmt version bench micro sim turns mutants san asan tsan soak disks sweep upgrade s3 kafka sql newest runtimes fuzz release-check figures tools tools-test tools-check

# Processors for tests. `make test` runs three times as many tests at a time, because those that start brokers mostly wait.
TEST_JOBS ?= $(shell nproc)
SEEDS ?= 1000
FIRST_SEED ?= 1
# make soak: both bounds must be reached. make fuzz: for each target.
SOAK_SECONDS ?= 900
SOAK_KILLS ?= 100
FUZZ_SECONDS ?= 60
DISK_SEEDS ?= 50
SWEEP_SEEDS ?= 1-1000
# make s3: the real servers to test against.
S3_SERVERS ?= garage seaweedfs
# make upgrade: the release to upgrade from. WEIR_RELEASED_BINARY names a binary in its place, also for `make test`,
# or several, with colons between them and the newest last.
RELEASE ?= 21bedf2
ifdef WEIR_RELEASED_BINARY
export override WEIR_RELEASED_BINARY := $(subst $(empty) $(empty),:,$(abspath $(subst :, ,$(WEIR_RELEASED_BINARY))))
endif
# Brokers keep their data there, and claim no durability in memory. Debian 13 has /tmp in memory.
ifeq ($(shell stat -f -c %T "$${TMPDIR:-/tmp}"),tmpfs)
export TMPDIR := /var/tmp
endif
export PATH := $(CURDIR)/build/toolchain/bin:$(PATH)
release := build/release
# make install: where to. DESTDIR is put before it.
PREFIX ?= /usr/local
installed := weir weir_texts weir_client_archive
# make machines: 12 or 13. By default, this machine's release.
DEBIAN ?= $(shell . /etc/os-release && echo $$VERSION_ID)

# WERROR=ON or OFF: whether warnings are errors. A change recompiles everything, so a build directory keeps its choice.
# One that is made to run or ship weir starts with OFF; for the others, CMakeLists.txt decides.
run install package: WERROR ?= $(if $(wildcard $(release)/CMakeCache.txt),,OFF)
configure = cmake --preset release $(if $(WERROR),-DWEIR_WERROR=$(WERROR))

help: ## list what there is
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-13s %s\n", $$1, $$2}' Makefile

toolchain: ## GCC 16 and CMake 4.4 below build/, for a machine that lacks them; needs micromamba
	.ci/toolchain

run: tools build ## build, start three brokers, show the example log, serve until Ctrl-C
	@exec docs/example_log.sh $(release)/weir

test: tools-test ## build everything and run every test
	$(configure)
	cmake --build --preset release
	@ctest --preset release -j $$((3 * $(TEST_JOBS))) --output-junit report.xml --test-output-truncation middle \
	  || { .ci/failures $(release)/report.xml; exit 1; }
	@.ci/skipped $(release)/report.xml

quick: tools-test ## build everything and run the tests that start no cluster
	$(configure)
	cmake --build --preset release
	@ctest --preset release -LE cluster -j $(TEST_JOBS) --output-junit quick.xml --test-output-truncation middle \
	  || { .ci/failures $(release)/quick.xml; exit 1; }
	@.ci/skipped $(release)/quick.xml

build: ## the one binary: build/release/weir
	$(configure)
	cmake --build --preset release --target weir

install: tools ## weir, its service and its C++ library: make install PREFIX=/usr/local
	$(configure)
	cmake --build --preset release --target $(installed)
	cmake --install $(release) --prefix $(PREFIX)
	@echo "To run weir as a service: $(PREFIX)/share/weir/prepare.sh, then systemctl enable --now weir"

package: tools ## Debian packages and a tarball: build/release/packages
	$(configure)
	cmake --build --preset release --target $(installed) weir_standalone
	rm -rf $(release)/packages
	cpack --config $(release)/CPackConfig.cmake -B $(release)/packages
	rm -r $(release)/packages/_CPack_Packages

# The first time, it fetches a Debian. Later it takes a minute.
machines: package ## the packages and the tarball on bare machines, as root: make machines DEBIAN=13
	@.ci/install machines
	WEIR_DEBIAN_VERSION=$(DEBIAN) WEIR_DEBIAN=$${WEIR_DEBIAN:-build/debian-$(DEBIAN)} WEIR_PACKAGES=$(release)/packages \
	  PYTHONDONTWRITEBYTECODE=1 python3 tests/packaging/machines_test.py

# Only the first run needs a network, for the generator.
docs: site/node_modules/.package-lock.json ## the manual as a site with search: build/site/html; needs npm
	npm --prefix site run build
	@echo "To read it: python3 -m http.server --bind 127.0.0.1 --directory build/site/html"

docs-check: tools-test docs ## that site in Chromium: links, search, and two sizes of screen
	PYTHONDONTWRITEBYTECODE=1 python3 tests/e2e/built_site.py

site/node_modules/.package-lock.json: site/package-lock.json
	npm --prefix site ci

check: tools-check ## format, lint, types, tidy, a second compiler, benchmarks and a few mutants; changes no source
	python3 tests/tidy.py --self-test
	python3 tests/tidy.py
	.ci/style
	.ci/lint
	$(configure) >/dev/null
	cmake --build --preset release --target weir_extras
	ctest --preset release -C extras -L extras

fmt: tools-check ## format C++ and Python in place
	.ci/style --fix

version: ## give the JavaScript and Python clients the version of CMakeLists.txt
	version=$$(sed -nE 's/^project\(weir VERSION ([0-9.]+).*/\1/p' CMakeLists.txt); \
	  sed -i -E 's/^([ "_]*version["_]* ?[:=] )"[^"]*"/\1"'$$version'"/' clients/js/package.json \
	  clients/python/pyproject.toml clients/python/weir/__init__.py

sim: ## run the cluster simulator: make sim SEEDS=1000 FIRST_SEED=1
	$(configure) >/dev/null
	cmake --build --preset release --target weir_sim
	$(release)/weir_sim --seed $(FIRST_SEED) --seeds $(SEEDS) --jobs $(TEST_JOBS)

turns: ## the simulator with a core that counts its work, to bound every turn: make turns SEEDS=100
	$(configure) >/dev/null
	cmake --build --preset release --target weir_turns
	$(release)/weir_turns --seed $(FIRST_SEED) --seeds $(SEEDS) --jobs $(TEST_JOBS)

mutants: ## classic mistakes, each built in: seeds until the simulator sees it
	$(configure) >/dev/null
	cmake --build --preset release --target weir_mutants
	$(release)/weir_mutants --seeds $(SEEDS) --jobs $(TEST_JOBS) --hints tests/sim/mutants/hints.txt \
	  $(if $(filter update,$(HINTS)),--update)

san: ## make asan, then make tsan
	$(MAKE) asan
	$(MAKE) tsan

asan: tools-check ## build and test under ASan and UBSan
	cmake --preset asan
	cmake --build --preset asan
	ASAN_SYMBOLIZER_PATH=/usr/lib/llvm-22/bin/llvm-symbolizer ASAN_OPTIONS=detect_stack_use_after_return=1 \
	  UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 ctest --preset asan -j $$((2 * $(TEST_JOBS)))

# Brokers under TSan do not wait, they compute: with more tests than processors, requests miss their deadlines.
tsan: tools-check ## build and test under TSan
	# Only what has threads: tests/tidy.py keeps them out of raft/ and broker/core/, wire/ and the simulator have none.
	# tsan needs its address space where it expects it: no randomisation (tests are listed by running them).
	setarch -R cmake --preset tsan
	setarch -R cmake --build --preset tsan
	TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions='"$(CURDIR)/tests/tsan_suppressions.txt"' \
	  setarch -R ctest --preset tsan -j $(TEST_JOBS)

soak: tools-test build ## all features under faults, with Garage; needs micromamba: make soak SOAK_SECONDS=900 SOAK_KILLS=100
	cmake --build --preset release --target slow_machine
	WEIR_BINARY=$(release)/weir .ci/s3 garage -- tests/cluster/load/soak.py --seconds $(SOAK_SECONDS) --kills $(SOAK_KILLS)

disks: tools build ## fill and empty small file systems in seeded sequences: make disks DISK_SEEDS=50
	WEIR_BINARY=$(release)/weir PYTHONDONTWRITEBYTECODE=1 \
	  python3 tests/cluster/disks/disk_sequences.py --seeds $(DISK_SEEDS) --jobs $$((2 * $(TEST_JOBS)))

sweep: tools build ## fail or kill at one file-system call for each seed: make sweep SWEEP_SEEDS=1-1000 TEST_JOBS=2
	WEIR_BINARY=$(release)/weir PYTHONDONTWRITEBYTECODE=1 \
	  python3 tests/cluster/disks/fault_sweep.py --seeds $(SWEEP_SEEDS) --jobs $$((3 * $(TEST_JOBS)))

upgrade: tools-test build ## build the last release from git, and upgrade its clusters under load: make upgrade RELEASE=COMMIT
	@binary=$${WEIR_RELEASED_BINARY:-$$(.ci/released $(RELEASE))}; \
	  WEIR_RELEASED_BINARY=$$binary ctest --preset release -L upgrade -j $(TEST_JOBS) --no-tests=error --output-junit upgrade.xml \
	  || { .ci/failures $(release)/upgrade.xml; exit 1; }
	@.ci/skipped $(release)/upgrade.xml

s3: tools-test ## the bucket against real S3 servers; needs micromamba: make s3 S3_SERVERS=garage
	$(configure) >/dev/null
	cmake --build --preset release --target weir s3_driver
	WEIR_BINARY=$(release)/weir WEIR_ALL_OBJECTS=1 .ci/s3 $(S3_SERVERS)

kafka: tools-test build ## current Kafka clients, Java's, Trino and tshark on the Kafka port; needs micromamba and 4 GiB
	@.ci/install kafka
	WEIR_BINARY=$(release)/weir .ci/kafka $(FAULTS)

sql: tools build ## the guides for PostgreSQL and DuckDB, with the real programs; needs micromamba
	.ci/conda databases python=3.12 postgresql=18 psycopg=3 duckdb-cli=1
	export PATH="$$PWD/build/databases/bin:$$PATH" WEIR_BINARY=$(release)/weir PYTHONDONTWRITEBYTECODE=1; \
	  tests/e2e/postgresql_guide.py; tests/e2e/duckdb_guide.py

# The lower bounds keep the solver from trading these for newer libraries. Remove build/newest* to get later releases.
newest: tools ## build weir unoptimised with the newest g++, Boost and libraries, and try it; needs micromamba
	.ci/conda newest-tools 'gxx>=16' 'libboost-devel>=1.91' 'spdlog>=1.17' cli11 flatbuffers jemalloc libutf8proc lmdb \
	  lz4-c openssl pugixml snappy tomlplusplus xxhash zlib zstd
	cmake --preset newest
	cmake --build --preset newest --target weir -- -k 0
	export WEIR_BINARY=$(CURDIR)/build/newest/weir WEIR_TIME_FACTOR=3 PYTHONDONTWRITEBYTECODE=1; \
	  python3 tests/cluster/encryption/dev_tls_test.py; python3 tests/cluster/publishing/bad_http_test.py

# Remove build/newest-runtimes to get later releases.
runtimes: tools-test build ## the clients in Bun, Deno, workerd and the newest Python; needs npm and micromamba
	WEIR_BINARY=$(release)/weir PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 tests/clients_js/runtimes.py
	.ci/conda newest-runtimes 'python>=3.14' 'aiohttp>=3.13' pip pyjwt setuptools wheel
	export PATH="$$PWD/build/newest-runtimes/bin:$$PATH" WEIR_BINARY=$(release)/weir PYTHONDONTWRITEBYTECODE=1; \
	  for test in tests/clients_python/*_test.py tests/cluster/clients/client_behaviour_test.py; \
	  do echo "$$test"; python3 tests/run.py "$$test" || [ $$? = 77 ] || exit 1; done

fuzz: tools tools-check ## libFuzzer on everything that reads strangers' bytes: make fuzz FUZZ_SECONDS=60
	cmake --preset fuzz
	cmake --build --preset fuzz --target weir_fuzz
	tests/fuzz/run build/fuzz/weir_fuzz $(FUZZ_SECONDS)

release-check: ## all long checks, for hours; goes on where it was stopped: make release-check CHECKS="soak sim"
	@.ci/install build test check kafka
	@.ci/release_check build/release-check/after-$(RELEASE) $(CHECKS)

bench: tools build ## measure three brokers, 90 s. BENCH=NAME: another benchmark of bench/README.md
	cmake --build --preset release --target slow_machine weir_peers live_bench
	@bench/run $(or $(BENCH),standard) --weir $(release)/weir

figures: tools-test build ## measure what README.md and bench/README.md publish, and write it there; 55 minutes, as root
	cmake --build --preset release --target weir_peers live_bench
	@bench/figures --weir $(release)/weir

micro: tools-test ## measure the hot paths one by one, without a cluster: make micro MICRO=apply
	$(configure) >/dev/null
	cmake --build --preset release --target weir_micro
	$(release)/weir_micro --benchmark_filter='$(or $(MICRO),all)'

# What the other targets need on this machine.
tools:
	@.ci/install build

tools-test:
	@.ci/install build test

tools-check:
	@.ci/install build check
