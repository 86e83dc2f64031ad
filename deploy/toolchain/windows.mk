# SPDX-License-Identifier: Apache-2.0
# MODE=windows: cross-builds the client for x86-64, against the libraries of deploy/toolchain/windows-library.sh.
WINDOWS_OPT ?= -O2 -D_FORTIFY_SOURCE=2
HOST := x86_64-w64-mingw32
SYSROOT := build/sysroot/windows
BUNDLED := openssl protobuf-c jansson
OBJ := $(BUILD)/obj
CC := $(HOST)-gcc
WINDOWS_CPPFLAGS := -std=gnu11 -D_GNU_SOURCE -D_WIN32_WINNT=0x0A00 -D__USE_MINGW_ANSI_STDIO=1 -mno-ms-bitfields -I. -isystem $(GEN) \
  -isystem /usr/include/p11-kit-1 -DRINGKEEP_VERSION='"$(shell cat VERSION)"'
CFLAGS := $(WINDOWS_CPPFLAGS) $(BUNDLED:%=-isystem $(SYSROOT)/%/include) $(WINDOWS_OPT) -fstack-protector-strong $(ZERO_LOCALS) $(WARN) -MD -MP
CFLAGS_EXTRA := -include base/os/windows_libc.h
LDFLAGS := -static -fstack-protector-strong $(BUNDLED:%=-L$(SYSROOT)/%/lib) -Wl,--dynamicbase,--high-entropy-va,--nxcompat,--no-insert-timestamp
LIBS_WINDOWS := $(LIBS_CLIENT) -lpthread -lws2_32 -lbcrypt -lsynchronization -ladvapi32 -lcrypt32 -lshell32

LINUX_ONLY := base/os/linux% proto/audit/order.c proto/backup/reader.c $(patsubst %,base/%.c,child control core_damage disk_space executor \
  launcher_report listen_check location log mailbox reject repair stall time_file)
windows_objects = $(patsubst %.c,$(OBJ)/%.o,$(sort $(filter-out $(LINUX_ONLY),$(1))))
WINDOWS_LIBRARY := $(foreach f,base proto client,$(call sources,$(f))) $(wildcard base/os/windows*.c)
WINDOWS_MODULE := $(call sources,client/pkcs11)
WINDOWS_CLI := $(wildcard $(shell grep -s "^[a-z]" cli/windows.txt))

# The stamp changes, and so recompiles everything, only if a link leads to another build.
$(BUILD)/bundled: FORCE
	@mkdir -p $(@D)
	@for name in $(BUNDLED); do deploy/toolchain/windows-library.sh $$name || exit; done
	@builds=$$(readlink $(BUNDLED:%=$(SYSROOT)/%)); [ "$$builds" = "$$(cat $@ 2>/dev/null)" ] || echo "$$builds" >$@
$(OBJ)/%.o: %.c $(BUILD)/compile.flags $(BUILD)/bundled | $(CLIENT_MADE)
	$(compile)
$(OBJ)/$(GEN)/%.o: CFLAGS_EXTRA := -w
$(OBJ)/tests/%.o: CFLAGS_EXTRA := -O0 -U_FORTIFY_SOURCE
# Without inlining, GCC takes every pointer to a buffer that is filled later for a read.
$(OBJ)/%.o: private CFLAGS += $(if $(filter -O0,$(WINDOWS_OPT)),-Wno-maybe-uninitialized)

$(OBJ)/library.a: $(call windows_objects,$(WINDOWS_LIBRARY) $(GEN_C)) $(BUILD)/link.flags
	@rm -f $@
	@$(HOST)-ar qcs $@ $(filter %.o,$^)
$(BUILD)/ringkeep-pkcs11.dll: $(call windows_objects,$(WINDOWS_MODULE)) $(OBJ)/library.a
	$(CC) $(LDFLAGS) -shared -Wl,-Map=$@.map -o $@ $^ $(LIBS_WINDOWS)
$(BUILD)/ringkeep.exe: $(call windows_objects,$(WINDOWS_CLI)) $(OBJ)/library.a
	$(CC) $(LDFLAGS) -Wl,--stack,8388608,--wrap=fputc,-Map=$@.map -o $@ $^ -ljansson $(LIBS_WINDOWS)

.PHONY: windows-programs windows-flags
windows-flags: # for the lint
	@echo $(WINDOWS_CPPFLAGS)
windows-programs: $(BUILD)/ringkeep-pkcs11.dll $(BUILD)/ringkeep.exe
