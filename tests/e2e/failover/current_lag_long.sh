#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What is created at m1 exists at once for running processes at m3, although the store of m3 lags: modules, slots, roles,
# console accounts, KMIP objects and KMS keys. A store that stalls for longer serves no destroyed key.
# Without a majority, misses do not wait.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
command -v strace >/dev/null && [ "$(id -u)" -eq 0 ] || { skip "a lagging store" "it takes root and strace"; exit 0; }
cd "$DIR" || exit 1
with_rest
t "a cluster of three is up" up
clients_at m1 m3
confine() { # CLIENT: it cannot leave m3 for a faster member
    AS=$1 user key list demo &&
        sed -i -e '/^member = /d' -e "s/^id = .*/&\ndiscovery = no\nmember = $(member_field m3 address)/" "$1/ringkeep.conf"
}
t "the client of m3 is confined to it" confine at-m3
gateway_at() { # NAME PORT MEMBER
    gateway_configure "$1" "$2" && sed -i "s|^client = .*|client = $(at "$3")|" "$1/gateway.conf" && both_up "$1" "$2"
}
t "a gateway uses m1" gateway_at gateway $((BASE + 8200)) m1
t "a gateway uses m3" gateway_at gateway2 $((BASE + 8210)) m3
t "modules are built" build_modules probe ascii
t "modules are enabled" set_policy_50 1
t "an STC client of m3 is registered" po client register secure --out "$DIR/secure" --affinity at-m3 --stc --keyring demo --pin-file "$(pin demo)"
t "it is confined too" confine secure
worker plain "$(at m3)"
worker stc "$DIR/secure/ringkeep.conf"
gateway_worker writer gateway
gateway_worker reader gateway2

# lagging WRITE READ...: m3 stores nothing from before the function WRITE until LAG seconds after READ has begun.
lagging() {
    local tracer timer code=0 calls=pwrite64,pwritev,writev
    wait_ok 20 "m3" responds 200 m3 ready || return
    : >tracer.log
    strace -o /dev/null -f -p "$(daemon_pid m3)" -P m3/store/*/data.mdb -e "trace=$calls" -e "inject=$calls:delay_enter=300s" 2>tracer.log &
    tracer=$!
    wait_ok 10 "strace" grep -q attached tracer.log && "$1" || code=1
    (sleep "${LAG:-0.4}" && kill "$tracer") &
    timer=$!
    "${@:2}" || code=1
    wait "$timer" "$tracer"
    return "$code"
}

for row in plain:probe stc:ascii; do
    name=${row%:*} module=${row#*:}
    load_module() { load "$module.rkm"; }
    t "$name: a module that was not loaded is absent" says "$name" False has_module "$module"
    t "$name: a new module is found" lagging load_module says "$name" True has_module "$module"
done

worker officer "$(at m1)"
shared() { ask officer make doomed && says plain True find doomed && says plain True signs doomed; }
t "an application at m3 uses a key" shared
destroy() { says officer True destroy doomed && sleep 5; } # the promised time
LAG=1.5 t "m3 does not use that key once it is destroyed, although its store has stalled" lagging destroy says plain False signs doomed

t "a keyring is created" admin m1 keyring create other --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
assign() { po keyring assign other at-m3; }
LAG=1.5 t "a new slot is listed, although that takes more than a second" lagging assign says plain 2 slots

add_user() {
    AS=at-m1 user role set demo cu --new-pin-file "$(pin co)" &&
        "$BUILD/ringkeep" --config "$(at m1)" keyring password demo --role cu --pin-file "$(pin co)" --new-pin-file "$(pin po)"
}
t "the keyring has no Crypto User" says plain False has_crypto_user "$(pin po)"
t "a new role of the keyring is found" lagging add_user says plain True has_crypto_user "$(pin po)"

t "an account is created" po account create mia monitor
key=$(openssl x509 -in client/client.crt -noout -pubkey | openssl pkey -pubin -outform DER | sha256sum | cut -d' ' -f1)
add_key() { po account add-key mia "$key"; }
signs_in() {
    responds "$1" m3 console/sign-in '' --cert client/client.crt --key client/client.key -H 'Content-Type: application/json' -d '{"certificate": true}'
}
t "the console refuses an unknown certificate" signs_in 401
t "a new certificate signs in" lagging add_key signs_in 200

add_role() { says writer 204 status auth/approle/role/new '{}'; }
t "AppRole is enabled" says writer 204 status sys/auth/approle '{"type":"approle"}'
t "the gateway lacks a role" says reader 404 status auth/approle/role/new
t "a new role of the gateway is found" lagging add_role says reader 200 status auth/approle/role/new

create() { ask writer create "$by"; }
gets() { says reader True exists "$answer"; }
for by in name group; do
    t "KMIP locates nothing by $by" says reader 0 locate "$by" "$by"
    t "KMIP locates a new key by $by" lagging create says reader 1 locate "$by" "$by"
done
by=id t "KMIP finds a new key by its identifier" lagging create gets

new_key() { says writer 200 status transit/keys/etcd '{}' && ask writer kms_encrypt; }
new_version() { says writer 200 status transit/keys/etcd/rotate '{}' && ask writer kms_encrypt; }
decrypts() { says reader 0 kms_decrypt "$answer"; }
t "KMS decrypts with a new key" lagging new_key decrypts
t "KMS decrypts with a new version" lagging new_version decrypts

t "m1 stops" stop_member m1
t "m2 stops" stop_member m2
t "without a majority, a module is still absent" says stc False has_module absent
t "slots are listed" says plain 2 slots
t "the console signs in" signs_in 200
misses_do_not_wait reader
t "KMIP still locates a key" says reader 1 promptly locate group group
t "KMS does not wait for an unknown version" says reader 14 promptly kms_decrypt "vault:v9:$(printf 'A%.0s' {1..40})" any
t "transit does not wait for an unknown version" says reader 503 promptly status transit/encrypt/etcd '{"plaintext":"YQ==","key_version":9}'
t "m3 stops" stop_member m3
start_member m3
t "m3 returns alone, and sealed" wait_ok 30 "m3" responds 503 m3 ready
t "REST shows its status" responds 200 m3 api/v1/status "" --cert client/client.crt --key client/client.key
e2e_finish
