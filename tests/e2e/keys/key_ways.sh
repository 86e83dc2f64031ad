#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Derived keys and stored copies under a key's guards, what `key config` names as not reached, and the Crypto User with
# a key's authorization data.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/signatures.sh
. "$here/tests/lib/signatures.sh"
cd "$DIR" && umask 077 || exit
MEMBERS=1 t "a member is up" up
t "a gateway is up" "$here/deploy/gateway.sh"
# shellcheck source=/dev/null
. gateway/env || e2e_finish
step() { states yields.py "$module" "$@"; }
config() { as_user key config demo "$@" 2>&1; }

# -- derived keys --
api() { curl -fsS --noproxy '*' -m 25 --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1"; }
signs() { echo "$1" >"$1" && api sign/tenants "{\"input\": \"$(base64 <"$1")\", \"context\": \"${2:-YQ==}\"}"; } # FILE [CONTEXT]
version() { as_user --json key show demo "tenants@$1" | jq -r .object; }
signed_by() { is "$(admin m1 --json audit search "key=$2" --signed "$1" | jq -r '[.documents[0].records[].object] | unique[]')" "$2"; }
t "a derived key signs before it is marked" eval 'api keys/tenants "{\"type\": \"ed25519\", \"derived\": true}" && signs early'
t "marking it names the keys that programs hold" refused_text 0 'note: the change does not reach keys that a program has derived' \
    config tenants --record-signatures on
t "the gateway signs in that context, and in another" eval 'signs first && signs second Yg=='
t "the record names the version" signed_by first "$(version 1)"
t "the record of the other context names it too" signed_by second "$(version 1)"
t "the search knows since when the key is marked" refused_text 8 "key=$(version 1) keyring=demo, marked since" admin m1 audit search --signed early
t "a new version signs" eval 'api keys/tenants/rotate {} && signs third'
t "it has inherited the mark" signed_by third "$(version 2)"
t "the key is disabled" config tenants --state disabled
t "the gateway stops signing in a context that it has used" refused_text 22 'error: 400' signs fourth
t "the key is enabled, and loses the mark" config tenants --state enabled --record-signatures off
t "it signs again" signs fifth
t "the search reports the gap" refused_text 3 "the mark of key $(version 2) was removed" admin m1 audit search --signed fifth

# -- stored copies --
copies() { config "${@:2}" >said && cat said && is "$(grep -c 'has another copy of this key' said)" "$1"; }
follow_advice() { sed -n 's/^  ringkeep //p' said | while read -ra words; do as_user "${words[@]}" || exit; done; }
t "two keys are created" eval 'as_user key create demo orders --type aes:256 && as_user key create demo other --type aes:256'
t "an application stores a copy of one" step demo store orders secret
t "the other has no copy" copies 0 other --deletion protect
t "the copied key is rotated" as_user key rotate demo orders
t "version 2 has no copy" copies 0 orders --state disabled --key-version 2
t "disabling the key names the copy of version 1" copies 1 orders --state disabled
t "the printed command works" follow_advice
t "it has disabled the copy" refused_text 0 '^state +disabled' as_user key show demo orders-copy-0
t "a stricter copy is not named" copies 0 orders --state decrypt-only
t "enabling names the copy that stays disabled" copies 1 orders --state enabled
t "protecting names the unprotected copy" copies 1 orders --deletion protect
t "the advice has only the option that the copy needs" grep -E '^  ringkeep key config demo [0-9a-f]{32} --deletion protect$' said
t "the copy becomes a version of a named key" as_user key rotate demo orders-copy-0
t "it is still named" copies 1 orders --deletion protect --state enabled
t "the printed commands work for that key" follow_advice
t "they have protected and enabled the copy" copies 0 orders --deletion protect --state enabled
t "a private key gets many copies" eval 'as_user key create demo --label tls --type ec:P-256 && step demo store tls private 22'
t "twenty are listed" copies 20 tls --state disabled
t "the rest is counted" grep '2 more copies were not reached' said
t "lifting a guard names nothing else" prints_no 'does not reach' config tls --state enabled
t "a key is created without a check value" step demo unchecked blank
t "its copies are named in general" refused_text 0 'the change does not reach stored copies, which cannot' config blank --state disabled
t "C_CopyObject obeys its template, or refuses with a code of its own" eval \
    'as_user key create demo off --type aes:256 && config off --state disabled && step demo templates off other'

# -- raw RSA --
t "a keyring allows raw RSA" new_keyring java raw_rsa=1
t "both keyrings get an RSA key" eval 'as_user key create java rsa --type rsa:2048 && as_user key create demo rsa --type rsa:2048'
t "decrypt-only warns there" refused_text 0 'still sign through raw decryption' as_user key config java rsa --state decrypt-only
t "it does not without the policy" prints_no raw config rsa --state decrypt-only

# -- the Crypto User and authorization data --
for name in first.pin cu.pin right.data wrong-{1..10}.data; do printf 'the content of %s' "$name" >"$name"; done
cu() { client --role cu --pin-file cu.pin "$@"; }
cu_signs() { cu sign demo owned --key-secret-file "$1.data" --in right.data --out signature; }
guesses() { for n; do refused_text 4 "$((10 - n)) attempts? left, then further attempts are delayed" cu_signs "wrong-$n" || return; done; }
t "the keyring gets a CU" eval 'as_user role set demo cu --new-pin-file first.pin &&
    client keyring password demo --role cu --pin-file first.pin --new-pin-file cu.pin'
t "a key gets authorization data" eval 'as_user key create demo --label owned --type ec:P-256 &&
    as_user key assign demo owned --new-key-secret-file right.data'
t "the CU cannot sign without it" refused 4 cu sign demo owned --in right.data --out signature
t "the CU signs with it" cu_signs right
t "the CU signs with it through PKCS#11" eval 'sed "/^\[client/a role = cu" client/ringkeep.conf >client/cu.conf &&
    RINGKEEP_CONF=client/cu.conf step demo authorized owned cu.pin right.data'
t "the CU cannot change the data" refused_text 1 'role' cu key assign demo owned --key-secret-file right.data --new-key-secret-file wrong-1.data
t "the CU cannot remove the data" refused_text 1 'role' cu key assign demo owned --key-secret-file right.data
t "the CU's failures count" guesses {1..9}
t "key show has the attempts left" refused_text 0 '^tries_left +1' as_user key show demo owned
t "the tenth starts a delay" refused_text 4 'next attempt in 2 seconds' cu_signs wrong-10
t "the CU signs after those seconds" eval 'sleep 2 && cu_signs right'
e2e_finish
