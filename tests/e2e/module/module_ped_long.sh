#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Key holders load and unload a module, also under an approval rule.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
both() { quorum "alice bob" "$@"; }
MEMBERS=1 t "a member is up" up
t "modules are on" set_policy_50 1
t "the probe module is built and signed" build_modules probe
t "three key holders get PED keys" token_holders alice bob carol
t "the PO is enrolled for PED authentication" enroll po --po-pin-file "$(pin po)"
t "the keyring's officers are enrolled for PED authentication" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the KRCO is activated" both role activate demo krco --new-pin-file "$(pin demo)"
t "the KRSO logs in" both ped login demo krso --out krso.pin
t "the PO's holders see the file's hash, and load it" refused_text 0 "$(sha256sum <probe.rkm | cut -c1-64)" \
    both module load demo --in probe.rkm --publisher publisher.pub --ped po --password-pin-file krso.pin
t "a key is bound to the module" user key create demo --label probe --module probe
t "the activated role calls the module" gives 01 probe c
t "an approval rule guards modules" both approval rule module 1 publisher.pub demo --ped po
t_output 1 'has 0 of' both module unload demo probe --ped po
t "the approver approves unloading the module" admin m1 approval approve "$(admin m1 approval list | grep -oE '[0-9a-f]{32}' | head -n 1)" --ssh-key publisher
t "the PO's holders unload the module" both module unload demo probe --ped po
t_output 0 unloaded admin m1 module list demo
e2e_finish
