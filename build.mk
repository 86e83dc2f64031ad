# SPDX-License-Identifier: Apache-2.0
# The product's build rules: one archive per directory with its subdirectories, one object per source.
# A file named *_main.c is a program's main and stays out of its archive.

FOLDERS := base host http proto sks keyring raft-glue cluster hsm-sim appliance appliance/snmp client client/pkcs11 client/transit cli gateway bench
# The order of a wildcard's results depends on the locale, and decides the layout of the programs.
sorted = $(foreach pattern,$(1),$(sort $(wildcard $(pattern))))
PROTOS := $(call sorted,proto/table/*.proto)
GEN_C := $(PROTOS:proto/table/%.proto=$(GEN)/%.pb-c.c)
GEN_H := $(GEN_C:.c=.h)
# Prerequisites of every object that are not in the source directories.
CLIENT_MADE := $(GEN_H) $(GEN)/command_ops.def
MADE := $(GEN)/server.checked $(CLIENT_MADE) $(RAFT)/usr/include $(LLHTTP_DIR)/rows

# Covers a directory and its subdirectories, except those that have their own archive, and except the code for Windows.
sources = $(call sorted,$(1)/*.c) $(filter-out bench/peers/% base/os/windows% $(addsuffix /%,$(filter $(1)/%,$(FOLDERS))),$(call sorted,$(1)/*/*.c $(1)/*/*/*.c))
objects = $(patsubst %.c,$(BUILD)/%.o,$(filter-out %_main.c,$(call sources,$(1))))
archive = $(BUILD)/lib$(subst /,-,$(1)).a

define folder_rule
$(call archive,$(1)): $(call objects,$(1)) $(2)
	@rm -f $$@
	@ar qcs $$@ $$(filter %.o,$$^)
endef
GEN_O := $(GEN_C:$(GEN)/%.c=$(BUILD)/gen/%.o)
$(foreach f,$(filter-out proto,$(FOLDERS)),$(eval $(call folder_rule,$(f),)))
$(eval $(call folder_rule,proto,$(GEN_O)))

# Objects and programs depend on files that hold their flags, which are rewritten only when a flag changes.
# The checksum covers the lines of all makefiles that add flags for some objects. Programs depend on theirs through base.
RULE_FILES = $(filter-out %.d,$(MAKEFILE_LIST))
FLAGS_compile = $(CC) $(CFLAGS) $(CXX) $(CXXFLAGS) $(shell grep -hE 'CFLAGS_EXTRA| -c ' $(RULE_FILES) | cksum)
FLAGS_link = $(LDFLAGS) $(LIBS_DAEMON) $(LIBS_CORE) $(LIBS_CLI) $(LIBS_GATEWAY) $(LIBS_TEST) $(shell grep -h LDFLAGS $(RULE_FILES) | cksum)
$(BUILD)/%.flags: FORCE
	@mkdir -p $(@D)
	@flags='$(subst ',,$(FLAGS_$*))'; [ "$$flags" = "$$(cat $@ 2>/dev/null)" ] || echo "$$flags" >$@
.PHONY: FORCE
$(call archive,base): $(BUILD)/link.flags

$(GEN)/client.checked $(GEN)/server.checked: $(GEN)/%.checked:
	@CC='$(CC)' deploy/toolchain/prerequisites.sh $*
	@mkdir -p $(GEN) && touch $@
$(GEN)/%.pb-c.c $(GEN)/%.pb-c.h: proto/table/%.proto | $(GEN)/client.checked
	@mkdir -p $(GEN)
	protoc-c -Iproto/table --c_out=$(GEN) $< 2> >(grep -v 'protoc-c. is deprecated' >&2)
# OP(NAME, apply_name) for each operation of a command.
$(GEN)/command_ops.def: proto/table/command.proto
	@mkdir -p $(GEN)
	@sed -nE '/oneof op/,/}/s/^ *[A-Z]\w* (\w+) = .*/OP(\U\1\E, apply_\1)/p' $< >$@
DPKG_x86_64 := amd64
DPKG_aarch64 := arm64
$(CRYPTO_MB)/rows $(LLHTTP_DIR)/rows: deploy/toolchain/borrowed.txt | $(GEN)/server.checked
	@deploy/toolchain/borrow.sh $(patsubst %$(CROSS),%,$(notdir $(@D))) $(or $(DPKG_$(MACHINE)),$(MACHINE)) $(notdir $(@D))
$(BUILD)/gen/%.o: $(GEN)/%.c $(BUILD)/compile.flags
	@mkdir -p $(@D)
	$(CC) -std=gnu11 -g -fPIC -fvisibility=hidden $(OPT_$(MODE)) -w -I$(GEN) -c $< -o $@
define compile
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) $(CFLAGS_EXTRA) -c $< -o $@
endef
$(BUILD)/%.o: %.c $(BUILD)/compile.flags | $(MADE)
	$(compile)
# The client needs neither the borrowed libraries nor libuv, so it has its own archive of proto and base.
COMMON_O := $(filter-out $(addprefix $(BUILD)/base/,executor.o mailbox.o reject.o stall.o),$(call objects,proto) $(call objects,base))
CLIENT_O := $(COMMON_O) $(foreach f,host client client/pkcs11 client/transit cli,$(call objects,$(f))) $(BUILD)/cli/main/ringkeep_main.o
$(CLIENT_O): $(BUILD)/%.o: %.c $(BUILD)/compile.flags | $(CLIENT_MADE)
	$(compile)
$(eval $(call folder_rule,common,$(COMMON_O) $(GEN_O) $(BUILD)/link.flags))
$(BUILD)/http/%.o $(BUILD)/tests/fuzz/fuzz_http.o: CFLAGS_EXTRA = -isystem $(LLHTTP_DIR)/usr/include
# The web console's files are embedded. Their checksum is for compiler caches, which do not see the
# files that the assembler includes.
PAGE_DIR := appliance/console/page
PAGE_FILES := $(sort $(shell find $(PAGE_DIR) -type f)) appliance/console/join_modules.awk
$(GEN)/console.js: $(PAGE_FILES)
	@mkdir -p $(GEN)
	awk -v root=$(PAGE_DIR) -f appliance/console/join_modules.awk >$@.new && mv $@.new $@
$(GEN)/console.css: $(PAGE_FILES)
	@mkdir -p $(GEN)
	cat $(filter %.css,$^) >$@
$(BUILD)/appliance/console/files.o: $(GEN)/console.js $(GEN)/console.css
$(BUILD)/appliance/console/files.o: CFLAGS_EXTRA = -Wa,-I$(GEN) -DPAGE_SUM=$(firstword $(shell cat $(PAGE_FILES) | cksum))

# libraft. Its files are listed, because they may not be unpacked yet when make reads this.
RAFT_PARTS := byte client compress configuration convert election entry err heap log membership progress raft recv \
  $(addprefix recv_,append_entries append_entries_result install_snapshot request_vote request_vote_result timeout_now) \
  replication snapshot start state syscall tick tracing uv $(addprefix uv_,append encoding finalize fs ip list metadata os \
  prepare recv segment send snapshot tcp tcp_connect tcp_listen truncate work writer)
RAFT_O := $(RAFT_PARTS:%=$(BUILD)/libraft/%.o)
FLAGS_libraft = $(CC) $(RAFT_CFLAGS)
$(RAFT)/rows: deploy/toolchain/borrowed.txt | $(GEN)/server.checked
	@deploy/toolchain/borrow.sh raft source
$(RAFT)/usr/include: $(RAFT)/rows
	@mkdir -p $@ && cp -ru $(RAFT)/raft/include/. $@ && touch $@
$(RAFT_PARTS:%=$(RAFT)/raft/src/%.c): | $(RAFT)/rows ;
$(RAFT_O): private CFLAGS = $(RAFT_CFLAGS)
$(RAFT_O): $(BUILD)/libraft/%.o: $(RAFT)/raft/src/%.c $(RAFT)/rows $(BUILD)/libraft.flags
	$(compile)
$(RAFT_ARCHIVE): $(RAFT_O)
	@rm -f $@
	@ar qcs $@ $^
# Every program that links libraft also links base, and the client links neither.
$(call archive,base): $(RAFT_ARCHIVE)

A = $(foreach f,$(1),$(call archive,$(f)))
CORE_LIBS := $(call A,hsm-sim sks proto base)
DAEMON_LIBS := $(call A,appliance http cluster raft-glue keyring hsm-sim sks proto host base)
CLIENT_LIBS := $(call A,client proto base)
CLI_LIBS := $(call A,cli client/transit client host common)
GATEWAY_LIBS := $(call A,gateway http client/transit host) $(CLIENT_LIBS)
group = -Wl,--start-group $(1) -Wl,--end-group

# `make dist` and `make deb` link the same objects a second time, into another directory (deploy/package/install.mk).
LINKED := $(or $(DEB_LINKED),$(BUILD)$(if $(PORTABLE),/portable))
PROGRAMS := $(LINKED)/ringkeepd $(LINKED)/ringkeep-hsm $(LINKED)/ringkeep-run $(LINKED)/ringkeep $(LINKED)/ringkeep-people
MODULE_RUNNER := $(if $(filter yes,$(WITH_MODULES)),$(LINKED)/ringkeep-module)
PROGRAMS += $(MODULE_RUNNER)
PROGRAMS += $(LINKED)/ringkeep-gateway $(LINKED)/development/ringkeep-hsm
# Built only if the net-snmp library is installed; a member does not need it.
ifndef PORTABLE
PROGRAMS += $(if $(wildcard $(SYSROOT)/usr/include/net-snmp/agent/*.h),$(LINKED)/ringkeep-snmp)
endif
LIBRARIES := $(LINKED)/libringkeep.so.0 $(LINKED)/libringkeep-pkcs11.so

$(LINKED)/ringkeepd: $(BUILD)/appliance/ringkeepd_main.o $(DAEMON_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(DAEMON_LIBS)) $(LIBS_DAEMON)
# The linker drops all code and data that the core cannot reach, such as those of the daemon, the clients
# and the tests in shared files. tests/e2e/core/core_rules.sh checks the result.
$(addprefix $(BUILD)/,hsm-sim/%.o sks/%.o proto/%.o base/%.o): CFLAGS_EXTRA += -ffunction-sections -fdata-sections
CORE_LDFLAGS := -Wl,--gc-sections
$(LINKED)/ringkeep-hsm: $(BUILD)/hsm-sim/core/hsm_main.o $(CORE_LIBS)
	$(CC) $(LDFLAGS) $(CORE_LDFLAGS) -o $@ $< $(call group,$(CORE_LIBS)) $(LIBS_CORE)
# The core of `ringkeep dev`, in a directory of its own for the launcher's --bin.
$(LINKED)/development/ringkeep-hsm: $(BUILD)/hsm-sim/core/hsm_main.o $(BUILD)/sks/development_main.o $(CORE_LIBS)
	@mkdir -p $(@D) && ln -sf ../ringkeepd $(@D)/ringkeepd
	$(CC) $(LDFLAGS) $(CORE_LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(CORE_LIBS)) $(LIBS_CORE)
# The only C++. It is never instrumented, because libwabt.a, which shares its inline functions, is not.
CXXFLAGS := -std=$(WABT_STANDARD) -g1 -fPIE $(OPT_dev) -fno-rtti -fno-access-control -Wall -Wextra $(FATAL_WARNINGS) -MD -MP -I.
$(BUILD)/%.o: %.cc $(BUILD)/compile.flags
	@mkdir -p $(@D)
	$(CXX) $(CXXFLAGS) -c $< -o $@
$(LINKED)/ringkeep-module: $(addprefix $(BUILD)/hsm-sim/module/,module_main.o interpreter.o imports.o sandbox_module.o) $(BUILD)/hsm-sim/boundary/module_message.o $(call A,base)
	$(CC) $(LDFLAGS) -o $@ $^ -lwabt -l:libstdc++.a -lm $(LIBS_CORE)
$(LINKED)/ringkeep-run: $(BUILD)/hsm-sim/launcher/run_main.o $(call A,hsm-sim host base) | $(CRYPTO_MB_MADE)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,hsm-sim host base)) $(LIBS_CORE)
$(LINKED)/ringkeep: $(BUILD)/cli/main/ringkeep_main.o $(CLI_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(CLI_LIBS)) $(LIBS_CLI)
LIBS_GATEWAY := $(LIBS_CLIENT) $(LLHTTP) -lnghttp2 -luv -ljansson -lpthread
$(LINKED)/ringkeep-gateway: $(BUILD)/gateway/gateway_main.o $(GATEWAY_LIBS)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(GATEWAY_LIBS)) $(LIBS_GATEWAY)
$(LINKED)/ringkeep-people: $(BUILD)/appliance/ssh/ssh_users_main.o $(BUILD)/appliance/ssh/ssh_users.o $(call A,proto base)
	$(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(call group,$(call A,proto base)) -lcrypto -lpthread
$(LINKED)/ringkeep-snmp: $(BUILD)/appliance/snmp/snmp_main.o $(call A,appliance/snmp base)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,appliance/snmp base)) -lnetsnmpagent -lnetsnmp -lcurl -lcrypto -lpthread
# dlclose leaves both libraries loaded. Their OpenSSL context cannot be freed while threads that have used it still run,
# so each reload would leak one, with a thread key.
SHARED_LDFLAGS = $(filter-out -pie,$(LDFLAGS)) -shared -Wl,-z,nodelete
$(LINKED)/libringkeep.so.0: $(call A,client common) client/export.map
	$(CC) $(SHARED_LDFLAGS) -Wl,-soname,libringkeep.so.0 -Wl,--version-script=client/export.map \
	  -o $@ -Wl,--whole-archive $(call archive,client) -Wl,--no-whole-archive $(call A,common) $(LIBS_SHARED)
# With -Bsymbolic, the module's references to its C_ functions cannot bind to another module's.
$(LINKED)/libringkeep-pkcs11.so: $(call A,client/pkcs11 client common) client/pkcs11/export.map
	$(CC) $(SHARED_LDFLAGS) -Wl,-Bsymbolic,--version-script=client/pkcs11/export.map \
	  -o $@ -Wl,--whole-archive $(call archive,client/pkcs11) -Wl,--no-whole-archive $(call A,client common) $(LIBS_SHARED)

.PHONY: all programs client
all: programs
programs: $(PROGRAMS) $(LIBRARIES)
ifeq ($(WITH_MODULES),no)
	@rm -f $(LINKED)/ringkeep-module
	@echo "built without functionality modules, which need one of wabt $(WABT_TESTED) (WITH_MODULES=no)"
endif
client: $(LINKED)/ringkeep $(LIBRARIES)
# Keeps the files that only pattern rules name. An empty list would cover all targets, and GNU make 4.3 would then
# recompile every library that a missing program needs.
.SECONDARY: $(patsubst %.c,$(BUILD)/%.o,$(wildcard tests/standalone/*.c tests/fuzz/*.c tests/arm64/*.c)) $(GEN_C)
-include $(shell find $(BUILD) -name '*.d' 2>/dev/null)
