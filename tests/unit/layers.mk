# SPDX-License-Identifier: Apache-2.0
# The archives that a unit test links, so that running one test builds only the layers below it. "tests" is the
# archive of fixtures, tests/lib.
LAYERS_base := host base
LAYERS_http := http base
LAYERS_proto := proto base
LAYERS_sks := tests sks proto base
LAYERS_keyring := keyring $(LAYERS_sks)
LAYERS_raft-glue := raft-glue $(LAYERS_keyring)
# The fixture of a cluster gives each member a core, through the daemon's port.
LAYERS_cluster := appliance hsm-sim host cluster $(LAYERS_raft-glue)
LAYERS_hsm-sim := hsm-sim host $(LAYERS_sks)
LAYERS_appliance := http $(LAYERS_cluster)
LAYERS_client := tests client-pkcs11 client proto base
LAYERS_cli := cli client-transit host $(LAYERS_client)
LAYERS_gateway := gateway http client-transit client proto host base

# Tests that also use other layers.
LAYERS_base_copied := $(LAYERS_hsm-sim)
LAYERS_proto_stc := client $(LAYERS_appliance)
LAYERS_store_blobs := hsm-sim
LAYERS_hsm_deaths := $(LAYERS_appliance)
LAYERS_kat_digest := client-pkcs11 client
LAYERS_kat_table := client-pkcs11 client

unit_directory = $(word 3,$(subst /, ,$(filter %/$(1).c,$(UNIT_SOURCES))))
unit_archives = $(call A,$(LAYERS_$(call unit_directory,$(1))) $(LAYERS_$(1)))
