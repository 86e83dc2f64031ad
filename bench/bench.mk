# SPDX-License-Identifier: Apache-2.0
# The benchmark programs, and the targets that run them.

## Measure
##   make bench-quick                throughput as ratios to openssl and the disk
##   make bench-servers              nginx, 1,000 clients, 200 logins at once, and 1 to 64 signing processes
##   make bench-peers | bench-plot   the same beside SoftHSM and etcd; with the chart
##   make bench-sks | bench-gateway | bench-ha | bench-stc | bench-module  one feature's figures
##   make bench-audit                the cost of the audit log
##   make bench-index [OBJECTS=1000000]  finding a key and listing keys in a large keyring
##   make bench-jobs [KEYS=10000] [ALL=1]  what small jobs cost among ten times the keys, tokens and records
##   make bench-keyrings [KEYRINGS=35000]  what ten times the keyrings cost
##   make join-scale | backup-scale [OBJECTS=896000]  a join or a backup of a large cluster
##   make bench-export [KEYS="10000 100000"]  the time and memory of ringkeep-export
##   make bench-containers           a member in two containers beside a member in one
##   make compose-bench              one to four members with CPU limits, two affinity groups and a failover

# The benchmark driver (bench/lib.sh), an ordinary client application.
$(BUILD)/ringkeep-bench: $(BUILD)/bench/bench_main.o $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT)
$(BUILD)/ringkeep-bench-blobs: $(BUILD)/bench/blobs_main.o $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT)
bench-build: $(BUILD)/ringkeep-bench-blobs
$(BUILD)/ringkeep-bench-module: $(BUILD)/bench/module_main.o $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT)
bench-build tests-build: $(BUILD)/ringkeep-bench-module
$(BUILD)/ringkeep-bench-stream: $(BUILD)/bench/stream_main.o $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT) -lpthread
bench-build tests-build: $(BUILD)/ringkeep-bench-stream
$(BUILD)/ringkeep-bench-fleet: $(BUILD)/bench/fleet_main.o $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT) -lpthread
bench-build tests-build: $(BUILD)/ringkeep-bench-fleet
# The benchmark for any PKCS#11 module.
$(BUILD)/ringkeep-bench-p11: $(BUILD)/bench/p11_loop_main.o $(call A,base)
	$(CC) $(LDFLAGS) -o $@ $< $(call group,$(call A,base)) -lssl -lcrypto -lpthread -ldl
# The SoftHSM and etcd benchmarks, separate because they need nghttp2.
PEERS_O := $(patsubst %.c,$(BUILD)/%.o,$(wildcard bench/peers/*.c))
$(BUILD)/ringkeep-bench-peers: $(PEERS_O) $(call A,bench) $(CLIENT_LIBS)
	$(CC) $(LDFLAGS) -o $@ $(PEERS_O) $(call group,$(call A,bench) $(CLIENT_LIBS)) $(LIBS_CLIENT) -lnghttp2 -lpthread -ldl

bench-quick:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11 $(BUILD)/ringkeep-bench-stream $(BUILD)/ringkeep-bench-peers
	@bench/quick.sh
bench-servers:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench-fleet $(BUILD)/ringkeep-bench-p11 $(QUICK_CORE)
	@bench/nginx.sh
	@bench/fleet.sh
	@bench/app_signature.sh
	@bench/processes.sh
bench-audit:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench
	@bench/audit.sh
bench-index:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/store_filler $(BUILD)/tests/standalone/index_client
	@OBJECTS=$(OBJECTS) bench/index_scale.sh
bench-jobs:
	@deploy/install.sh build run bench gateway
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/index_client
	@KEYS=$(KEYS) ALL=$(ALL) bench/small_jobs.sh
bench-keyrings:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11 $(QUICK_CORE)
	@bench/keyrings.sh
bench-export:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/tests/standalone/key_generator
	@KEYS="$(KEYS)" bench/export.sh
FEATURE_BENCHES := $(addprefix bench-,sks gateway ha stc module containers)
$(FEATURE_BENCHES): bench-%:
	@deploy/install.sh build run bench $*
	@$(MAKE) -s -j$$(nproc) bench-build
	@set -e; for script in bench/$**.sh; do $$script; done
bench-build: programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-p11
bench-build: $(BUILD)/tests/standalone/ha_client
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
bench-peers:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-peers
	@bench/peers.sh
bench-plot:
	@deploy/install.sh build run bench
	@$(MAKE) -s -j$$(nproc) programs $(BUILD)/ringkeep-bench $(BUILD)/ringkeep-bench-peers
	@bench/plot.sh
.PHONY: bench-quick bench-audit bench-index bench-build compose-bench join-scale backup-scale bench-peers bench-plot \
  bench-export bench-jobs bench-keyrings bench-servers $(FEATURE_BENCHES)
