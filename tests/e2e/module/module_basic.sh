#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Functionality modules on one member: loading, the payment example, PKCS#11 and failing modules.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
MEMBERS=1 t "a member is up" up
t "the SDK builds modules, and they are signed" build_modules payment probe
t "the independent implementation packs an identical module file" cmp payment.rkm <(second pack payment 1 payment.wasm publisher)
t "modules are off by default" refused_text 1 'policy 50=1' load payment.rkm
t "HSM policy 50 enables modules" set_policy_50 1
t "an unsigned module is refused" refused_text 1 'not signed' load payment.wasm
cp payment.rkm altered && flip_byte altered 200
t "a module with altered code is refused" refused_text 1 'altered after signing' load altered
cp payment.rkm altered && flip_byte altered 40
t "a module with an altered version is refused" refused_text 1 'signature is invalid' load altered
KRSO=po t "loading a module fails without the KRSO password" refused_text 4 'KRSO login' load payment.rkm
t "loading a module fails with the CO password instead of the PO password" refused 4 admin m1 module load demo --in payment.rkm --publisher publisher.pub \
    --po-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "a key cannot be bound to an unknown module" refused_text 5 'no module of this name' user key create demo --label bound --module payment
t "the PO and the KRSO load the payment module" install_module payment
t "module show prints the hash of the code" refused_text 0 "$(sha256sum <payment.wasm | cut -c1-64)" admin m1 module show demo payment
t "a module's new key is unused" refused_text 0 '^last_used +never' user key show demo payment

user key export-public demo payment --out public.pem >/dev/null
verifies() { second der signature >signature.der && printf %s "$1" | openssl dgst -sha256 -verify public.pem -signature signature.der; }
pays() { call payment "$1" --out signature && verifies "$1"; }
p11_pays() {
    printf %s "$1" >order && RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
        --login --pin "$(cat "$(pin demo)")" --sign --mechanism 0xd24b0070 --input-file order --output-file signature && verifies "$1"
}
while [ $((EPOCHSECONDS % 86400)) -gt 86380 ]; do nap 1; done # the daily limit resets at midnight UTC
t "the payment module signs a small payment" pays '60000 to alice'
t "the payment module refuses a payment that exceeds the daily limit" refused_text 1 'module payment refused: .*daily limit' call payment '40001 to bob'
t "a retried payment is not counted twice" pays '60000 to alice'
t "a PKCS#11 application signs through the payment module" p11_pays '40000 to bob'
t "a PKCS#11 payment over the limit is refused" refused_text 1 '0x200' p11_pays '1 to carol'
t "a key bound to a module cannot be used directly" refused_text 1 'bound to a module' user sign demo payment --in order --out direct
t "key list hides the module's code and state" is "$(user --json key list demo | json 'len(d["rows"])')" 2
cp payment.rkm old.rkm
t "version 2 of the module is signed" sign_module payment 2
t "version 2 of the module is loaded" load payment.rkm
t "loading an older module version is refused" refused_text 1 'version 1 is not newer' load old.rkm

t "a misbehaving module is loaded" install_module probe
t "the probe module increments its counter" gives 01 probe c
for row in 't:trap: unreachable' 'l:out of fuel' 'r:call stack exhausted' 'h:too many requests' 'p:outside its memory' 'o:size limit' 'b:state exceeds the size limit of 16384 bytes'; do
    t "a faulty module call fails with its cause: $row" refused_text 1 "module probe failed: .*${row#*:}" call probe "${row%%:*}"
done
t "a module's refusal is reported with control characters replaced" refused_text 1 'refused: no\?\[0m' call probe n
t "a module cannot use a key that the caller did not name" refused_text 2 'did not name' call probe 1
KEY=payment t "a module cannot use a key bound to another module" refused_text 1 'bound to a module' call probe s
t "failed calls leave the module's state unchanged" gives 02 probe c
for round in 1 2; do t "module memory is reset for call $round" gives 00 probe f; done
t "module memory grows to 16 MiB and no further" gives 01 probe g
t "a module stores 16 KiB of state" call probe 'z16384 abc'
t "the module reads all of it back" gives "$(repeated 16384 abc)" probe v

t "an ordinary key is made" make_key ordinary
t "it signs" user sign demo ordinary --in order --out used
t "a key in use is not bound by mistake" refused_text 1 "used recently" user module bind demo probe ordinary
t "its name confirms the binding" user module bind demo probe ordinary --confirm ordinary
t "the newly bound key no longer signs directly" refused_text 1 'bound to a module' user sign demo ordinary --in order --out direct
t "module list names both modules" is "$(admin m1 module list demo | grep -owE 'payment|probe' | sort | xargs)" "payment probe"
t "the PO unloads a module" po module unload demo probe
t "an unloaded module cannot be called" refused_text 5 'no module of this name' call probe c
echo '100001 to dave' >large
t "module test gives the module's verdict" refused_text 8 '^large: module test refused.*daily limit' \
    "$BUILD/ringkeep" module test payment.wasm order large --dir "$DIR"
t "calling a module uses its key" refused_text 0 '^last_used +20' user key show demo payment
e2e_finish
