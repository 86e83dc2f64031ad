# SPDX-License-Identifier: Apache-2.0
# Ringkeep. `make help` lists the main targets. MODE=dev|asan|tsan|fuzz|arm64|windows chooses build/MODE.
MODE ?= dev
MEMBERS ?= 3
DIR ?= run
BUILD := build/$(MODE)
GEN := build/gen
SHELL := /bin/bash
# Searching the built-in rules for every header would triple the time of a build that has nothing to do.
MAKEFLAGS += --no-builtin-rules
$(if $(wildcard $(SHELL)),,$(error the build needs $(SHELL); install bash))
export MEMBERS DIR BUILD
.DEFAULT_GOAL := help

include flags.mk build.mk deploy/trial/run.mk deploy/package/install.mk
# The container image is built without these directories (.dockerignore).
include $(wildcard tests/build.mk tests/targets.mk bench/bench.mk)
ifeq ($(MODE),windows)
include deploy/toolchain/windows.mk tests/windows/build.mk
endif

define HELP
make up [MEMBERS=3] [DIR=run]     install, build, and start a cluster with a keyring and a gateway
make status                       show the cluster
make demo                         a CA and TLS servers on the keyring; kills the leader under load
make down                         stop the cluster and keep its data
make clean-run                    stop the cluster and remove its data
make programs                     build the programs and libraries
make install [PREFIX=/usr/local]  install them
make client | install-client      build or install only the command line and the libraries
make install-export               install the offline program that takes keys out of a backup
make dist                         source, client, server and export archives, in build/dist
make deb                          Debian packages, in build/deb
make docs                         the manual as a searchable site, in build/docs
make check                        the fast unit tests, the smoke test and lint without analyzers
make test [ONLY=a,b]              the test suite, or only the tests whose names contain a or b
make test-changed [SINCE=COMMIT]  the short and long tests for what differs from that commit
make lint                         formatting, terms, layering, generated pages, static analysis
make bench-quick                  throughput as ratios to openssl and the disk
make help-all                     the full list of targets
endef

## Build
##   make programs | clean           build the programs and libraries; remove the build directory
##   make programs WITH_MODULES=no   omit functionality modules, which need wabt and a C++ compiler
##   make client                     build only the command line and the libraries
help:
	@: $(info $(HELP))
help-all:
	@sed -n 's/^## //p' $(RULE_FILES)
clean:
	rm -rf build
.PHONY: help help-all deps clean
