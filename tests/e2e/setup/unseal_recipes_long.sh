#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the recipes of docs/integrations/unseal-recipes.md: each unseals a member, but not while its server or token is gone.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "the recipes for unsealing" "they need root and an overlay file system"; e2e_finish; }
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
unset "${!VAULT_@}"
export no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
files=/etc/ringkeep/unseal tang_port=$((BASE + 40)) gateway_port=$((BASE + 41))
second() { DIR=$DIR/second BASE=$((BASE + 50)) "$@"; }
finish() { # keeps the exit status
    local code=$?
    stop_service
    [ ! -e "$DIR/tang.pid" ] || stop_tang
    second "$here/deploy/down.sh" >/dev/null 2>&1
    return "$code"
}
trap 'finish; e2e_end' EXIT

declare -A marks=([tang]=THUMBPRINT [token]=pkeyutl [transit]=unseal-m1) # other pages may name a way alike
recipe() { # recipe WAY: prints it with this test's servers
    "$here/tests/lib/docs_block.py" "[way $1]" "${marks[$1]}" |
        sed "s/tang.example.com/127.0.0.1:$tang_port/; s/THUMBPRINT/$(<"$DIR/thumbprint")/; s/gateway.example.com:8200/127.0.0.1:$gateway_port/"
}
choose() { for way; do recipe "$way"; done | install -m 644 /dev/stdin /etc/ringkeep/unseal.conf && set_up m1 co; } # choose WAY...
stays_sealed() { restart_sealed m1 && reports m1 "the way $1 fails" && member_is m1 sealed; }

start_tang() {
    socat "TCP-LISTEN:$tang_port,bind=127.0.0.1,reuseaddr,fork" "EXEC:/usr/libexec/tangd $DIR/tang" </dev/null >>"$DIR/tang.log" 2>&1 &
    echo $! >"$DIR/tang.pid"
    wait_ok 10 Tang tang-show-keys "$tang_port" >/dev/null
}
stop_tang() { kill "$(<"$DIR/tang.pid")" && rm "$DIR/tang.pid"; }
new_tang() { mkdir "$DIR/tang" && /usr/libexec/tangd-keygen "$DIR/tang" && start_tang && tang-show-keys "$tang_port" >"$DIR/thumbprint"; }

new_token() {
    install -d /etc/softhsm "$DIR/tokens" && echo "directories.tokendir = $DIR/tokens" >/etc/softhsm/softhsm2.conf &&
        printf token-pin >"$files/pin" && softhsm2-util --init-token --free --label unseal --pin token-pin --so-pin token-so-pin &&
        pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label unseal --pin token-pin \
            --keypairgen --key-type rsa:2048 --label unseal --id 01 --usage-decrypt
}

at_gateway() (
    # shellcheck disable=SC2317 # the recipe calls it
    ringkeep() { "$BUILD/ringkeep" "$@" --gateway gateway/gateway.conf; }
    cd "$DIR/second" && eval "$1"
)
new_application() {
    MEMBERS=1 second up && second gateway_up gateway "$gateway_port" &&
        at_gateway "$("$here/tests/lib/docs_block.py" 'ringkeep app add unseal-m1')" && cp "$DIR"/second/unseal-m1/{ca.crt,header} "$files"
}

t "one member is up" eval "MEMBERS=1 up && machine_member m1 && install -d -m 700 $files"

t "Tang is up" new_tang
t "setup accepts Clevis" choose tang
t "Tang unseals the member" unseals
t "without Tang it stays sealed, and status says why" eval 'stop_tang && stays_sealed tang'
t "it unseals when Tang returns" eval 'start_tang && unsealed_by_key m1 60'

t "a token has a key pair" new_token
t "setup accepts the token" choose token
t "the token unseals the member" unseals
mv "$DIR/tokens" "$DIR/unplugged" && mkdir "$DIR/tokens"
t "without the token it stays sealed, and status says why" stays_sealed token
mv "$DIR"/unplugged/* "$DIR/tokens"
t "it unseals when the token returns" unsealed_by_key m1 60

t "another cluster's gateway has the application" new_application
t "setup accepts the transit API" choose transit
t "the other cluster unseals the member" unseals
t "setup accepts all three ways together" choose tang token transit
t "the transit API alone suffices" eval "stop_tang && mv $DIR/tokens/* $DIR/unplugged && unseals"
t "the application is removed" at_gateway "ringkeep app remove unseal-m1 --transit"
t "the member then stays sealed, and status says why" stays_sealed transit
t "the CO unseals it by hand" admin m1 cluster unseal --co-pin-file "$(pin co)"
e2e_finish
