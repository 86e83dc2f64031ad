# SPDX-License-Identifier: Apache-2.0
# MODE=windows: the applications that tests/windows runs.
CONFORMANCE_SOURCES := $(filter-out %/conf_fork.c %/conf_daemon.c %/system.c,$(wildcard tests/conformance/*.c)) tests/windows/no_fork.c
$(BUILD)/conformance.exe: $(call windows_objects,$(CONFORMANCE_SOURCES))
$(BUILD)/signer.exe: $(OBJ)/tests/windows/signer.o
$(BUILD)/round_trips.exe: $(OBJ)/tests/windows/round_trips.o
$(BUILD)/conformance.exe $(BUILD)/signer.exe $(BUILD)/round_trips.exe: $(OBJ)/tests/windows/system.o
	$(CC) $(LDFLAGS) -o $@ $^ -lpthread -lws2_32
$(BUILD)/imitated.exe: $(OBJ)/tests/windows/imitated.o $(OBJ)/library.a
	$(CC) $(LDFLAGS) $(patsubst %,-Xlinker --wrap=__imp_%,GetSecurityInfo GetProcAddress WSAIoctl setsockopt getsockopt) -o $@ $^ $(LIBS_WINDOWS)
$(BUILD)/signer-linux: tests/windows/signer.c tests/conformance/system.c | $(BUILD)/compile.flags
	gcc $(WARN) -I. -isystem /usr/include/p11-kit-1 -o $@ $^
$(BUILD)/go/bcryptprimitives.dll: $(OBJ)/tests/windows/process_prng.o
	@mkdir -p $(@D)
	$(CC) $(LDFLAGS) -shared -o $@ $^ -lbcrypt
$(BUILD)/go/signer.exe: $(addprefix tests/clients/go/,signer.go go.mod go.sum build.sh)
	GOOS=windows GOARCH=amd64 CC=$(HOST)-gcc tests/clients/go/build.sh $@

.PHONY: windows-tests-build
windows-tests-build: $(addprefix $(BUILD)/,conformance.exe signer.exe round_trips.exe imitated.exe signer-linux go/signer.exe go/bcryptprimitives.dll)
	@deploy/toolchain/windows-library.sh opensc
