# SPDX-License-Identifier: Apache-2.0
# Ringkeep. `make help` lists the targets. MODE=dev|asan|tsan|fuzz|arm64 chooses build/MODE.
MODE ?= dev
MEMBERS ?= 3
DIR ?= run
BUILD := build/$(MODE)
GEN := build/gen
SHELL := /bin/bash

CC := $(if $(filter fuzz,$(MODE)),clang,gcc)
SYSROOT :=
CROSS :=
ifeq ($(MODE),arm64)
include deploy/arm64.mk
endif
WARN_gcc := -Wall -Wextra -Wshadow -Wconversion -Wsign-conversion -Warith-conversion -Wstrict-prototypes \
  -Wmissing-prototypes -Wold-style-definition -Wpointer-arith -Wcast-align=strict -Wcast-qual \
  -Wwrite-strings -Wformat=2 -Wundef -Wvla -Wnull-dereference -Wswitch-enum -Wimplicit-fallthrough=5 \
  -Wlogical-op -Wduplicated-cond -Wduplicated-branches -Wdouble-promotion -Wredundant-decls \
  -Wnested-externs -Wstringop-overflow=4 -Werror
# Warnings are checked with gcc; clang builds only the fuzzers.
WARN_clang := -Wall -Wextra -Wno-c2x-extensions -Wno-missing-field-initializers -Werror
# MODE=dev has already checked the warnings of the code that TSan builds.
WARN := $(if $(filter tsan,$(MODE)),-w,$(WARN_$(if $(filter fuzz,$(MODE)),clang,gcc)))
MACHINE := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
HARDEN_x86_64 := -fcf-protection=full
HARDEN_aarch64 := -mbranch-protection=standard
HARDEN := -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fstack-clash-protection $(HARDEN_$(MACHINE)) \
  -ftrivial-auto-var-init=zero
OPT_dev := -O2 $(HARDEN)
OPT_asan := -O1 -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DRINGKEEP_ASAN
# `make test` fuzzes for only seconds, so compile time matters more (tests/e2e/fuzz_short.sh).
FUZZ_LEVEL ?= -O1
OPT_fuzz := $(FUZZ_LEVEL) -g1 -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DRINGKEEP_ASAN
OPT_tsan := -O0 -g1 -fsanitize=thread -fno-omit-frame-pointer
# The same libraft on every release of Debian (docs/internals/libraft-workarounds.md).
RAFT := build/borrowed/raft$(CROSS)
# The core finds it at run time (hsm-sim/multibuf/library.h); there is none for other processors.
CRYPTO_MB := build/borrowed/crypto-mb
CRYPTO_MB_MADE := $(if $(filter x86_64,$(MACHINE)),$(CRYPTO_MB)/rows)
# Debian 12 has no llhttp.
LLHTTP_DIR := build/borrowed/llhttp$(CROSS)
LLHTTP := $(LLHTTP_DIR)/usr/lib/$(MACHINE)-linux-gnu/libllhttp.a
# Only libraft calls raft-glue/log_files.c, and it is linked later, so -u forces that object in.
LIBRAFT := $(RAFT)/usr/lib/$(MACHINE)-linux-gnu/libraft.a -llz4 -Wl,--wrap=UvOsFallocate,--wrap=UvOsIoDestroy,--wrap=byteCrc32,-u,__wrap_UvOsFallocate
CFLAGS := -std=gnu11 -D_GNU_SOURCE -g -fPIC -fvisibility=hidden $(OPT_$(MODE)) $(WARN) -MD -MP -I. -isystem $(GEN) \
  -isystem $(RAFT)/usr/include -isystem $(SYSROOT)/usr/include/p11-kit-1 -DRINGKEEP_VERSION='"$(shell cat VERSION)"'
LDFLAGS := $(OPT_$(MODE)) -pie -Wl,-z,relro,-z,now,-z,noexecstack,--as-needed
LIBS_BASE := -lssl -lcrypto -luv
LIBS_DAEMON := $(LIBRAFT) -llmdb -lprotobuf-c $(LIBS_BASE) $(LLHTTP) -ljansson -lpthread -lm
LIBS_CORE := -lseccomp -lcrypto -lpthread
LIBS_CLIENT := -lprotobuf-c -lssl -lcrypto
LIBS_CLI := $(LIBS_CLIENT) -ljansson -lbsd -ledit -lfido2 -ldl

include build.mk
ifeq ($(MODE),asan)
LDFLAGS += $(BUILD)/tests/run/asan_options.o
$(call archive,base): $(BUILD)/tests/run/asan_options.o
endif

.DEFAULT_GOAL := help
.PHONY: help deps up down status demo clean-run test sim mutants workarounds chaos soak asan lint clean install bench-quick bench-peers bench-plot join-scale compose-bench
export MEMBERS DIR BUILD

help:
	@grep '^##' Makefile | cut -c4-
## Run
##   make up [MEMBERS=3] [DIR=run]   install, build, and start a cluster with a keyring and a gateway
##   make status | down | clean-run  show it; stop it and keep its data; remove its data
##   make demo                       a CA and TLS servers on the keyring; kills the leader under load
##   make compose-up [MEMBERS=3]     the same in containers; also compose-demo, -status, -down, -clean
##   make compose-up CLUSTERS=2      two clusters in containers, joined in an HA group
##   make install [PREFIX=/usr/local] [DESTDIR=]
##   make deb [REVISION=1]           Debian packages, in build/deb
## Test
##   make check                      the fast unit tests, the smoke test and lint without analyzers
##   make test [ONLY=a,b]            the test suite, or only the tests whose names contain a or b
##   make release-check [STAGE=x]    everything that CI omits, in stages; STAGE=list names them
##   make test-long [ONLY=a,b]       the long tests, which make test omits
##   make quick-start-test [RELEASE=13]  the README's quick start in a bare root of Debian 12 or 13
##   make test-full                  the longer forms of the audit, DNS name and clock tests
##   make sks-test | gateway-test | ha-test | quorum-test | module-test | console-test  one feature in full
##   make lint                       formatting, terms, layering, generated pages, static analysis
##   make asan | tsan                the tests under ASan and UBSan; the threaded ones under TSan
##   make test-busy [RUNS=1]         make test beside a busy loop
##   make test-release [RELEASE=13]  make test in a root of Debian 12 or 13
##   make arm64 | test-arm64         cross-build into build/arm64; run the known answers under qemu
##   make conformance | conformance32  PKCS#11 conformance beside SoftHSM; for 32-bit applications
##   make clients [ONLY=x]           real applications on a keyring, beside SoftHSM
##   make attacks [ROW=n]            the attack tests; attacks-broken: each fails without its check
##   make oracles [SAMPLES=100000]   timing and nonce analysis at full size (ten minutes)
##   make fuzz [SECONDS=60] [ONLY=x]  libFuzzer on every parser
##   make sim [SEEDS=n] [FIRST=s]    simulated clusters under faults; SEED=x [TRACE=1] repeats one
##   make mutants                    seeded bugs that the simulator must find
##   make workarounds [ONLY=NAME]    each libraft workaround's tests must fail without it
##   make models                     the Spin models of leases and logins at full size
##   make chaos [SECONDS=60] [SEED=x]  real processes under kills, partitions, bad disks and clocks
##   make soak [WRITES=1000000] [RACES=100000] [SEEDS=100000]  the same for hours
##   make lifecycle [SEED=x] [SEEDS=4] [EVENTS=10]  random procedures while applications keep running
##   make backup-test [OBJECTS=20000]  backup and restore while daemons are killed
##   make admin-test                 every role with every command; Ansible
##   make service-test [RELEASE=13]  the packages on three machines with systemd
##   make record-log                 record the golden log of the unreleased command version
## Measure
##   make bench-quick                throughput as ratios to openssl and the disk
##   make bench-peers | bench-plot   the same beside SoftHSM and etcd; with the chart
##   make bench-sks | bench-gateway | bench-ha | bench-stc | bench-module  one feature's figures
##   make bench-audit                the cost of the audit log
##   make bench-index [OBJECTS=1000000]  finding a key and listing keys in a large keyring
##   make join-scale | backup-scale [OBJECTS=896000]  a join or a backup of a large cluster
##   make compose-bench              one to four members in containers, with a failover
up:
	@deploy/install.sh build run
	@echo "building" && $(MAKE) -s -j$$(nproc) programs
	@CONSOLE=$(or $(CONSOLE),1) deploy/up.sh
	@deploy/gateway.sh
down:
	@deploy/down.sh
status:
	@deploy/status.sh
demo:
	@deploy/demo.sh
# Clusters in containers have directories of their own: run-compose unless DIR is given.
COMPOSE := $(addprefix compose-,up demo status down clean)
.PHONY: $(COMPOSE)
ifeq ($(origin DIR),file)
$(COMPOSE): DIR := run-compose
endif
compose-up compose-demo:
	@deploy/compose/need_engine.sh
	@deploy/install.sh build run
	@echo "building" && $(MAKE) -s -j$$(nproc) programs
	@deploy/compose/$(@:compose-%=%).sh
compose-status compose-down:
	@deploy/compose/$(@:compose-%=%).sh
compose-clean:
	@deploy/compose/down.sh --volumes
clean-run: down
	@case "$(DIR)" in ""|/|.|..) echo "error: DIR=$(DIR) is not a run directory" >&2; exit 2;; esac; \
	 test ! -e "$(DIR)" || test -e "$(DIR)/secrets" || { echo "error: $(DIR) was not made by make up" >&2; exit 2; }; rm -rf -- "$(DIR)"
test:
	@deploy/install.sh build run test lint fuzz
	@tests/run/run.sh
check:
	@deploy/install.sh build run test lint
	@SUITE=quick ANALYZERS=no tests/run/run.sh
test-long: transit-clients kms-kmip-clients
	@deploy/install.sh build run test fuzz $(FEATURES)
	@SUITE=long FULL=1 tests/run/run.sh
release-check:
	@tests/run/release_check.sh $(STAGE)
quick-start-test:
	@tests/run/quick_start.sh $(RELEASE)
.PHONY: check test-long release-check quick-start-test
test-full:
	@deploy/install.sh build run test
	@FULL=1 ONLY=$$(grep -l '{FULL' tests/e2e/*.sh | xargs basename -s .sh | paste -sd,) tests/run/run.sh
.PHONY: kms-kmip-clients
gateway-test: kms-kmip-clients
kms-kmip-clients:
	@tests/clients/kms_kmip/build.sh
# The long forms of one feature's scripts: those of tests/e2e whose names begin with these words.
SCRIPTS_sks := sks
SCRIPTS_gateway := gateway http named
SCRIPTS_ha := ha partition
SCRIPTS_quorum := ped approval stc hybrid
SCRIPTS_module := module
SCRIPTS_console := console
FEATURES := sks gateway ha quorum module console
FEATURE_TESTS := $(addsuffix -test,$(FEATURES))
$(FEATURE_TESTS): %-test:
	@deploy/install.sh build run test $*
	@FULL=1 ONLY=$$(printf '^%s_\n' $(SCRIPTS_$*) | paste -sd,) tests/run/run.sh
.PHONY: $(FEATURE_TESTS)
gateway-test: transit-clients
transit-clients:
	@deploy/install.sh gateway
	@tests/clients/transit/build.sh
.PHONY: transit-clients
test-release:
	@tests/run/release.sh $(RELEASE)
arm64:
	@deploy/install.sh build arm64
	@deploy/sysroot.sh arm64
	@$(MAKE) -s -j$$(nproc) MODE=arm64 programs
test-arm64: arm64
	@deploy/install.sh arm64-test
	@tests/arm64/run.sh
.PHONY: arm64 test-arm64
test-busy:
	@tests/run/busy.sh $(or $(RUNS),1)
.PHONY: test-full test-release test-busy
sim:
	@deploy/install.sh build run test
	@$(MAKE) -s $(BUILD)/ringkeep-sim
	@$(BUILD)/ringkeep-sim $(if $(SEED),--seed=$(SEED) $(if $(TRACE),--trace),--seeds=$(or $(SEEDS),1000) --first=$(or $(FIRST),1)) \
	  $(if $(filter command line,$(origin MEMBERS)),--members=$(MEMBERS)) $(if $(MUTANT),--mutant=$(MUTANT)) \
	  $(if $(WITH),--with=$(WITH)) $(if $(ONLY),--only=$(ONLY))
# Records the golden log of this build's command version, unless that version is released.
record-log:
	@tests/run/record_log.sh tests/vectors/log-v$$(sed -n 's/^#define COMMAND_VERSION \([0-9]*\)u$$/\1/p' keyring/store/store.h)
.PHONY: record-log
# A mutant that no seed finds must be a libraft workaround whose unit tests fail without it.
mutants:
	@deploy/install.sh build run test
	@$(MAKE) -s $(BUILD)/ringkeep-sim
	@$(BUILD)/ringkeep-sim --mutants
	@$(MAKE) -s workarounds
workarounds:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) workarounds-build
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) ONLY=$(ONLY) tests/e2e/libraft_workarounds.sh
models:
	@deploy/install.sh test
	@WIDE=1 tests/e2e/spin_models.sh
.PHONY: models
# Only the history checker needs Go. Without it everything else runs, and the exit status is 3.
chaos:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) tests-build
	@command -v go >/dev/null || deploy/install.sh chaos || true
	@CHAOS_SECONDS=$(or $(SECONDS),60) $(if $(SEED),SEED=$(SEED)) tests/chaos/run.sh
soak:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) tests-build
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/chaos/soak.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) JUDGE_SPEED=yes tests/e2e/docker_compose.sh
lifecycle:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/lifecycle/run.sh
.PHONY: lifecycle
export WRITES RACES SEEDS
asan:
	@deploy/install.sh build run test
	@$(MAKE) --no-print-directory MODE=asan test-asan
tsan:
	@deploy/install.sh build run test
	@tests/run/tsan.sh
fuzz:
	@deploy/install.sh build run test fuzz
	@$(MAKE) --no-print-directory -s -j$$(nproc) MODE=fuzz fuzz-build
	@tests/fuzz/run.sh $(or $(SECONDS),60)
attacks:
	@deploy/install.sh build run test fuzz
	@$(MAKE) --no-print-directory -s -j$$(nproc) tests-build
	@tests/attacks/run.sh
clients:
	@deploy/install.sh build run test clients
	@$(MAKE) --no-print-directory -s -j$$(nproc) programs
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/clients/run.sh
conformance:
	@deploy/install.sh build run test bench
	@$(MAKE) --no-print-directory -s -j$$(nproc) programs $(CONFORMANCE)
	@$(MAKE) --no-print-directory -s -j$$(nproc) MODE=tsan build/tsan/libringkeep-pkcs11.so build/tsan/tests/conformance/conformance
	@CONFORMANCE_TSAN=$(CURDIR)/build/tsan tests/e2e/pkcs11_conformance.sh
	@tests/conformance/softhsm.sh
conformance32:
	@$(MAKE) --no-print-directory -s -j$$(nproc) programs
	@tests/conformance/m32.sh
.PHONY: conformance conformance32
oracles:
	@deploy/install.sh build run test
	@$(MAKE) --no-print-directory -s -j$$(nproc) tests-build
	@tests/run/oracles.sh $(or $(SAMPLES),100000)
attacks-broken:
	@tests/attacks/broken.sh
.PHONY: test-asan tsan fuzz attacks attacks-broken oracles clients
test-asan:
	@tests/run/run.sh
bench-quick:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11 $(BUILD)/ringkeep-bench-stream $(BUILD)/ringkeep-bench-peers
	@bench/quick.sh
bench-audit:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench
	@bench/audit.sh
.PHONY: bench-audit
bench-index:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/index_client
	@OBJECTS=$(OBJECTS) bench/index_scale.sh
.PHONY: bench-index
FEATURE_BENCHES := $(addprefix bench-,sks gateway ha stc module)
$(FEATURE_BENCHES): bench-%:
	@deploy/install.sh build run bench $*
	@$(MAKE) -s -j$$(nproc) bench-build
	@set -e; for script in bench/$**.sh; do $$script; done
bench-build: programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11
bench-build: $(BUILD)/tests/standalone/ha_client
.PHONY: $(FEATURE_BENCHES) bench-build
bench-build: $(BUILD)/tests/standalone/index_client $(BUILD)/tests/standalone/key_generator
# PAGE= writes no page.
compose-bench:
	@deploy/compose/need_engine.sh
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench
	@bench/compose.sh
join-scale:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/key_generator
	@OBJECTS=$(OBJECTS) bench/join_scale.sh
backup-scale:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/key_generator
	@OBJECTS=$(OBJECTS) bench/backup_scale.sh
.PHONY: backup-scale
backup-test:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE) $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/key_generator
	@OBJECTS=$(OBJECTS) tests/backup/run.sh
	@WITH_BACKUP=1 tests/e2e/released_data.sh
.PHONY: backup-test
bench-peers:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-peers
	@bench/peers.sh
bench-plot:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-peers
	@bench/plot.sh
lint:
	@deploy/install.sh build lint
	@tests/lint/lint.sh
clean:
	rm -rf build

PREFIX ?= /usr/local
# Where p11-kit looks: the distribution's directories for PREFIX=/usr, the administrator's for
# /usr/local. With any other PREFIX the files stay below it, where p11-kit does not look.
ifeq ($(PREFIX),/usr)
P11_MODULES ?= $(shell pkg-config --variable=p11_module_path p11-kit-1)
P11_CONFIGS ?= $(shell pkg-config --variable=p11_module_configs p11-kit-1)
else
P11_MODULES ?= $(PREFIX)/lib/pkcs11
P11_CONFIGS ?= $(if $(filter /usr/local,$(PREFIX)),/etc,$(PREFIX)/etc)/pkcs11/modules
endif
# For applications and for the service manager.
LIBDIR ?= $(PREFIX)/lib
UNITS ?= $(PREFIX)/lib/systemd/system
DOCS := $(PREFIX)/share/doc/ringkeep
MONITORING := $(wildcard deploy/monitoring/alerts.yml deploy/monitoring/dashboard.json)
SNMP := $(filter %-snmp,$(PROGRAMS))
install: programs
	install -d $(DESTDIR)$(PREFIX)/bin $(DESTDIR)$(PREFIX)/sbin $(DESTDIR)$(PREFIX)/libexec/ringkeep $(DESTDIR)$(PREFIX)/include $(DESTDIR)$(LIBDIR)/pkgconfig $(DESTDIR)$(P11_MODULES) $(DESTDIR)$(P11_CONFIGS)
	install -m 755 $(BUILD)/ringkeep $(DESTDIR)$(PREFIX)/bin
	install -m 755 $(BUILD)/ringkeepd $(BUILD)/ringkeep-run $(BUILD)/ringkeep-hsm $(BUILD)/ringkeep-module $(BUILD)/ringkeep-people $(DESTDIR)$(PREFIX)/libexec/ringkeep
	ln -sf ../../bin/ringkeep $(DESTDIR)$(PREFIX)/libexec/ringkeep/ringkeep-shell
	$(if $(CRYPTO_MB_MADE),install -m 644 $(CRYPTO_MB)/usr/lib/$(MACHINE)-linux-gnu/libcrypto_mb.so.11 $(DESTDIR)$(PREFIX)/libexec/ringkeep)
	install -m 644 $(BUILD)/libringkeep.so.0 $(DESTDIR)$(LIBDIR)
	ln -sf libringkeep.so.0 $(DESTDIR)$(LIBDIR)/libringkeep.so
	install -m 644 $(BUILD)/libringkeep-pkcs11.so $(DESTDIR)$(P11_MODULES)
	install -m 644 client/ringkeep*.h $(DESTDIR)$(PREFIX)/include
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/ringkeep/sdk client/sdk/Makefile client/sdk/ringkeep_fm.h
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/ringkeep/sdk/examples examples/modules/*.c
	install -d $(DESTDIR)$(DOCS)/examples
	sed 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@MODULES@|$(P11_MODULES)|; s|@VERSION@|$(shell cat VERSION)|' deploy/ringkeep.pc.in >$(DESTDIR)$(LIBDIR)/pkgconfig/ringkeep.pc
	sed 's|@MODULES@|$(P11_MODULES)|' deploy/ringkeep.module.in >$(DESTDIR)$(P11_CONFIGS)/ringkeep.module
	install -m 644 examples/*.c examples/*.h deploy/client.conf.example deploy/ringkeepd.conf.example $(DESTDIR)$(DOCS)/examples
	install -d $(DESTDIR)$(UNITS) $(DESTDIR)$(PREFIX)/lib/sysusers.d $(DESTDIR)$(PREFIX)/share/man/man1 $(DESTDIR)$(PREFIX)/share/bash-completion/completions
	for unit in ringkeep ringkeep-authorize ringkeep-tamper@ ringkeep-people; do sed 's|@LIBEXEC@|$(PREFIX)/libexec/ringkeep|g; s|@BIN@|$(PREFIX)/bin|; s|@DOC@|$(DOCS)|' \
	  deploy/package/$$unit.service.in >$(DESTDIR)$(UNITS)/$$unit.service; done
	install -m 755 deploy/package/ringkeep-tamper $(DESTDIR)$(PREFIX)/libexec/ringkeep
	install -m 644 deploy/package/ringkeep-people.path $(DESTDIR)$(UNITS)
	install -m 644 deploy/package/ringkeep-people.sshd.conf $(DESTDIR)$(DOCS)/examples
	sed -i 's|/usr/libexec/|$(PREFIX)/libexec/|' $(DESTDIR)$(DOCS)/examples/ringkeep-people.sshd.conf
	install -m 644 deploy/package/ringkeep.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep.conf
	$(BUILD)/ringkeep manual >$(DESTDIR)$(PREFIX)/share/man/man1/ringkeep.1
	$(BUILD)/ringkeep manual bash >$(DESTDIR)$(PREFIX)/share/bash-completion/completions/ringkeep
	deploy/package/install-docs.sh $(DESTDIR)$(DOCS)
	install -D -m 644 LICENSE $(DESTDIR)$(DOCS)/licenses/ringkeep
	install -m 644 $(RAFT)/usr/share/doc/libraft-dev/copyright $(DESTDIR)$(DOCS)/licenses/libraft
	install -m 644 $(firstword $(wildcard /usr/share/doc/wabt/copyright) LICENSE) $(DESTDIR)$(DOCS)/licenses/wabt
	install -m 644 $(LLHTTP_DIR)/usr/share/doc/libllhttp-dev/copyright $(DESTDIR)$(DOCS)/licenses/llhttp
	$(if $(CRYPTO_MB_MADE),install -m 644 $(CRYPTO_MB)/usr/share/doc/libcrypto-mb11/copyright $(DESTDIR)$(DOCS)/licenses/crypto-mb)
	install -m 755 examples/rest.sh examples/rest.py $(DESTDIR)$(DOCS)/examples
	cp -r examples/ansible examples/kubernetes $(DESTDIR)$(DOCS)/examples
	install -d $(DESTDIR)$(DOCS)/examples/rsyslog
	install -m 644 deploy/package/rsyslog/*.conf $(DESTDIR)$(DOCS)/examples/rsyslog
	$(if $(MONITORING),install -m 644 $(MONITORING) $(DESTDIR)$(DOCS)/examples)
	$(if $(SNMP),$(MAKE) -s install-snmp)
install: install-gateway
install-gateway: programs
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/bin $(BUILD)/ringkeep-gateway
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/man/man8 deploy/package/ringkeep-gateway.8
	install -D -m 644 -t $(DESTDIR)$(DOCS)-gateway deploy/package/gateway.conf.example
	install -D -m 644 $(LLHTTP_DIR)/usr/share/doc/libllhttp-dev/copyright $(DESTDIR)$(DOCS)-gateway/licenses/llhttp
	install -D -m 644 deploy/package/ringkeep-gateway.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep-gateway.conf
	install -d $(DESTDIR)$(UNITS)
	sed 's|@BIN@|$(PREFIX)/bin|' deploy/package/ringkeep-gateway.service.in >$(DESTDIR)$(UNITS)/ringkeep-gateway.service
.PHONY: install-gateway
# Only if its libraries are installed (see build.mk).
install-snmp:
	install -d $(DESTDIR)$(PREFIX)/sbin $(DESTDIR)$(PREFIX)/share/snmp/mibs $(DESTDIR)$(DOCS)/examples $(DESTDIR)$(PREFIX)/share/man/man8
	install -m 644 deploy/package/ringkeep-snmp.8 $(DESTDIR)$(PREFIX)/share/man/man8
	install -m 755 $(SNMP) $(DESTDIR)$(PREFIX)/sbin
	install -m 644 deploy/monitoring/RINGKEEP-MIB.txt $(DESTDIR)$(PREFIX)/share/snmp/mibs
	install -m 644 deploy/package/snmpd.conf $(DESTDIR)$(DOCS)/examples
	install -m 644 deploy/package/ringkeep-snmp.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep-snmp.conf
	sed 's|@SBIN@|$(PREFIX)/sbin|; s|@DOC@|$(DOCS)|' deploy/package/ringkeep-snmp.service.in >$(DESTDIR)$(UNITS)/ringkeep-snmp.service
.PHONY: install-snmp
deb:
	@deploy/install.sh build run deb
	@echo "building" && $(MAKE) -s -j$$(nproc) programs
	@deploy/package/build.sh
service-test:
	@tests/lib/service_test.sh $(RELEASE)
admin-test:
	@deploy/install.sh build run test admin
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@CELLS=all RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/e2e/admin_week.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/e2e/rest_api.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/admin/ansible.sh
.PHONY: deb service-test admin-test
