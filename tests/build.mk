# SPDX-License-Identifier: Apache-2.0
# Build rules of the test programs.

ifeq ($(MODE),asan)
LDFLAGS += $(BUILD)/tests/run/asan_options.o
$(call archive,base): $(BUILD)/tests/run/asan_options.o
$(call archive,common): | $(BUILD)/tests/run/asan_options.o
endif

# The libraries that tests link. MODE=fuzz and MODE=tsan need fewer, and do not build the rest.
UNUSED_fuzz := cli
UNUSED_tsan := gateway http cli client-pkcs11 client-transit appliance
ALSO_tsan := $(BUILD)/appliance/task/core_port.o
ALL_LIBS := $(call A,$(filter-out $(UNUSED_$(MODE)),gateway appliance http cluster raft-glue keyring hsm-sim cli client-pkcs11 client-transit client sks proto host base)) $(ALSO_$(MODE))

# A second build of the core, for tests only, with hooks: PROBE, crashes and injected faults.
$(BUILD)/hooks/%.o: %.c $(BUILD)/compile.flags | $(MADE)
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) -DRINGKEEP_TEST_HOOKS -c $< -o $@
# Test scripts log in thousands of times, which would otherwise take most of their CPU time.
QUICK_O := $(BUILD)/tests/lib/quick_core.o $(BUILD)/tests/lib/cheap_scrypt.o
QUICK_CORE := $(BUILD)/tests/quick/ringkeep-hsm
# Built after the production binary, because tests/lib/e2e.sh rejects an older one.
$(QUICK_CORE): $(BUILD)/hsm-sim/core/hsm_main.o $(QUICK_O) $(CORE_LIBS) $(BUILD)/ringkeep-hsm
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) $(CORE_LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(CORE_LIBS)) $(LIBS_CORE)
	@ln -sf ../../ringkeepd $(@D)/ringkeepd
HOOK_O := $(patsubst %.c,$(BUILD)/hooks/%.o,$(filter-out %_main.c %/core_client.c,$(call sources,hsm-sim)) hsm-sim/core/hsm_main.c proto/core.c) $(call objects,sks)
$(BUILD)/ringkeep-hsm-hooks: $(HOOK_O) $(QUICK_O) $(call A,proto host base)
	$(CC) $(LDFLAGS) $(CORE_LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_CORE)

# Tests: every source below tests/unit is one Criterion program, every tests/standalone/*.c a
# standalone one (threads, helpers of the end-to-end scripts).
UNIT_SOURCES := $(wildcard tests/unit/*/*.c tests/unit/*/*/*.c)
UNIT := $(addprefix $(BUILD)/tests/unit/,$(basename $(notdir $(UNIT_SOURCES))))
unit_object = $(patsubst %.c,$(BUILD)/%.o,$(filter %/$(1).c,$(UNIT_SOURCES)))
.SECONDEXPANSION:
STANDALONE := $(patsubst tests/standalone/%.c,$(BUILD)/tests/standalone/%,$(wildcard tests/standalone/*.c))
LIBS_TEST := $(LIBRAFT) -llmdb -lprotobuf-c -lssl -lcrypto -luv $(LLHTTP) -lnghttp2 -lseccomp -ljansson -lbsd -ledit -lfido2 -lpthread -ldl -lm
# lld links the many test programs much faster than GNU ld. Debian 12's mold can hang, so it is not used.
LIBS_TEST += $(if $(shell command -v ld.lld),-fuse-ld=lld)
# lld 14 does not extract an archive member that only __real_ symbols refer to.
$(BUILD)/tests/unit/raft_log_files $(BUILD)/tests/unit/log_verdict: private LIBS_TEST += -fuse-ld=bfd
$(BUILD)/tests/unit/raft_redirected: private LIBS_TEST += -Wl,--wrap=posix_fallocate,--wrap=uv_fs_stat,--wrap=raft_realloc,--wrap=io_submit,--wrap=io_getevents
# The code under test is optimized. The tests are not, which halves their compile time.
ifeq ($(MODE),dev)
$(addprefix $(BUILD)/tests/,unit/%.o attacks/%.o conformance/%.o fuzz/%.o): CFLAGS_EXTRA := -O0 -U_FORTIFY_SOURCE
endif
# An archive: a test takes only the fixtures that it names.
TEST_LIB := $(BUILD)/libtests.a
$(TEST_LIB): $(patsubst %.c,$(BUILD)/%.o,$(call sources,tests/lib))
	@rm -f $@
	@ar qcs $@ $^
include tests/unit/layers.mk
$(UNIT): $(BUILD)/tests/unit/%: $$(call unit_object,$$*) $$(call unit_archives,$$*)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(filter %.a,$^)) $(LIBS_TEST) -lcriterion
$(BUILD)/tests/standalone/%: $(BUILD)/tests/standalone/%.o $(TEST_LIB) $(ALL_LIBS)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(TEST_LIB) $(ALL_LIBS)) $(LIBS_TEST)
# The known-answer tests for an emulator, with tests/arm64/runner.c in place of Criterion.
EMULATED_O := $(addprefix $(BUILD)/tests/,arm64/runner.o lib/vectors.o lib/fixture/worker.o lib/fixture/worker_keys.o)
$(BUILD)/tests/emulated/%: $$(call unit_object,$$*) $(EMULATED_O) $(CORE_LIBS) $(call A,client/pkcs11 client)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) -ljansson $(LIBS_CLIENT) $(LIBS_CORE)
# Calls the core's test operations, so it is linked with the core's hook objects.
$(BUILD)/tests/standalone/core_probe: $(BUILD)/tests/standalone/core_probe.o $(BUILD)/hooks/hsm-sim/driver/core_client.o $(filter-out %/hsm_main.o,$(HOOK_O)) $(call A,proto host base)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_TEST)
# Uses the shared libraries, so that a test can run it with those of a release.
$(BUILD)/tests/standalone/combined_client: $(addprefix $(BUILD)/tests/,standalone/combined_client.o lib/reference.o lib/fixture/client.o lib/fixture/token.o) \
  $(BUILD)/libringkeep.so.0 $(BUILD)/libringkeep-pkcs11.so $(call A,proto base)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) -L$(BUILD) -l:libringkeep.so.0 -lringkeep-pkcs11 $(call group,$(filter %.a,$^)) $(LIBS_TEST)
# Injects faults, so it is linked with the hook objects too.
$(BUILD)/tests/standalone/fault_hook.o: CFLAGS_EXTRA += -DRINGKEEP_TEST_HOOKS
$(BUILD)/tests/standalone/fault_hook: $(BUILD)/tests/standalone/fault_hook.o $(filter-out %/hsm_main.o,$(HOOK_O)) $(TEST_LIB) $(call A,proto host base)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_TEST)

# The simulator's objects with seeded bugs (base/mutant.h). A file without any is compiled only once, for
# the product. If a header has one, every file may be affected.
SEEDABLE := $(call sources,raft-glue) $(call sources,keyring) $(addprefix cluster/link/,directory.c local_state.c greet.c internal.c) $(addprefix cluster/log/,answer.c forward.c reads.c rejoin.c use_lease.c visible.c)
SEEDED := $(if $(shell grep -rli --include='*.h' mutant raft-glue keyring cluster proto),$(SEEDABLE),$(shell grep -li mutant $(SEEDABLE)))
seeded_objects = $(patsubst %.c,$(BUILD)/sim/%.o,$(filter $(SEEDED),$(1))) $(patsubst %.c,$(BUILD)/%.o,$(filter-out $(SEEDED),$(1)))

# These disable libraft workarounds, so they link the simulator's build of raft-glue: the tests that do
# real damage, and the unit tests that raft-glue/workarounds/workarounds.def names (tests/lib/raft/workaround_switch.h).
SWITCHABLE_LIBS := $(call seeded_objects,$(call sources,raft-glue)) $(TEST_LIB) $(call A,keyring sks proto base)
$(BUILD)/tests/standalone/provoke_%: $(BUILD)/tests/standalone/provoke_%.o $(SWITCHABLE_LIBS)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_TEST)
SWITCHABLE := $(addprefix $(BUILD)/tests/workarounds/,raft_workarounds raft_workarounds_change raft_workarounds_rollback raft_payload raft_snapshots raft_membership)
.PHONY: workarounds-build
workarounds-build: $(SWITCHABLE)
$(BUILD)/tests/workarounds/%: $$(call unit_object,$$*) $(SWITCHABLE_LIBS)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_TEST) -lcriterion

# The threaded tests, for TSan (MODE=tsan, tests/run/tsan.sh). Criterion programs are excluded,
# because Criterion's arena needs an address that TSan occupies.
TSAN := $(addprefix $(BUILD)/tests/standalone/,client_threads cluster_threads raft_threads store_swaps)
.PHONY: tsan-build tsan-list
tsan-build: $(TSAN)
tsan-list:
	@printf '%s\n' $(TSAN)

# The attack tests, through both client interfaces (tests/attacks).
ATTACKS := $(BUILD)/tests/attacks/attacks
$(ATTACKS): $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/attacks/*.c)) $(TEST_LIB) $(ALL_LIBS)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(TEST_LIB) $(ALL_LIBS)) $(LIBS_TEST)

# The conformance suite: any PKCS#11 module (tests/conformance).
CONFORMANCE := $(BUILD)/tests/conformance/conformance
$(CONFORMANCE): $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/conformance/*.c))
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) -lpthread -ldl

# Real processes under faults (tests/chaos): the load generator, and a daemon with
# fault injection for its disk and wall clock.
CHAOS := $(BUILD)/tests/chaos/chaos_client $(BUILD)/tests/chaos/bin/ringkeepd
$(BUILD)/tests/chaos/chaos_client: $(BUILD)/tests/chaos/chaos_client.o $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(CLIENT_LIBS)) $(LIBS_CLIENT) -lpthread
$(BUILD)/tests/chaos/bin/ringkeepd: $(BUILD)/appliance/ringkeepd_main.o $(BUILD)/tests/chaos/daemon_faults.o $(DAEMON_LIBS) $(QUICK_CORE)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -rdynamic -o $@ $(filter %.o,$^) $(call group,$(DAEMON_LIBS)) $(LIBS_DAEMON) -ldl
	@ln -sf ../../quick/ringkeep-hsm $(@D)/ringkeep-hsm

# A daemon that records and alters its own traffic, for the tests of the Secure Trusted Channel.
tests-build: $(BUILD)/tests/stc/bin/ringkeepd
$(BUILD)/tests/stc/bin/ringkeepd: $(BUILD)/appliance/ringkeepd_main.o $(BUILD)/tests/stc/hostile_daemon.o $(DAEMON_LIBS) $(QUICK_CORE)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -Wl,--wrap=core_rings_core,--wrap=server_send -o $@ $(filter %.o,$^) $(call group,$(DAEMON_LIBS)) $(LIBS_DAEMON)
	@ln -sf ../../quick/ringkeep-hsm $(@D)/ringkeep-hsm

# A daemon that knows only the previous command version.
OLDER := $(BUILD)/tests/older/ringkeepd
OLDER_VERSION = $(shell awk '/^.define COMMAND_VERSION/ { print $$3 - 1 }' keyring/store/store.h)
$(OLDER:ringkeepd=old_store.o): keyring/store/store.c $(BUILD)/compile.flags | $(MADE)
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) -DCOMMAND_VERSION=$(OLDER_VERSION)u -c $< -o $@
$(OLDER): %/ringkeepd: $(BUILD)/appliance/ringkeepd_main.o %/old_store.o $(DAEMON_LIBS) $(QUICK_CORE)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(DAEMON_LIBS)) $(LIBS_DAEMON)
	@ln -sf ../quick/ringkeep-hsm $(@D)/ringkeep-hsm

# Fuzz targets: every tests/fuzz/fuzz_*.c is one program (MODE=fuzz, clang).
FUZZ := $(patsubst tests/fuzz/%.c,$(BUILD)/tests/fuzz/%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZ_LIB := $(BUILD)/tests/fuzz/fuzz.o $(BUILD)/tests/fuzz/keymgr_world.o
$(BUILD)/tests/fuzz/fuzz_%: $(BUILD)/tests/fuzz/fuzz_%.o $(FUZZ_LIB) $(TEST_LIB) $(ALL_LIBS)
	$(CC) $(filter-out -fsanitize=%,$(LDFLAGS)) -fsanitize=fuzzer,address,undefined -o $@ $< $(FUZZ_LIB) \
	  $(call group,$(TEST_LIB) $(ALL_LIBS)) $(LIBS_TEST)
$(BUILD)/tests/fuzz/fuzz_log_segment: private LIBS_TEST += -fuse-ld=bfd
# The same targets without libFuzzer, for which the product need not be compiled again.
REPLAY := $(subst /tests/fuzz/,/tests/replay/,$(FUZZ))
$(REPLAY): $(BUILD)/tests/replay/%: $(BUILD)/tests/fuzz/%.o $(BUILD)/tests/fuzz/replay.o $(FUZZ_LIB) $(TEST_LIB) $(ALL_LIBS)
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(filter %.a,$^)) $(LIBS_TEST)
$(BUILD)/tests/replay/fuzz_log_segment: private LIBS_TEST += -fuse-ld=bfd
# Many targets only show that a parser survives, and gcc does not accept (void) for its result.
$(BUILD)/tests/fuzz/%.o: CFLAGS_EXTRA += -Wno-unused-result
.PHONY: fuzz-build replay-build
fuzz-build: $(FUZZ)
replay-build: $(REPLAY)
ifeq ($(MODE),dev)
tests-build: $(REPLAY)
endif
# The simulator: raft-glue, keyring and some of cluster with seeded bugs in them, none switched on.
SIM_O := $(call seeded_objects,$(SEEDABLE)) $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/sim/*.c))
$(BUILD)/sim/%.o: %.c $(BUILD)/compile.flags | $(MADE)
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) -DRINGKEEP_MUTANTS -include tests/sim/mutants.h -c $< -o $@
$(BUILD)/ringkeep-sim: $(SIM_O) $(TEST_LIB) $(call A,sks proto base)
	$(CC) $(LDFLAGS) -Wl,--wrap=apply_command,--wrap=mdb_env_copyfd2 -o $@ $(SIM_O) $(call group,$(TEST_LIB) $(call A,sks proto base)) $(LIBS_TEST)

# The programs of the last release, if the Git history has it.
.PHONY: last-release
last-release: programs
	@bash -c '. deploy/lib.sh && . tests/lib/release_build.sh && if release_tree $$LAST_RELEASE; then release_build $$LAST_RELEASE programs; fi'

.PHONY: tests-build
tests-build: $(QUICK_CORE) $(ATTACKS) $(CHAOS) $(CONFORMANCE) $(OLDER) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11 $(BUILD)/ringkeep-hsm-hooks $(BUILD)/ringkeep-sim $(UNIT) $(STANDALONE) $(SWITCHABLE)
