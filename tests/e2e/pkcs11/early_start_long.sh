#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# p11-kit and NSS programs start before their cluster, from read-only directories with a full, an empty or no slot list.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
export MEMBERS=1 WORKERS=1 SOFTHSM2_CONF=$DIR/softhsm.conf
t "a cluster of one is up" up
t "a key is generated" make_key early-key

# -- who writes the list --
mkdir ro modules nss
register() { admin m1 client register "$@" --po-pin-file "$(pin po)"; }
declare_clients() {
    printf '%s\n' '[cluster]' 'po_pin_file = secrets/po.pin' '[member m1]' 'socket = m1/ctl/admin.sock' '[keyring demo]' \
        '[client full]' 'directory = ro/full' 'keyring = demo' >clients.conf
    ./ringkeep --pins secrets/cores apply clients.conf "$@"
}
t "apply adds a client to an existing keyring" declare_clients
t "apply has saved its slots" mv ro/full/login.state.slots applied
t "the library saves the same list" eval './ringkeep --config ro/full/ringkeep.conf slots && cmp applied ro/full/login.state.slots'
rm ro/full/login.state.slots && cp -r ro/full ro/none
t "a dry run saves no list" eval 'declare_clients --dry-run && test ! -e ro/full/login.state.slots'
mkdir ro/full/login.state.slots
t "apply warns if it cannot save the list" refused_text 0 'cannot save the slot list.*Is a directory' declare_clients
rmdir ro/full/login.state.slots
t "apply completes a directory without a list" eval 'declare_clients && cmp applied ro/full/login.state.slots'
t "client register saves the list without the private key" eval 'register full ro/full/client.spki --out public && cmp applied public/login.state.slots'
t "a client is registered without a keyring" register empty --out ro/empty
t "it is assigned later" admin m1 keyring assign demo empty --po-pin-file "$(pin po)"

# -- the programs --
other=/usr/lib/softhsm/libsofthsm2.so
echo "directories.tokendir = $DIR/empty" >softhsm.conf
t "another token exists" softhsm2-util --init-token --free --label other-token --so-pin 1234 --pin 1234
echo "module: $MODULE" >modules/ringkeep.module && echo "module: $other" >modules/other.module
certutil -N -d sql:nss --empty-password && certutil -A -d sql:nss -n local -t C,, -i client/ca.crt
for library in "$MODULE" "$other"; do t "NSS gets ${library##*/}" modutil -force -dbdir sql:nss -add "${library##*/}" -libfile "$library"; done
mount --bind modules /usr/share/p11-kit/modules && mount --bind -o ro ro ro
trap 'umount "$DIR/ro"; e2e_end' EXIT
programs=()
start() { # NAME LIST SECONDS COMMAND...
    RINGKEEP_CONF=$DIR/ro/$2/ringkeep.conf timeout "${@:3}" >"$1.$2" 2>&1 </dev/null &
    programs+=($!)
}
list_tokens() {
    start p11-kit "$@" pkcs11-tool --module /usr/lib/*/p11-kit-proxy.so -L
    start NSS "$@" certutil -U -d sql:nss
}
list_keys() {
    PIN=$(<"$(pin demo)") start p11-kit "$1" 40 pkcs11-tool --module /usr/lib/*/p11-kit-proxy.so --token-label demo --login --pin env:PIN -O
    start NSS "$1" 40 certutil -K -d sql:nss -h demo -f "$(pin demo)"
}
printed() { cat "$2" && grep -q "$1" "$2"; }
all_print() { # TEXT DESCRIPTION
    local output
    wait "${programs[@]}"
    programs=()
    for output in {p11-kit,NSS}.{full,empty,none}; do t "${output%.*} $2 (list: ${output#*.})" printed "$1" "$output"; done
}
stop_member m1
list_tokens full 4 && list_tokens empty 9 && list_tokens none 25
start certificates full 26 certutil -L -d sql:nss -n local
start searches full 26 python3 "$here/tests/lib/unattended.py" "$MODULE" demo "$(pin demo)" load searches_fail
all_print other-token "shows the other token in time during an outage"
t "NSS finds its own certificate after at most one wait" printed CN= certificates.full
t "three searches wait only once" printed 'all failed' searches.full
list_keys full && list_keys none
sleep 6 # longer than the wait with an empty list
list_keys empty
sleep 2 # longer than the wait with saved slots
t "the cluster starts after the programs" up
all_print early-key "finds the key"
e2e_finish
