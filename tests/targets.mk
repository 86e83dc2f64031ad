# SPDX-License-Identifier: Apache-2.0
# Targets that run tests. tests/build.mk builds their programs.

## Test
##   make check                      the fast unit tests, the smoke test and lint without analyzers
##   make test [ONLY=a,b]            the test suite, or only the tests whose names contain a or b
##   make test-changed [SINCE=COMMIT] [LIST=1]  the short and long tests for what differs from a commit; LIST=1 names them
##   SUITE=slow make test            the slow tests, which CI adds; SUITE=ci runs both
##   make release-check [STAGE=x]    everything that CI omits, in stages; STAGE=list names them
##   make test-long [ONLY=a,b]       the long tests, which make test omits
##   make compat-test [ONLY=a,b]     the last release's tutorials and scripts against these programs
##   make quick-start-test [RELEASE=13]  the README's quick start in a bare root of Debian 12, 13 or testing
##   make kubernetes-test            the Helm chart, with its pods run by podman; needs root and Docker
##   make test-full                  the longer forms of the scripts that have one
##   make sks-test | gateway-test | ha-test | quorum-test | module-test | console-test  one feature in full
##   make lint                       formatting, terms, layering, generated pages, static analysis
##   make asan | tsan                the tests under ASan and UBSan; the threaded ones under TSan
##   make test-busy [RUNS=1]         CI's tests beside a busy loop
##   make test-release [RELEASE=13]  CI's tests in a root of Debian 12 or 13
##   make test-arm64                 the known answers on arm64, under qemu
##   make windows-test [ONLY=a,b]    the Windows client under Wine, against a native cluster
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
##   make soak ONLY=memory [WRITES=1000000]  only the daemons' memory under writes and changing connections
##   make lifecycle [SEED=x] [SEEDS=4] [EVENTS=10]  random procedures while applications keep running
##   make damage [ONLY=a,b] [SEED=x]  damage to every file of one member, under a running application
##   make backup-test [OBJECTS=20000]  backup and restore while daemons are killed
##   make admin-test                 every role with every command; Ansible
##   make service-test [RELEASE=13]  the packages on three machines with systemd
##   make dist-test [DIST_OPT=-O0]   the archives in bare roots, and builds on simulated platforms
##   make record-log                 record the golden log of the unreleased command version

# ONLY holds regular expressions, whose $ make must not expand.
ifdef ONLY
override export ONLY := $(value ONLY)
endif

# For a selection of tests, run.sh installs what those use.
test:
	@deploy/install.sh build run $(if $(ONLY),,test lint/style)
	@tests/run/run.sh
check:
	@deploy/install.sh build run
	@SUITE=quick tests/run/run.sh
# The long tests compute more than they wait, and would reach their deadlines if more ran at once.
FEWER_JOBS = JOBS=$${JOBS:-$$((2 * $$(nproc)))}
LONG_PACKAGES = build run test fuzz clients shells $(FEATURES)
test-long: transit-clients kms-kmip-clients x509-verifier
	@deploy/install.sh $(LONG_PACKAGES)
	@$(FEWER_JOBS) SUITE=long FULL=1 tests/run/run.sh
test-changed:
	@tests/run/changed.sh $(LONG_PACKAGES)
release-check:
	@tests/run/release_check.sh $(STAGE)
compat-test:
	@deploy/install.sh build run $(if $(ONLY),,test clients shells $(FEATURES))
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@$(FEWER_JOBS) tests/compat/run.sh
quick-start-test:
	@tests/run/quick_start.sh $(RELEASE)
test-full:
	@deploy/install.sh build run test
	@FULL=1 ONLY=$$(grep -l '{FULL' tests/e2e/*/*.sh | xargs basename -s .sh | paste -sd,) tests/run/run.sh
kms-kmip-clients:
	@tests/clients/kms_kmip/build.sh
x509-verifier:
	@tests/clients/x509/build.sh
# The long forms of one feature's tests: the row @FEATURE of tests/run/areas.txt.
FEATURES := sks gateway ha quorum module console
FEATURE_TESTS := $(addsuffix -test,$(FEATURES))
$(FEATURE_TESTS): %-test:
	@deploy/install.sh build run test $*
	@only=$$(tests/run/changed.py feature $*) && FULL=1 ONLY=$$only tests/run/run.sh
transit-clients:
	@deploy/install.sh gateway
	@tests/clients/transit/build.sh
test-release:
	@tests/run/release.sh $(RELEASE)
test-arm64: arm64
	@deploy/install.sh arm64-test
	@tests/arm64/run.sh
windows-test: windows
	@deploy/install.sh run windows-test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@$(MAKE) -s -j$$(nproc) MODE=windows windows-tests-build
	@tests/windows/run.sh
test-busy:
	@tests/run/busy.sh $(or $(RUNS),1)
sim:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) $(BUILD)/ringkeep-sim
	@$(BUILD)/ringkeep-sim $(if $(SEED),--seed=$(SEED) $(if $(TRACE),--trace),--seeds=$(or $(SEEDS),1000) --first=$(or $(FIRST),1)) \
	  $(if $(filter command line,$(origin MEMBERS)),--members=$(MEMBERS)) $(if $(MUTANT),--mutant=$(MUTANT)) \
	  $(if $(WITH),--with=$(WITH)) $(if $(ONLY),--only=$(ONLY))
# Records the golden log of this build's command version, unless that version is released.
record-log:
	@tests/run/record_log.sh tests/vectors/log-v$$(sed -n 's/^#define COMMAND_VERSION \([0-9]*\)u$$/\1/p' keyring/store/store.h)
# A mutant that no seed finds must be a libraft workaround whose unit tests fail without it.
mutants:
	@deploy/install.sh build run test
	@$(MAKE) -s $(BUILD)/ringkeep-sim
	@$(BUILD)/ringkeep-sim --mutants
	@$(MAKE) -s workarounds
workarounds:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) workarounds-build
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) ONLY=$(ONLY) tests/e2e/raft/libraft_workarounds.sh
models:
	@deploy/install.sh test
	@WIDE=1 tests/e2e/raft/spin_models.sh
# Only the history checker needs Go. If that cannot be had, everything else runs, and the exit status is 3.
chaos:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) $(CHAOS) $(BUILD)/ringkeep $(BUILD)/ringkeep-run $(BUILD)/libringkeep-pkcs11.so
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) CHAOS_SECONDS=$(or $(SECONDS),60) $(if $(SEED),SEED=$(SEED)) tests/chaos/run.sh
soak:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE) $(BUILD)/tests/standalone/soak_writer
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/chaos/memory.sh
ifneq ($(ONLY),memory)
	@$(MAKE) -s -j$$(nproc) tests-build
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/chaos/soak.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) JUDGE_SPEED=yes tests/e2e/project/docker_compose.sh
endif
lifecycle:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/lifecycle/run.sh
damage:
	@deploy/install.sh build run test damage
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/damage/run.sh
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
	@CONFORMANCE_TSAN=$(CURDIR)/build/tsan tests/e2e/pkcs11/pkcs11_conformance.sh
	@tests/conformance/softhsm.sh
conformance32:
	@$(MAKE) --no-print-directory -s -j$$(nproc) programs
	@tests/conformance/m32.sh
oracles:
	@deploy/install.sh build run test
	@$(MAKE) --no-print-directory -s -j$$(nproc) tests-build
	@tests/run/oracles.sh $(or $(SAMPLES),100000)
attacks-broken:
	@tests/attacks/broken.sh
test-asan:
	@SUITE=$${SUITE:-ci} tests/run/run.sh
backup-test:
	@deploy/install.sh build run test
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE) $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/key_generator
	@OBJECTS=$(OBJECTS) tests/backup/run.sh
	@WITH_BACKUP=1 tests/e2e/upgrade/released_data.sh
dist-test:
	@deploy/install.sh build run test dist dist-test
	@$(MAKE) -s -j$$(nproc) client
	@tests/dist/run.sh
lint:
	@deploy/install.sh build lint
	@tests/lint/lint.sh
service-test:
	@tests/lib/service_test.sh $(RELEASE)
admin-test:
	@deploy/install.sh build run test admin
	@$(MAKE) -s -j$$(nproc) programs $(QUICK_CORE)
	@CELLS=all RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/e2e/accounts/admin_week.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/e2e/accounts/rest_api.sh
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/admin/ansible.sh
kubernetes-test:
	@deploy/install.sh build run test kubernetes
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/p11_stays
	@tests/kubernetes/render/build.sh
	@python3 -B tests/kubernetes/upgrade.py
	@RINGKEEP_TEST_BUILD=$(CURDIR)/$(BUILD) tests/kubernetes/run.sh
.PHONY: compat-test test test-changed check test-long release-check quick-start-test test-full gateway-test kms-kmip-clients transit-clients \
  dist-test test-release test-arm64 test-busy sim record-log mutants workarounds models chaos soak lifecycle damage asan tsan \
  fuzz attacks clients conformance conformance32 oracles attacks-broken test-asan backup-test lint \
  x509-verifier windows-test service-test admin-test kubernetes-test $(FEATURE_TESTS)
