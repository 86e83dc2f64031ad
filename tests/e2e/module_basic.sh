#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Functionality modules on one member: loading, the payment example, PKCS#11 and failing modules.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
MEMBERS=1 t "a member is up" up
t "the SDK builds modules, and they are signed" build_modules payment probe
t "a second implementation writes the same file" cmp payment.rkm <(second pack payment 1 payment.wasm publisher)
t "modules are off by default" refused_text 1 'policy 50=1' load payment.rkm
t "HSM policy 50 enables them" set_policy_50 1
t "an unsigned module is refused" refused_text 1 'not signed' load payment.wasm
cp payment.rkm altered && flip_byte altered 200
t "so is altered code" refused_text 1 'altered after signing' load altered
cp payment.rkm altered && flip_byte altered 40
t "and an altered version" refused_text 1 'signature is invalid' load altered
KRSO=po t "the PO alone cannot load" refused_text 4 'KRSO login' load payment.rkm
t "nor can the KRSO with the CO" refused 4 admin m1 module load demo --in payment.rkm --publisher publisher.pub \
    --po-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "no key is bound to an unknown module" refused_text 5 'no module of this name' user key generate demo --module payment
t "both officers load the example" install_module payment
t "show has its hash" refused_text 0 "$(sha256sum <payment.wasm | cut -c1-64)" admin m1 module show demo payment

user key export-public demo payment --out public.pem >/dev/null
verifies() { second der signature >signature.der && printf %s "$1" | openssl dgst -sha256 -verify public.pem -signature signature.der; }
pays() { call payment "$1" --out signature && verifies "$1"; }
p11_pays() {
    printf %s "$1" >order && RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
        --login --pin "$(cat "$(pin demo)")" --sign --mechanism 0xd24b0070 --input-file order --output-file signature && verifies "$1"
}
while [ $((EPOCHSECONDS % 86400)) -gt 86380 ]; do nap 1; done # the limit is per day
t "it signs a small payment" pays '60000 to alice'
t "and refuses one that passes the day's limit" refused_text 1 'module payment refused: .*daily limit' call payment '40001 to bob'
t "a retry is not counted twice" pays '60000 to alice'
t "a PKCS#11 application signs through it" p11_pays '40000 to bob'
t "and is refused by it" refused_text 1 '0x200' p11_pays '1 to carol'
t "the key refuses direct use" refused_text 1 'bound to a module' user sign demo payment --in order --out direct
t "code and state are not listed" is "$(user --json key list demo | json 'len(d["rows"])')" 2
cp payment.rkm old.rkm
t "version 2 is signed" sign_module payment 2
t "and loaded" load payment.rkm
t "the older one is refused" refused_text 1 'version 1 is not newer' load old.rkm

t "a misbehaving module is loaded" install_module probe
t "it counts" gives 01 probe c
for row in 't:trap: unreachable' 'l:out of fuel' 'r:call stack exhausted' 'h:too many requests' 'p:outside its memory' 'o:size limit' 'b:size limit'; do
    t "one call fails: $row" refused_text 1 "module probe failed: .*${row#*:}" call probe "${row%%:*}"
done
t "a refusal is final, and its text printable" refused_text 1 'refused: no\?\[0m' call probe n
t "a key that was not named is out of reach" refused_text 2 'did not name' call probe 1
KEY=payment t "and so is another module's key" refused_text 1 'bound to a module' call probe s
t "none of that changed the state" gives 02 probe c
for round in 1 2; do t "memory is fresh in call $round" gives 00 probe f; done
t "it grows to 16 MiB, and no further" gives 01 probe g
e2e_finish
