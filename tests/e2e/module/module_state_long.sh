#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A module's own key and a state of the maximum size survive an upgrade, a failover, an SMK rollover, a restore
# and a migration. Neither appears on a disk or stays in memory.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
cd "$DIR" || exit 1
there() { DIR=$DIR/there BASE=$((BASE + 50)) MEMBERS=1 "$@"; }
stop_there() { there "$here/deploy/down.sh" >/dev/null 2>&1; return "$1"; }
trap 'stop_there $?; e2e_end' EXIT
old_up() { local tree; tree=$(release_build "$LAST_RELEASE" programs) && BIN=$tree/build/dev up; }
restart() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1" member_is "$1" authorized; }
ask() { printf %s "$1" >question && user module call demo pseudonym --in question; }
text=$(openssl rand -hex 15)
holds() { cmp <(call probe v) <(repeated "$1" "$text"); }
# Unlike the command line, this application expects a short output, so its calls start in small ring slots.
store() { echo "z$1 $text" | "$BUILD/tests/standalone/module_client" "$DIR/${AS:-client}/ringkeep.conf" "$(pin demo)" probe "$key" | tee /dev/stderr | grep '^signed'; }
stores() { local size; for size; do store "$size" && holds "$size" || return; done; }
intact() { holds 16384 && is "$(ask 'name alice')" "$alice"; }

t "a cluster of the last release is up" old_up
t "the modules are built" build_modules probe pseudonym
t "modules are enabled" set_policy_50 1
t "the probe module is loaded" install_module probe
t "the example is loaded" load pseudonym.rkm
clients_at m1 m2 m3
key=$(key_id probe)
t "it stores a state" stores 1000
t "m2 is upgraded" restart m2
AS=at-m2 t "the upgraded member reads the state" holds 1000
AS=at-m2 t "the upgraded member stores 1 KiB" stores 1024
AS=at-m1 t "an old member still reads the state" holds 1024
for m in m1 m3; do t "$m is upgraded" restart $m; done
is_upgraded() { [ "$(member_field "$1" cluster_version)" -eq "$(command_version "$here")" ]; }
for m in m1 m2 m3; do t "the cluster version rises at $m" wait_ok 60 "the version" is_upgraded $m; done

t "a state grows and shrinks across the sizes of ring slots" stores 1025 1300 1400 1500 16384 1 16384 1
t "an STC client is registered" po client register secure --out "$DIR/secure" --stc --keyring demo --pin-file "$(pin demo)"
AS=secure t "a state grows through STC" stores 16383 16384
t "one more byte is refused" refused_text 1 'state exceeds the size limit of 16384 bytes' call probe 'z16385 x'
t "the example gives no pseudonym without a key" refused_text 1 'there is no key' ask 'name alice'
t "the example generates its key" ask generate
alice=$(ask 'name alice')
t "generating again succeeds" ask generate
t "the key and the state are unchanged" intact

old=$(leader)
kill -KILL "$(daemon_pid "$old")"
t "the killed leader stays down" stop_member "$old"
t "both survive the failover" intact
t "the remaining members store a full state" stores 1 16384
t "the old leader returns" restart "$old"
AS=at-$old t "the old leader has both" intact

officers=(--so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)")
t "the keyring allows exports" user policy set --keyring demo --policy private_cloning=1 --policy secret_cloning=1
t "a recovery key is made" po backup key 1 alice --out shares "${officers[@]}"
t "a backup is created" admin m1 backup create --out backup
t "an SMK rollover starts" po smk rollover start "${officers[@]}"
is_resealed() { admin m1 smk rollover status | grep -q 'ready to end'; }
t "the rollover reseals the states" repeat_until 60 "the rollover" is_resealed intact
t "the rollover ends" po smk rollover end
t "both survive the rollover" intact
t "the keyring is destroyed" erase_keyring demo
t "the keyring is restored" po backup restore backup --share shares/share-1.txt --keyring demo "${officers[@]}"
t "both survive the restore" intact
t "the members agree" digests_agree

as_co() { admin m1 "$@" --co-pin-file "$(pin co)"; }
prepare() { up && set_policy_50 1 && erase_keyring demo && admin m1 keyring request --out request; }
t "another cluster requests the keyring" there prepare
t "the keyring is exported" as_co keyring export demo --to there/request --out exported --core "$(there member_field m1 fingerprint)"
t "the keyring is imported" there as_co keyring import "$DIR/exported" --core "$(member_field m1 fingerprint)"
cp "$(pin demo)" "$(there pin demo)"
t "the other cluster has a client" there add_client moved
export AS=moved
t "both survive the migration" there intact

# To learn what to search for, the test replaces the example with a version that returns its state.
reveal() { cp probe.wasm pseudonym.wasm && sign_module pseudonym 2 && cp pseudonym.rkm publisher.pub there && load pseudonym.rkm && retry_ok 10 "version 2" ask v && ask v >secret; }
t "a later version reads the key" there reveal
t "the pseudonym is OpenSSL's one-step derivation from that key" is "$alice" \
    "$(openssl kdf -binary -keylen 32 -kdfopt digest:SHA3-256 -kdfopt "hexkey:$(<secret)" -kdfopt 'info:name alice' SSKDF | hex)"
t "a module stores a state and moves its memory" there store 16384
search() { # HEX PLACE...: prints each file or process that contains the bytes
    PYTHONPATH=$here/tests/e2e/core python3 -B - "$@" <<'END'
import pathlib, sys
from canary import memory
wanted = bytes.fromhex(sys.argv[1])
for place in sys.argv[2:]:
    chunks = memory(place, len(wanted), "rw") if place.isdigit() else [(place, pathlib.Path(place).read_bytes())]
    for where, data in chunks:
        if wanted in data:
            print(where)
END
}
state=$(repeated 60 "$text")
mapfile -t processes < <(there module_pids m1)
t "the search finds a module's constant in its process" test -n "$(search "$(printf 'there is no key' | hex)" "${processes[@]}")"
t "no module process retains the key" prints_nothing search "$(<secret)" "${processes[@]}"
t "no module process retains the state" prints_nothing search "$state" "${processes[@]}"
for m in m1 m2 m3; do t "$m stops" stop_member $m; done
t "the other cluster stops" there stop_member m1
mapfile -t files < <(find m1 m2 m3 there/m1 backup exported -type f)
t "the search finds an object id on disk" test -n "$(search "$key" "${files[@]}")"
t "no file contains the key" prints_nothing search "$(<secret)" "${files[@]}"
t "no file contains the state" prints_nothing search "$state" "${files[@]}"
e2e_finish
