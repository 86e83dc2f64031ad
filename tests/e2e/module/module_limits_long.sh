#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Invalid modules, bound keys, STC, approvals, killed processes, tamper and `module test`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
WORKERS=1 MEMBERS=1 t "a member is up" up
t "modules are built" build_modules probe payment ascii
t "modules are enabled" set_policy_50 1
t "an Auditor exists" admin m1 auditor init --auditor-pin-file "$(pin co)"
t "the Auditor selects the classes for module notes and key usage" admin m1 audit classes manage,usage,external,success,failure local --auditor-pin-file "$(pin co)"
main='(func (export "rk_main"))'
invalid() { echo "(module $2)" >bad.wat && wat2wasm --no-check "${@:3}" bad.wat && sign_module bad 1 && refused_text 1 "$1" load bad.rkm; }
t "a module with a start function is refused" invalid 'start function' "(memory 1) $main (start 0)"
t "a module with an unknown import is refused" invalid 'unknown import.*wasi.open' "(import \"wasi\" \"open\" (func)) (memory 1) $main"
t "a module with a wrongly typed import is refused" invalid 'ringkeep.input' "(import \"ringkeep\" \"input\" (func)) (memory 1) $main"
t "a module that uses bulk memory instructions is refused" invalid 'not WebAssembly 1.0' "(memory 1) $main (func (memory.fill (i32.const 0) (i32.const 0) (i32.const 1)))"
while IFS='|' read -r feature code; do
    t "a module that uses $feature is refused" invalid 'not WebAssembly 1.0' "$main $code" --enable-all
done <<'END'
tail calls|(memory 1) (func (return_call 0))
exceptions|(memory 1) (tag) (func (throw 0))
64-bit memory|(memory i64 1)
table instructions|(memory 1) (table 1 funcref) (func (drop (table.grow 0 (ref.null func) (i32.const 1))))
vector instructions|(memory 1) (func (drop (i8x16.splat (i32.const 0))))
END
t "a module with a type error is refused" invalid 'type mismatch' "(memory 1) $main (func (i32.add))"
t "a module without an entry point is refused" invalid 'rk_main' "(memory 1)"
t "a module with too much initial memory is refused" invalid 'initial memory' "(memory 257) $main"
t "a module with a huge table is refused" invalid 'table is too large' "(memory 1) (table 1000000 funcref) $main"
t "a module with data outside its memory is refused" invalid 'out of bounds' "(memory 1) (data (i32.const 65536) \"x\") $main"
ssh-keygen -q -N '' -t ed25519 -f other
PUBLISHER=other.pub t "a module signed by another publisher is refused" refused_text 1 'signed by another key' load probe.rkm
t "module sign refuses a text file" refused_text 1 'is not WebAssembly: give the' user module sign a 1 --in bad.wat --out a --ssh-key other
t "module sign refuses an invalid name" refused_text 2 'name has 1 to 32 letters, digits' user module sign 'a b' 1 --in bad.wasm --out a --ssh-key other
t "module sign refuses version 0" refused_text 2 'must be a number from 1 to' sign_module bad 0
PUBLISHER=bad.wat t "module load refuses a publisher file that is not an SSH public key" refused_text 2 'publisher needs an SSH public key' load probe.rkm
ssh-keygen -q -s publisher -I other other.pub
t "module sign refuses an SSH certificate" refused_text 1 'cannot sign modules' user module sign a 1 --in bad.wasm --out a --ssh-key other-cert.pub
t "module load requires --in" refused_text 2 'module load requires --in' admin m1 module load demo
head -c 300 probe.rkm >short
t "module load refuses a truncated file" refused_text 1 'was not loaded: it is truncated' load short
# A custom section fills the module to exactly 120 KiB.
rest=$((122880 - $(wc -c <ascii.wasm) - 4))
{ printf '00%02x%02x%02x' $((rest & 127 | 128)) $((rest >> 7 & 127 | 128)) $((rest >> 14)) | unhex && head -c "$rest" /dev/zero; } >>ascii.wasm
{ cat ascii.wasm && echo; } >big.wasm && second pack big 1 big.wasm publisher >big.rkm
t "a module one byte over the size limit cannot be signed" refused_text 1 'too large: a module has at most 120 KiB' sign_module big 1
t "a module one byte over the size limit cannot be loaded" refused_text 1 'larger than 120 KiB' load big.rkm
t "a module of the maximum size is signed" sign_module ascii 1
PUBLISHER=$(ssh-keygen -lf publisher.pub | cut -d ' ' -f 2) t "a module of the maximum size is loaded by its publisher's fingerprint" install_module ascii
t "an STC client is registered" po client register secure --out "$DIR/secure" --stc --keyring demo --pin-file "$(pin demo)"
AS=secure t "the STC client makes the first call to the module" call ascii text
AS=secure t "the STC client receives the module's refusal text" refused_text 1 'must be ASCII' call ascii 'é'
no_errors() { drive "$@" | tee /dev/stderr | awk '$3 > 0 && $6 == 0 { ok = 1 } END { exit !ok }'; }
t "queued module calls return valid signatures" no_errors ascii ascii a 1 200
AS=secure t "queued module calls through STC return valid signatures" no_errors ascii ascii a 1 32

t "the probe module is signed with the maximum fuel" sign_module probe 1 --fuel 100000000
t "the probe module is loaded" load probe.rkm
t "an ordinary key exists" make_key probe
t "module bind accepts --dry-run" user module bind demo probe probe --dry-run
t "the key still signs after the dry run" user sign demo probe --in short --out signature
t "the key is bound to the probe module" user module bind demo probe probe --confirm probe
t "the bound key no longer signs directly" refused_text 1 'bound to a module' user sign demo probe --in short --out signature
t "a bound key cannot be bound to another module" refused_text 1 'bound to another module' user module bind demo ascii probe --confirm probe
share_domain() { krso --policy 0=1 && new_keyring twin 0=1 && user domain create --out shared && add_domain demo shared && add_domain twin shared; }
t "another keyring shares a cloning domain" share_domain
t "a bound key cannot be cloned" refused_text 1 'bound to a module' user key clone demo probe --to twin --target-pin-file "$(pin demo)"
t "an AES key exists" user key create demo --type aes:256 --label aes
t "the module signs, verifies, encrypts and decrypts" gives 01 probe k aes
KEY=aes t "a bound key is refused in a call that uses another key's state" refused_text 1 'bound to a module' call probe 1 probe
t "a module output of the maximum size is returned" is "$(call probe w | wc -c)" 32769
AS=secure t "a call through STC changes the module's state" gives 01 probe c
KEY=aes t "each key has its own module state" gives 01 probe c
is_stored() { hex <"$(find m1 -name data.mdb | head -n 1)" | grep -q "$1"; }
for id in $(second ids probe probe.wasm "$(key_id probe)"); do t "the store contains object $id, as the independent implementation predicts" is_stored "$id"; done

kills_one_call() {
    local pids caller victims
    pids=$(module_pids m1 | paste -sd,)
    refused_text 1 'its process ended' call probe l &
    caller=$!
    until ps -o pid=,stat= -p "$pids" | awk '$2 ~ /^R/ { print $1 }' | grep . >running; do kill -0 "$caller" || return; done
    mapfile -t victims <running && kill -KILL "${victims[@]}" && wait "$caller"
}
t "killing a module process fails the running call" kills_one_call
t "the module's state survives the killed process" gives 02 probe c
for pid in $(module_pids m1); do kill -KILL "$pid"; done
t "killing idle module processes fails no call" gives 03 probe c
t "the launcher logs the deaths of module processes" logs m1 "death of ringkeep-module pid .* by SIGKILL" run
for pid in $(module_pids m1); do kill -STOP "$pid"; done
t "a call to a stuck module process hits the time limit" refused_text 1 'time limit' call probe c
AS=secure drive probe probe l 3 200 >/dev/null &
looper=$!
t "a burst of endless loops fails no other client's call to that module" no_errors probe probe s 2 8
wait "$looper"

t "the payment example is loaded" install_module payment
t "the payment module refuses a large payment" refused 1 call payment '100001 to mallory'
for record in 'module loaded.*payment version 1' 'module called' 'note of a module.*payment: refused an order'; do
    t "the audit log has: $record" wait_ok 10 "the record" audited m1 "$record"
done
t "module unload accepts --dry-run" admin m1 module unload demo probe --dry-run
t "the PO unloads the module" po module unload demo probe
t "calls to an unloaded module fail" refused_text 5 'no module of this name' call probe c
t "a key stays bound after its module is unloaded" refused_text 1 'bound to a module' user sign demo probe --in short --out signature
approved() {
    local id
    id=$(refused_text 1 'has 0 of' "$@" | grep -oE -m 1 'request [0-9a-f]{32}') && admin m1 approval approve "${id#* }" --ssh-key other && "$@"
}
t "an approval rule guards module loading" po approval rule module 1 other.pub demo
t "an approved module load succeeds" approved load probe.rkm
t "the module's state survives unloading and reloading" gives 04 probe c
t "policy 50 is turned off" set_policy_50 0
t "module calls fail while policy 50 is off" wait_ok 10 "the refusal" refused_text 1 'policy 50' call probe s
t "policy 50 is turned on again" set_policy_50 1
t "an approval rule guards the bound key" po approval rule key 1 other.pub demo "$(key_id probe)"
t "the module needs an approval to sign with a guarded key" approved call probe s
t "module processes run" module_pids m1
t "a tamper event is signaled" machine m1 tamper signal chassis
t "the tamper event ends all module processes" is "$(module_pids m1)" ""

echo '70000 first' >first && echo '70000 second' >second
t "module test runs each input against one state" refused_text 8 '^second: module test refused.*daily limit' \
    "$BUILD/ringkeep" module test payment.wasm first second --dir "$DIR"
t "module test reports why a module is invalid" refused_text 1 'module test: .*out of bounds' "$BUILD/ringkeep" module test bad.wasm --dir "$DIR"
t "module test leaves no temporary directory" is "$(find . -name 'ringkeep-drill.*')" ""
e2e_finish
