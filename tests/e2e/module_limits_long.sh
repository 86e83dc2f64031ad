#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Invalid modules, bound keys, STC, approvals, killed processes, tamper and `module test`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
WORKERS=1 MEMBERS=1 t "a member is up" up
t "modules are built" build_modules probe payment ascii
t "and enabled" set_policy_50 1
t "an Auditor exists" admin m1 auditor init --auditor-pin-file "$(pin co)"
t "and records notes and uses" admin m1 audit classes manage,usage,external,success,failure local --auditor-pin-file "$(pin co)"
main='(func (export "rk_main"))'
invalid() { echo "(module $2)" >bad.wat && wat2wasm --no-check bad.wat && sign_module bad 1 && refused_text 1 "$1" load bad.rkm; }
t "refused: a start function" invalid 'start function' "(memory 1) $main (start 0)"
t "refused: an unknown import" invalid 'unknown import.*wasi.open' "(import \"wasi\" \"open\" (func)) (memory 1) $main"
t "refused: an import's wrong type" invalid 'ringkeep.input' "(import \"ringkeep\" \"input\" (func)) (memory 1) $main"
t "refused: bulk memory" invalid 'not WebAssembly 1.0' "(memory 1) $main (func (memory.fill (i32.const 0) (i32.const 0) (i32.const 1)))"
t "refused: a type error" invalid 'type mismatch' "(memory 1) $main (func (i32.add))"
t "refused: no entry point" invalid 'rk_main' "(memory 1)"
t "refused: too much memory" invalid 'initial memory' "(memory 257) $main"
t "refused: a huge table" invalid 'table is too large' "(memory 1) (table 1000000 funcref) $main"
t "refused: data outside memory" invalid 'out of bounds' "(memory 1) (data (i32.const 65536) \"x\") $main"
ssh-keygen -q -N '' -t ed25519 -f other
PUBLISHER=other.pub t "refused: another publisher" refused_text 1 'signed by another key' load probe.rkm
t "refused: a text file" refused_text 1 'is not WebAssembly: give the' user module sign a 1 --in bad.wat --out a --ssh-key other
t "refused: a name" refused_text 2 'name has 1 to 32 letters, digits' user module sign 'a b' 1 --in bad.wasm --out a --ssh-key other
t "refused: version 0" refused_text 2 'must be a number from 1 to' sign_module bad 0
PUBLISHER=bad.wat t "refused: a publisher's file" refused_text 2 'publisher needs an SSH public key' load probe.rkm
ssh-keygen -q -s publisher -I other other.pub
t "refused: a certificate" refused_text 1 'cannot sign modules' user module sign a 1 --in bad.wasm --out a --ssh-key other-cert.pub
t "refused: no file" refused_text 2 'module load requires --in' admin m1 module load demo
head -c 300 probe.rkm >short
t "refused: a truncated file" refused_text 1 'was not loaded: it is truncated' load short
# A custom section fills the module to exactly 120 KiB.
rest=$((122880 - $(wc -c <ascii.wasm) - 4))
{ printf '00%02x%02x%02x' $((rest & 127 | 128)) $((rest >> 7 & 127 | 128)) $((rest >> 14)) | unhex && head -c "$rest" /dev/zero; } >>ascii.wasm
{ cat ascii.wasm && echo; } >big.wasm && second pack big 1 big.wasm publisher >big.rkm
t "one byte too many is not signed" refused_text 1 'too large: a module has at most 120 KiB' sign_module big 1
t "nor loaded" refused_text 1 'larger than 120 KiB' load big.rkm
t "the largest module is signed" sign_module ascii 1
PUBLISHER=$(ssh-keygen -lf publisher.pub | cut -d ' ' -f 2) t "and loaded, by its publisher's fingerprint" install_module ascii
t "an STC client is registered" po client register secure --out "$DIR/secure" --stc --keyring demo --pin-file "$(pin demo)"
AS=secure t "it makes the first call" call ascii text
AS=secure t "and reads a refusal" refused_text 1 'must be ASCII' call ascii 'é'
no_errors() { drive "$@" | tee /dev/stderr | awk '$3 > 0 && $6 == 0 { ok = 1 } END { exit !ok }'; }
t "queued calls give valid signatures" no_errors ascii ascii a 1 200
AS=secure t "also through STC" no_errors ascii ascii a 1 32

t "the probe gets the most fuel" sign_module probe 1 --fuel 100000000
t "and is loaded" load probe.rkm
t "an ordinary key exists" make_key probe
t "a dry run does not bind it" user module bind demo probe probe --dry-run
t "so it signs" user sign demo probe --in short --out signature
t "it is bound" user module bind demo probe probe
t "and no longer signs" refused_text 1 'bound to a module' user sign demo probe --in short --out signature
t "the binding is permanent" refused_text 1 'bound to another module' user module bind demo ascii probe
share_domain() { krso --policy 0=1 && new_keyring twin 0=1 && user domain new shared && add_domain demo shared && add_domain twin shared; }
t "another keyring shares a cloning domain" share_domain
t "the key is not cloned" refused_text 1 'bound to a module' user key clone demo probe --to twin --target-pin-file "$(pin demo)"
t "an AES key exists" user key generate demo --type aes:256 --label aes
t "the module signs, verifies, encrypts and decrypts" gives 01 probe k aes
KEY=aes t "a bound key is refused beside another key's state" refused_text 1 'bound to a module' call probe 1 probe
t "the largest output arrives" is "$(call probe w | wc -c)" 32769
AS=secure t "state changes through STC" gives 01 probe c
KEY=aes t "each key has its own state" gives 01 probe c
is_stored() { hex <"$(find m1 -name data.mdb | head -n 1)" | grep -q "$1"; }
for id in $(second ids probe probe.wasm "$(key_id probe)"); do t "the second implementation finds object $id" is_stored "$id"; done

kills_one_call() {
    local pids caller victims
    pids=$(module_pids m1 | paste -sd,)
    refused_text 1 'its process ended' call probe l &
    caller=$!
    until ps -o pid=,stat= -p "$pids" | awk '$2 ~ /^R/ { print $1 }' | grep . >running; do kill -0 "$caller" || return; done
    mapfile -t victims <running && kill -KILL "${victims[@]}" && wait "$caller"
}
t "a killed process fails its call" kills_one_call
t "and leaves the state whole" gives 02 probe c
for pid in $(module_pids m1); do kill -KILL "$pid"; done
t "killed idle processes fail none" gives 03 probe c
t "the launcher logs the deaths of module processes" logs m1 "death of ringkeep-module pid .* by SIGKILL" run
for pid in $(module_pids m1); do kill -STOP "$pid"; done
t "a stuck process is replaced" refused_text 1 'time limit' call probe c
AS=secure drive probe probe l 3 200 >/dev/null &
looper=$!
t "a burst of endless loops fails no other client's call to that module" no_errors probe probe s 2 8
wait "$looper"

t "the payment example is loaded" install_module payment
t "it refuses a large payment" refused 1 call payment '100001 to mallory'
for record in 'module loaded.*payment version 1' 'module called' 'note of a module.*payment: refused an order'; do
    t "the audit log has: $record" wait_ok 10 "the record" audited m1 "$record"
done
t "unloading has a dry run" admin m1 module unload demo probe --dry-run
t "the PO unloads" po module unload demo probe
t "calls then fail" refused_text 5 'no module of this name' call probe c
t "and the key stays bound" refused_text 1 'bound to a module' user sign demo probe --in short --out signature
approved() {
    local id
    id=$(refused_text 1 'has 0 of' "$@" | grep -oE -m 1 'request [0-9a-f]{32}') && admin m1 approval approve "${id#* }" --ssh-key other && "$@"
}
t "a rule guards loading" po approval rule module 1 other.pub demo
t "an approved load succeeds" approved load probe.rkm
t "the state was kept" gives 04 probe c
t "policy 50 is turned off" set_policy_50 0
t "which stops calls" wait_ok 10 "the refusal" refused_text 1 'policy 50' call probe s
t "and on again" set_policy_50 1
t "a rule guards the key" po approval rule key 1 other.pub demo "$(key_id probe)"
t "so the module needs an approval to sign" approved call probe s
t "module processes run" module_pids m1
t "a tamper event is signaled" machine m1 tamper signal chassis
t "which ends them" is "$(module_pids m1)" ""

echo '70000 first' >first && echo '70000 second' >second
t "module test runs each input against one state" refused_text 8 '^second: module test refused.*daily limit' \
    "$BUILD/ringkeep" module test payment.wasm first second --dir "$DIR"
t "it names the cause of an invalid module" refused_text 1 'module test: .*out of bounds' "$BUILD/ringkeep" module test bad.wasm --dir "$DIR"
t "and leaves nothing behind" is "$(find . -name 'ringkeep-drill.*')" ""
e2e_finish
