# SPDX-License-Identifier: Apache-2.0
# The compiler, flags and libraries of each MODE.

CC := $(if $(filter fuzz,$(MODE)),clang,gcc)
SYSROOT :=
CROSS :=
ifeq ($(MODE),arm64)
include deploy/toolchain/arm64.mk
endif
# Warnings are errors only in development: in a Git checkout, on the releases whose compilers the tests cover.
WERROR := $(if $(and $(wildcard $(dir $(realpath Makefile)).git),$(shell grep -sE '^VERSION_CODENAME=(bookworm|trixie)$$' /etc/os-release)),yes,no)
FATAL_WARNINGS := $(if $(filter yes,$(WERROR)),-Werror)
# Metering uses private members of wabt, so functionality modules are built by default only with a tested version.
WABT_TESTED := 1.0.32 1.0.36 1.0.42
WABT_VERSION := $(shell sed -nE 's/.*WABT_VERSION_STRING "([0-9.]+).*/\1/p' $(SYSROOT)/usr/include/wabt/config.h 2>/dev/null)
WITH_MODULES ?= $(if $(filter $(WABT_TESTED),$(WABT_VERSION)),yes,no)
# The headers of 1.0.32 are not valid C++20, and those of 1.0.42 require it.
WABT_STANDARD := $(if $(filter 1.0.3%,$(WABT_VERSION)),c++17,c++20)
$(foreach v,WERROR WITH_MODULES,$(if $(filter yes no,$($(v))),,$(error $(v) must be yes or no, not '$($(v))')))
WARN_gcc := -Wall -Wextra -Wshadow -Wconversion -Wsign-conversion -Warith-conversion -Wstrict-prototypes \
  -Wmissing-prototypes -Wold-style-definition -Wpointer-arith -Wcast-align=strict -Wcast-qual \
  -Wwrite-strings -Wformat=2 -Wundef -Wvla -Wnull-dereference -Wswitch-enum -Wimplicit-fallthrough=5 \
  -Wlogical-op -Wduplicated-cond -Wduplicated-branches -Wdouble-promotion -Wredundant-decls \
  -Wnested-externs -Wstringop-overflow=4 $(FATAL_WARNINGS)
# Warnings are checked with gcc; clang builds only the fuzzers.
WARN_clang := -Wall -Wextra -Wno-c2x-extensions -Wno-missing-field-initializers $(FATAL_WARNINGS)
# MODE=dev has already checked the warnings of the code that TSan builds.
WARN := $(if $(filter tsan,$(MODE)),-w,$(WARN_$(if $(filter fuzz,$(MODE)),clang,gcc)))
MACHINE := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
HARDEN_x86_64 := -fcf-protection=full
HARDEN_aarch64 := -mbranch-protection=standard
# GCC 11 cannot initialize local variables.
ZERO_LOCALS := $(if $(filter 11 11.%,$(shell $(CC) -dumpversion 2>/dev/null)),,-ftrivial-auto-var-init=zero)
HARDEN := -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fstack-clash-protection $(HARDEN_$(MACHINE)) $(ZERO_LOCALS)
OPT_dev := -O2 $(HARDEN)
OPT_asan := -O1 -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DRINGKEEP_ASAN
OPT_fuzz := -O1 -g1 -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -DRINGKEEP_ASAN
OPT_tsan := -O0 -g1 -fsanitize=thread -fno-omit-frame-pointer
# Every system compiles the same libraft (docs/internals/decisions.md).
RAFT := build/borrowed/raft
RAFT_ARCHIVE := $(BUILD)/libraft/libraft.a
RAFT_ASSERTIONS := $(if $(filter asan fuzz,$(MODE)),yes,no)
$(if $(filter yes no,$(RAFT_ASSERTIONS)),,$(error RAFT_ASSERTIONS must be yes or no, not '$(RAFT_ASSERTIONS)'))
RAFT_CFLAGS := -std=gnu11 -D_GNU_SOURCE -g -fPIC -fvisibility=hidden -fno-strict-aliasing $(OPT_$(MODE)) -w -MD -MP \
  -DHAVE_LINUX_AIO_ABI_H -DLZ4_AVAILABLE -DLZ4_ENABLED $(if $(filter no,$(RAFT_ASSERTIONS)),-DNDEBUG)
# The core finds it at run time (hsm-sim/core/multibuf/library.h); there is none for other processors.
CRYPTO_MB := build/borrowed/crypto-mb
CRYPTO_MB_MADE := $(if $(filter x86_64,$(MACHINE)),$(CRYPTO_MB)/rows)
# Debian 12 has no llhttp.
LLHTTP_DIR := build/borrowed/llhttp$(CROSS)
LLHTTP := $(LLHTTP_DIR)/usr/lib/$(MACHINE)-linux-gnu/libllhttp.a
# The linker redirects calls of these functions to raft-glue. libraft is linked after it, so -u forces those objects in.
RAFT_WRAPPED := UvOsFallocate UvOsIoSubmit UvOsIoGetevents UvOsIoDestroy UvFsProbeCapabilities byteCrc32 \
  UvList UvSnapshotInfoAppendIfMatch uvSegmentInfoAppendIfMatch uvEncodeMessage configurationEncode raft_malloc
LIBRAFT := $(RAFT_ARCHIVE) -llz4 $(foreach f,$(RAFT_WRAPPED),-Wl,--wrap=$(f),-u,__wrap_$(f))
CFLAGS := -std=gnu11 -D_GNU_SOURCE -g -fPIC -fvisibility=hidden $(OPT_$(MODE)) $(WARN) -MD -MP -I. -isystem $(GEN) \
  -isystem $(RAFT)/usr/include -isystem $(SYSROOT)/usr/include/p11-kit-1 -DRINGKEEP_VERSION='"$(shell cat VERSION)"'
LDFLAGS := $(OPT_$(MODE)) -pie -Wl,-z,relro,-z,now,-z,noexecstack,--as-needed
LIBS_BASE := -lssl -lcrypto -luv
LIBS_DAEMON := $(LIBRAFT) -llmdb -lprotobuf-c $(LIBS_BASE) $(LLHTTP) -ljansson -lpthread -lm
LIBS_CORE := -lseccomp -lcrypto -lpthread
LIBS_CLIENT := -lprotobuf-c -lssl -lcrypto
# The shared libraries contain protobuf-c, so that applications need only libc and OpenSSL. Some systems lack its archive.
LIBS_SHARED = $(or $(wildcard $(shell $(CC) -print-file-name=libprotobuf-c.a)),-lprotobuf-c) -lssl -lcrypto
LIBS_CLI := $(LIBS_CLIENT) -ljansson -lbsd -ledit -lfido2 -ldl
