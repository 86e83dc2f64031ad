# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests and the benchmark of functionality modules. They work in $DIR.
unset SSH_AUTH_SOCK
sources=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
user() { "$BUILD/ringkeep" --config "$DIR/${AS:-client}/ringkeep.conf" --pin-file "$DIR/secrets/demo.pin" "$@"; }
po() { admin "${AT:-m1}" "$@" --po-pin-file "$DIR/secrets/po.pin"; }
set_policy_50() { local m; for m in $(members); do admin "$m" policy set --policy "50=$1" --so-pin-file "$DIR/secrets/so-$m.pin" || return; done; }
sign_module() { "$BUILD/ringkeep" module sign "$1" "$2" --in "$1.wasm" --out "$1.rkm" --ssh-key publisher "${@:3}"; }
build_modules() { # NAME...: builds each module and signs it as version 1 into NAME.rkm
    local name
    ssh-keygen -q -N '' -t ed25519 -f publisher || return
    for name; do
        MAKEFLAGS='' make -s -f "$sources/client/sdk/Makefile" VPATH="$sources/examples/modules:$sources/tests/modules" CFLAGS='-O2 -Wall -Wextra -Werror' \
            "$name.wasm" && sign_module "$name" 1 || return
    done
}
load() { po module load demo --in "$1" --publisher "${PUBLISHER:-publisher.pub}" --password-pin-file "$DIR/secrets/${KRSO:-demo}.pin"; }
# install_module NAME [KEY_TYPE]: loads the module, and generates a key of the same name that is bound to it.
install_module() { load "$1.rkm" && user key create demo --label "$1" --module "$1" --type "${2:-ec:P-256}"; }
add_client() { po client register "$1" --out "$DIR/$1" && po keyring assign demo "$1"; }
# call MODULE INPUT [ARGUMENT...]: calls the module with $KEY, or by default with the key of the same name.
call() { printf %s "$2" >"input.$BASHPID" && user module call demo "$1" "${KEY:-$1}" --in "input.$BASHPID" "${@:3}"; }
gives() { is "$(call "${@:2}")" "$1"; }
# repeated SIZE TEXT: prints in hex the state that the probe module stores for the input "zSIZE TEXT".
repeated() { python3 -c 'import sys; n = int(sys.argv[1]); print((sys.argv[2] * n)[:n].encode().hex())' "$@"; }
module_pids() { pgrep -P "$(member_pid "$1")" -x ringkeep-module; }
key_id() { user --json key show demo "$1" | json 'd["object"]'; }
second() { /usr/bin/python3 "$sources/tests/lib/module.py" "$@"; }
# drive KEY MODULE|- LETTER SECONDS DEPTH [DAEMON_PIDS CORE_PIDS]: see bench/module_main.c.
drive() { "$BUILD/ringkeep-bench-module" "$DIR/${AS:-client}/ringkeep.conf" demo "$DIR/secrets/demo.pin" "${@:1:5}" "${6:-$$}" "${7:-$$}"; }
