# SPDX-License-Identifier: Apache-2.0
# Targets that run a cluster on this machine.

## Run
##   make up [MEMBERS=3] [DIR=run]   install, build, and start a cluster with a keyring and a gateway
##   make status | down | clean-run  show it; stop it and keep its data; remove its data
##   make demo                       a CA and TLS servers on the keyring; kills the leader under load
##   make compose-up [MEMBERS=3]     the same in containers; also compose-demo, -status, -down, -clean
##   make compose-up CLUSTERS=2      two clusters in containers, joined in an HA group

up:
	@deploy/install.sh build run
	@echo "building" && $(MAKE) -s -j$$(nproc) programs
	@CONSOLE=$(or $(CONSOLE),1) deploy/up.sh
	@deploy/gateway.sh
down:
	@deploy/down.sh
status:
	@deploy/trial/status.sh
demo:
	@deploy/trial/demo.sh
# Clusters in containers have directories of their own: run-compose unless DIR is given.
COMPOSE := $(addprefix compose-,up demo status down clean)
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
clean-run:
	@test -n "$(DIR)" || { echo "error: DIR is empty" >&2; exit 2; }
	@deploy/trial/clean.sh
.PHONY: up down status demo compose-up compose-demo compose-status compose-down compose-clean clean-run $(COMPOSE)
