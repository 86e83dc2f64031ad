# SPDX-License-Identifier: Apache-2.0
# MODE=arm64: cross-builds with the flags of MODE=dev, against the libraries of deploy/toolchain/sysroot.sh.
SYSROOT := build/sysroot/arm64
CROSS := -arm64
CROSS_VERSION := $(shell gcc -dumpversion)
CROSS_LIBS := $(SYSROOT)/usr/lib/aarch64-linux-gnu
CROSS_FLAGS := --sysroot=$(SYSROOT) -L$(CROSS_LIBS) -Wl,-rpath-link,$(CROSS_LIBS)
CC := aarch64-linux-gnu-gcc-$(CROSS_VERSION) $(CROSS_FLAGS)
CXX := aarch64-linux-gnu-g++-$(CROSS_VERSION) $(CROSS_FLAGS)
OPT_arm64 = $(OPT_dev)
$(BUILD)/tests/%.o: CFLAGS_EXTRA := -O0 -U_FORTIFY_SOURCE -isystem tests/arm64
