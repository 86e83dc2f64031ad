# SPDX-License-Identifier: Apache-2.0
# Targets that install, package and cross-build.

## Install
##   make install [PREFIX=/usr/local] [DESTDIR=]
##   make install-client             the same for only the command line and the libraries
##   make install-export             install ringkeep-export, which `make install` leaves out
##   make dist [SIGNING_KEY=FILE]    source, client, server and export archives with checksums, in build/dist
##   make dist WITH_WINDOWS=yes      also a zip archive of the Windows client
##   make deb [REVISION=1]           Debian packages, in build/deb
##   make deb SIGNING_KEY=NAME       also an apt repository in build/deb/apt, signed with this OpenPGP key
##   make docs                       the manual as a searchable site, in build/docs
##   make arm64                      cross-build into build/arm64
##   make windows [WINDOWS_OPT=-O0]  cross-build the PKCS#11 DLL and ringkeep.exe into build/windows

PREFIX ?= /usr/local
# Where p11-kit looks: the distribution's directories for PREFIX=/usr, the administrator's for
# /usr/local. With any other PREFIX the files stay below it, where p11-kit does not look.
ifeq ($(PREFIX),/usr)
P11_MODULES ?= $(shell pkg-config --variable=p11_module_path p11-kit-1)
P11_CONFIGS ?= $(shell pkg-config --variable=p11_module_configs p11-kit-1)
else
P11_MODULES ?= $(PREFIX)/lib/pkcs11
P11_CONFIGS ?= $(if $(filter /usr/local,$(PREFIX)),/etc,$(PREFIX)/etc)/pkcs11/modules
endif
# Debian's zsh searches site-functions only below /usr/local.
ZSH_COMPLETIONS ?= $(PREFIX)/share/zsh/$(if $(and $(filter /usr,$(PREFIX)),$(wildcard /etc/debian_version)),vendor-completions,site-functions)
# For applications and for the service manager.
LIBDIR ?= $(PREFIX)/lib
UNITS ?= $(PREFIX)/lib/systemd/system
DOCS := $(PREFIX)/share/doc/ringkeep
MONITORING := $(wildcard deploy/monitoring/alerts.yml deploy/monitoring/dashboard.json)
SNMP := $(filter %-snmp,$(PROGRAMS))
PROTOBUF_LICENSE := $(firstword $(wildcard /usr/share/doc/libprotobuf-c-dev/copyright /usr/share/licenses/protobuf-c/LICENSE))
install-client: client
	install -d $(DESTDIR)$(PREFIX)/bin $(DESTDIR)$(PREFIX)/include $(DESTDIR)$(LIBDIR)/pkgconfig $(DESTDIR)$(P11_MODULES) $(DESTDIR)$(P11_CONFIGS)
	install -m 755 $(LINKED)/ringkeep $(DESTDIR)$(PREFIX)/bin
	install -m 644 $(LINKED)/libringkeep.so.0 $(DESTDIR)$(LIBDIR)
	ln -sf libringkeep.so.0 $(DESTDIR)$(LIBDIR)/libringkeep.so
	install -m 644 $(LINKED)/libringkeep-pkcs11.so $(DESTDIR)$(P11_MODULES)
	install -m 644 client/include/*.h $(DESTDIR)$(PREFIX)/include
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/ringkeep/sdk client/sdk/Makefile client/sdk/ringkeep_fm.h
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/ringkeep/sdk/examples examples/modules/*.c
	install -d $(DESTDIR)$(DOCS)/examples
	sed 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@MODULES@|$(P11_MODULES)|; s|@VERSION@|$(shell cat VERSION)|' deploy/package/ringkeep.pc.in >$(DESTDIR)$(LIBDIR)/pkgconfig/ringkeep.pc
	sed 's|@MODULES@|$(P11_MODULES)|' deploy/package/ringkeep.module.in >$(DESTDIR)$(P11_CONFIGS)/ringkeep.module
	install -d $(DESTDIR)$(UNITS)
	sed 's|@BIN@|$(PREFIX)/bin|' deploy/package/ringkeep-agent@.service.in >$(DESTDIR)$(UNITS)/ringkeep-agent@.service
	install -m 644 examples/*.c examples/*.h examples/cluster.conf examples/ringkeep-sync.* deploy/package/client.conf.example $(DESTDIR)$(DOCS)/examples
	install -d $(DESTDIR)$(PREFIX)/share/man/man1 $(DESTDIR)$(PREFIX)/share/bash-completion/completions
	$(LINKED)/ringkeep manual >$(DESTDIR)$(PREFIX)/share/man/man1/ringkeep.1
	$(LINKED)/ringkeep manual bash >$(DESTDIR)$(PREFIX)/share/bash-completion/completions/ringkeep
	install -d $(DESTDIR)$(ZSH_COMPLETIONS) $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d
	$(LINKED)/ringkeep manual zsh >$(DESTDIR)$(ZSH_COMPLETIONS)/_ringkeep
	$(LINKED)/ringkeep manual fish >$(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/ringkeep.fish
	install -D -m 644 LICENSE $(DESTDIR)$(DOCS)/licenses/ringkeep
	install -m 644 NOTICE $(DESTDIR)$(DOCS)
	$(if $(PROTOBUF_LICENSE),install -m 644 $(PROTOBUF_LICENSE) $(DESTDIR)$(DOCS)/licenses/protobuf-c)
install: programs install-client
	install -d $(DESTDIR)$(PREFIX)/sbin $(DESTDIR)$(PREFIX)/libexec/ringkeep
	install -m 755 $(LINKED)/ringkeepd $(LINKED)/ringkeep-run $(LINKED)/ringkeep-hsm $(MODULE_RUNNER) $(LINKED)/ringkeep-people $(DESTDIR)$(PREFIX)/libexec/ringkeep
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/libexec/ringkeep/development $(LINKED)/development/ringkeep-hsm
	ln -sf ../ringkeepd $(DESTDIR)$(PREFIX)/libexec/ringkeep/development/ringkeepd
	ln -sf ../../bin/ringkeep $(DESTDIR)$(PREFIX)/libexec/ringkeep/ringkeep-shell
	$(if $(CRYPTO_MB_MADE),install -m 644 $(CRYPTO_MB)/usr/lib/$(MACHINE)-linux-gnu/libcrypto_mb.so.11 $(DESTDIR)$(PREFIX)/libexec/ringkeep)
	install -m 644 deploy/package/ringkeepd.conf.example $(DESTDIR)$(DOCS)/examples
	install -d $(DESTDIR)$(UNITS) $(DESTDIR)$(PREFIX)/lib/sysusers.d
	for unit in ringkeep ringkeep-authorize ringkeep-tamper@ ringkeep-people; do sed 's|@LIBEXEC@|$(PREFIX)/libexec/ringkeep|g; s|@BIN@|$(PREFIX)/bin|; s|@DOC@|$(DOCS)|' \
	  deploy/package/$$unit.service.in >$(DESTDIR)$(UNITS)/$$unit.service; done
	install -m 755 deploy/package/ringkeep-tamper $(DESTDIR)$(PREFIX)/libexec/ringkeep
	install -m 644 deploy/package/ringkeep-people.path $(DESTDIR)$(UNITS)
	install -m 644 deploy/package/ringkeep-people.sshd.conf $(DESTDIR)$(DOCS)/examples
	sed -i 's|/usr/libexec/|$(PREFIX)/libexec/|' $(DESTDIR)$(DOCS)/examples/ringkeep-people.sshd.conf
	install -m 644 deploy/package/ringkeep.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep.conf
	deploy/package/install-docs.sh $(DESTDIR)$(DOCS)
	install -m 644 $(RAFT)/raft/debian/copyright $(DESTDIR)$(DOCS)/licenses/libraft
	install -m 644 $(RAFT)/raft/LICENSE $(DESTDIR)$(DOCS)/licenses/libraft-LGPL-3
	$(if $(MODULE_RUNNER),install -m 644 $(firstword $(wildcard /usr/share/doc/wabt/copyright) LICENSE) $(DESTDIR)$(DOCS)/licenses/wabt)
	install -m 644 $(LLHTTP_DIR)/usr/share/doc/libllhttp-dev/copyright $(DESTDIR)$(DOCS)/licenses/llhttp
	$(if $(CRYPTO_MB_MADE),install -m 644 $(CRYPTO_MB)/usr/share/doc/libcrypto-mb11/copyright $(DESTDIR)$(DOCS)/licenses/crypto-mb)
	install -m 755 examples/rest.sh examples/rest.py $(DESTDIR)$(DOCS)/examples
	cp -r examples/ansible examples/kubernetes $(DESTDIR)$(DOCS)/examples
	install -d $(DESTDIR)$(DOCS)/examples/rsyslog
	install -m 644 deploy/package/rsyslog/*.conf $(DESTDIR)$(DOCS)/examples/rsyslog
	$(if $(MONITORING),install -m 644 $(MONITORING) $(DESTDIR)$(DOCS)/examples)
	$(if $(SNMP),$(MAKE) -s install-snmp)
install: install-gateway
install-gateway: programs
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/bin $(LINKED)/ringkeep-gateway
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/man/man8 deploy/package/ringkeep-gateway.8
	install -D -m 644 -t $(DESTDIR)$(DOCS)-gateway deploy/package/gateway.conf.example
	install -m 755 examples/kmip_export.py $(DESTDIR)$(DOCS)-gateway
	install -D -m 644 $(LLHTTP_DIR)/usr/share/doc/libllhttp-dev/copyright $(DESTDIR)$(DOCS)-gateway/licenses/llhttp
	install -D -m 644 deploy/package/ringkeep-gateway.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep-gateway.conf
	install -d $(DESTDIR)$(UNITS)
	sed 's|@BIN@|$(PREFIX)/bin|' deploy/package/ringkeep-gateway.service.in >$(DESTDIR)$(UNITS)/ringkeep-gateway.service
# Only if its libraries are installed (see build.mk).
install-snmp:
	install -d $(DESTDIR)$(PREFIX)/sbin $(DESTDIR)$(PREFIX)/share/snmp/mibs $(DESTDIR)$(DOCS)/examples $(DESTDIR)$(PREFIX)/share/man/man8
	install -m 644 deploy/package/ringkeep-snmp.8 $(DESTDIR)$(PREFIX)/share/man/man8
	install -m 755 $(SNMP) $(DESTDIR)$(PREFIX)/sbin
	install -m 644 deploy/monitoring/RINGKEEP-MIB.txt $(DESTDIR)$(PREFIX)/share/snmp/mibs
	install -m 644 deploy/package/snmpd.conf $(DESTDIR)$(DOCS)/examples
	install -m 644 deploy/package/ringkeep-snmp.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/ringkeep-snmp.conf
	sed 's|@SBIN@|$(PREFIX)/sbin|; s|@DOC@|$(DOCS)|' deploy/package/ringkeep-snmp.service.in >$(DESTDIR)$(UNITS)/ringkeep-snmp.service
# It needs no build, and belongs on no member.
install-export:
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/bin export/ringkeep-export
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/ringkeep-export/ringkeep_export export/ringkeep_export/*.py
	install -m 644 VERSION examples/openbao_import.sh $(DESTDIR)$(PREFIX)/share/ringkeep-export
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/man/man1 deploy/package/ringkeep-export.1
	install -m 755 examples/pkcs11_import.py examples/decrypt_exported.py $(DESTDIR)$(PREFIX)/share/ringkeep-export
	install -d $(DESTDIR)$(DOCS)-export
	for page in operations/leaving.md reference/ciphertexts.md; do \
	  sed -E 's/\[([^]]*)\]\([^)#][^)]*\)/\1/g' docs/$$page >$(DESTDIR)$(DOCS)-export/$${page#*/} || exit; done
deb:
	@deploy/install.sh build run deb docs $(if $(SIGNING_KEY),repository)
	@$(if $(SIGNING_KEY),deploy/package/repository.sh)
	@echo "building" && $(MAKE) -s -j$$(nproc) programs
	@deploy/package/build.sh
	@$(if $(SIGNING_KEY),deploy/package/repository.sh build/deb)
dist:
	@deploy/install.sh build dist docs
	@deploy/package/dist.sh
docs:
	@deploy/install.sh docs
	@deploy/site/build.sh build/docs
	@echo "open file://$(CURDIR)/build/docs/index.html"
# deploy/package/dist.sh fills the directory `static`, whose archives take precedence over shared libraries, and reads the maps.
# Dropping unused sections removes the only call of libstdc++ that needs glibc 2.36.
ifdef PORTABLE
$(PROGRAMS) $(LIBRARIES): private LDFLAGS += -L$(LINKED)/static -s -Wl,--gc-sections,-Map=$(LINKED)/maps/
$(LINKED)/development/ringkeep-hsm: private LDFLAGS += -Wl,-Map=$(LINKED)/maps/development.map
endif
# Debug information names the build directory. If only dh_strip removed it, the build ID would still depend on it.
ifdef DEB_LINKED
$(PROGRAMS) $(LIBRARIES): private LDFLAGS += $(if $(filter nostrip,$(DEB_BUILD_OPTIONS)),,-s) -Wl,-Map=$@.map
endif
arm64:
	@deploy/install.sh build arm64
	@deploy/toolchain/sysroot.sh arm64
	@$(MAKE) -s -j$$(nproc) MODE=arm64 programs
windows:
	@deploy/install.sh build windows
	@$(MAKE) -s -j$$(nproc) MODE=windows windows-programs
.PHONY: install install-client install-gateway install-snmp install-export deb dist docs arm64 windows
