#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `apply` declares the Crypto User, who then creates and unwraps session keys.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
start_empty 1
new_pin cu.pin
{ declare_members prod m1 && declare_client && echo 'role = CU'; } | sed '/^pin_file/a cu_pin_file = secrets/cu.pin' >wanted.conf
while IFS='|' read -r name script message; do
    t "$name is refused" refused_text 2 "$message" edited "$script"
done <<'EOF'
an unknown role|s/= CU/= krso/|role must be cu, lco or krco
a role without a directory|s/^directory.*/public_key = wanted.conf/|a role needs a directory
a role without a password|/^cu_pin/d|has a role that keyring demo lacks; add cu_pin_file
a role without an officer|s/^pin_file/initial_&/|'role set' on keyring demo needs its pin_file
the officer's password for the role|s/cu\.pin/demo.pin/|give the role its own
EOF
all='init,cluster create,client register,keyring create,keyring assign,keyring password,role set,keyring password,role set'
t "a dry run lists the steps" runs "$all" apply --dry-run
t "the steps are taken" runs "$all" apply
t "the client has the role, and logs in again by itself" is "$(grep -cxE 'role = cu|relogin = yes' client/ringkeep.conf)" 2
t "a second run changes nothing and needs no password" runs '' edited '/pin_file/d'
t "a password in use stays" runs '' edited 's/cu\.pin/wrong.pin/'
t "an LCO is added later" runs 'role set,keyring password' edited '/^pin_file/a lco_pin_file = secrets/wrong.pin'
t "a client's role is not replaced" refused_text 6 'remove that line, or declare that role' edited 's/= CU/= lco/'

officer() { client --role krco --pin-file "$(pin demo)" "$@"; }
t "the officer wraps a key" wrap_data officer demo
t "session keys work, but unwrapping names its policy" refused_text 1 'C_UnwrapKey: CKR_ACTION_PROHIBITED.*cu_unwrap=1' \
    session_keys client/ringkeep.conf demo "$(pin cu)"
t "the policy is declared" runs 'policy set' edited '/^pin_file/a policy = cu_unwrap=1'
t "the CU unwraps" session_keys client/ringkeep.conf demo "$(pin cu)"
t "the client gets an STC identity" client stc register demo own client/client.crt --pin-file "$(pin demo)"
sed -i '/^\[client/a stc = yes' client/ringkeep.conf
t "all of it works through a Secure Trusted Channel" session_keys client/ringkeep.conf demo "$(pin cu)"
t "nothing was stored" is "$(officer key list demo --json | jq -c '[.rows[].label] | sort')" '["data","kek"]'
e2e_finish
