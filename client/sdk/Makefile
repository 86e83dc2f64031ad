# SPDX-License-Identifier: Apache-2.0
# Builds NAME.wasm from each NAME.c of the current directory. Requires Debian's clang and lld.
#   make -f /usr/share/ringkeep/sdk/Makefile [NAME.wasm] [CFLAGS=...]
SDK := $(dir $(lastword $(MAKEFILE_LIST)))
CLANG ?= clang
CFLAGS = -O2 -Wall -Wextra
# Memory is reset after each call, so a module is fastest if its stack and data fit 64 KiB.
STACK ?= 32768

all: $(patsubst %.c,%.wasm,$(wildcard *.c))
.PHONY: all

# The stack comes first, so that an overflow traps instead of overwriting data.
%.wasm: %.c $(SDK)ringkeep_fm.h
	$(CLANG) --target=wasm32 -mcpu=mvp -ffreestanding -nostdlib -I$(SDK) $(CFLAGS) \
	  -Wl,--no-entry,--strip-all,--stack-first,-z,stack-size=$(STACK) -o $@ $(filter %.c,$^)
