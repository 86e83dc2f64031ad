#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Takes two clusters on Debian 13 from suite 1 to suite 2, through every path that seals to a public key. On Debian 12
# they run in a Debian 13 root, and this host's programs are the clients and members without ML-KEM.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
set +e +o pipefail
HOST_BUILD=$BUILD HOST_BIN=$BIN OTHER=$DIR/other build=$BUILD mode=(MODE="${BUILD##*/}") root=()
inside() { "${root[@]}" env BUILD="$build" BIN="$BIN" DIR="$DIR" BASE="$BASE" "$@"; }
old() { BUILD=$HOST_BUILD BIN=$HOST_BIN "$@"; }
there() { DIR=$OTHER BASE=$((BASE + 50)) "$@"; }
mixed() { if [ "${#root[@]}" -gt 0 ]; then t "$@"; else skip "$1" "this host has ML-KEM"; fi; }
end_both() {
    local code=$?
    there "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
cd "$DIR" || exit

prepare_root() {
    local name
    (release_make 13) && inside flock /build/lock "$here/deploy/install.sh" build run release && mkdir bin || return
    for name in ringkeep ringkeep-core; do
        id "$name" || useradd --system --no-create-home --shell /usr/sbin/nologin "$name"
        inside useradd --system --no-create-home -o --uid "$(id -u "$name")" "$name" || inside usermod -o --uid "$(id -u "$name")" "$name"
    done
    for name in ringkeep ringkeep-run; do
        # shellcheck disable=SC2016
        printf '#!/bin/bash\n%s\nin_release 13 env -C "$PWD" %q "$@"\n' \
            "$(declare -p repo RELEASE_ROOTS && declare -f in_release)" "$build/$name" >"bin/$name"
    done
    chmod +x bin/*
}
if [ "$(debian_release)" = 12 ]; then
    why=$(release_hindrance)
    [ -z "$why" ] || { skip "suite 2" "$why"; e2e_finish; }
    root=(in_release 13) build=$here/build/dev BUILD=$DIR/bin BIN=$here/build/dev/tests/quick
    mode=(MODE=dev)
    t "there is a Debian 13 root" prepare_root
fi
t "the programs are built" "${root[@]}" flock "$here/build/lock" make -C "$here" -s -j"$(nproc)" "${mode[@]}" programs \
    "build/${build##*/}"/tests/{quick/ringkeep-hsm,unit/sks_hybrid}
t "known answers with ML-KEM" inside env -C "$here" "$build/tests/unit/sks_hybrid"

as_po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
as_co() { admin m1 "$@" --co-pin-file "$(pin co)"; }
suite() { as_po cluster suite 2 "$@"; }
says() { "${@:2}" 2>&1 | tee /dev/stderr | grep -- "$1"; }
byte_is() { is "$(od -An -tu1 -j "$2" -N 1 "$1" | tr -d ' ')" "$3"; }
backup() { admin m1 backup create --out "$1" && byte_is "$1" 3 "$2"; }
opens() { /usr/bin/python3 "$here/tests/lib/hybrid.py" opens "$@"; }
import() { openssl genpkey -algorithm ed25519 -out key.pem && "$1" key import demo key.pem --label "$2"; }
shares=(--share shares/share-1.txt --share shares/share-3.txt)

# -- enabling it -----------------------------------------------------------------------------------
t "a cluster is up" inside MEMBERS=1 "$here/deploy/up.sh"
t "and another one" there inside MEMBERS=1 "$here/deploy/up.sh"
t "a key from before" make_key before
t "a recovery key from before" as_po backup key 2 x,y,z --out shares
t "backups are of suite 1" backup first 1
t "suite 2 is enabled" wait_ok 10 "the member's abilities" suite
t "status warns of the backups" says 'backups still' admin m1 status
t "doctor shows suite 2" says 'suite 2' client client doctor
t "a key is imported" import plain hybrid
t "the client has pinned suite 2" byte_is client/login.state 7 1
mixed "a Debian 12 client still works" old import plain classical
mixed "and so does an administrator" old register_secure
[ -d secure ] || t "a client with STC" register_secure
mixed "and STC" old secure key list demo
t "--require waits for the recovery key" refused_text 1 'recovery key is still suite 1' suite --require
t "too few shares" says 'not those of the present recovery key' suite --share shares/share-1.txt
t "shares without a recovery key" says 'has no recovery key: omit --share' there suite --share "$DIR/shares/share-1.txt"
mixed "shares never travel in suite 1" refused_text 1 'no secret was sent' old suite "${shares[@]}"

# -- requiring it ----------------------------------------------------------------------------------
t "suite 2 is required, with the same shares" suite --require "${shares[@]}"
t "downgrade: the level never falls" says '"suite_required": *"yes"' suite --json
mixed "a Debian 12 client gets the cause" refused_text 1 'OpenSSL 3.5' old plain key list demo
mixed "and so does an administrator" refused_text 1 'suite 2 is required, so no secret was sent' old suite
# A stand-in for the member, which hides the offer from the command line by renaming its field.
cat >hide <<END
#!/bin/sh
"$HOST_BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" relay | python3 -c '
import os
while data := os.read(0, 1 << 20): os.write(1, data.replace(b"suite_offer", b"other_field"))'
END
t "downgrade: the core refuses a suite 1 envelope" refused_text 1 'suite 2 is required:' \
    "$HOST_BUILD/ringkeep" --via "sh $DIR/hide" --pins "$DIR/unpinned" member invite "${po[@]}"
t "a keyring is created and its password changed" add_keyring second
t "a key is imported through STC" import secure through-stc
t "backups are of suite 2" backup second 2
t "X25519 alone opens no backup; the second implementation does" opens second shares/share-{1,2}.txt
t "an SMK backup" as_po smk backup "$DIR/smk"

new_member() { # new_member NUMBER
    mkdir "m$1" && cp "$(pin so-m1)" "$(pin "so-m$1")" || return
    printf '[member]\nname = m%s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" $((BASE + 1782 + 10 * $1)) $((BASE + 1783 + 10 * $1)) $((BASE + 1785 + 10 * $1)) >"m$1/ringkeepd.conf"
    start_member "m$1" && wait_ok 20 "the admin socket" admin "m$1" --json status && init_core "m$1"
}
join() { new_member "$1" && admin "m$1" member join "$invite" --so-pin-file "$(pin so-m1)" --domain-pin-file "$(pin domain)"; }
restart() { stop_member "$1" && start_member "$1" && wait_ok 8 "$1 to be authorized" "${@:2}"; }
invite=$(as_po --json member invite | json 'd["token"]')
mixed "a Debian 12 member cannot join" says 'suite 2 is required' old join 3
stop_member m3
t "a member joins, with the same invite" join 2
t "the SMK and the login keys are replaced" start --for-cause
t "and the key from before signs" wait_ok 10 "a signature" plain sign demo before --mechanism ECDSA_SHA256 --in key.pem --out signature
t "both members have the new SMK" finish
t "a member unseals from its peer" restart m2 member_is m2 authorized
t "and requires suite 2" is "$(member_field m2 suite_required)" yes
t "a new recovery key" as_po backup key 1 w --out shares2
t "gives suite 2 backups at once" backup third 2
t "which the second implementation opens" opens third shares2/share-1.txt

# -- between clusters ------------------------------------------------------------------------------
cloning=(--policy private_cloning=1 --policy secret_cloning=1)
export_it() {
    there admin m1 keyring request --out "$DIR/$1" &&
        as_co keyring export second --to "$1" --out exported --core "$(there member_field m1 fingerprint)"
}
add_domain() { as_co domain add demo shared --secret-pin-file "$1" --password-pin-file "$(pin demo)"; }
clone() { plain key clone demo named --to demo --target-config "$OTHER/client/ringkeep.conf" --target-pin-file "$(there pin demo)"; }
t "a domain secret" client domain new shared
for keyring in demo second; do t "keys of $keyring may move" plain policy set --keyring $keyring "${cloning[@]}"; done
t "and may arrive" there krso "${cloning[@]}"
t "a cloning domain here" add_domain "$DIR/shared"
t "and there" there add_domain "$DIR/shared"
t "an ML-DSA key" wait_ok 10 "the new member's abilities" plain key create demo named --type ml-dsa:65
t "downgrade: no export to suite 1" refused_text 1 'suite 2 is required' export_it request1
t "downgrade: no clone to suite 1" refused_text 1 'suite 2 is required' clone
t "the other cluster enables suite 2" there suite
t "a keyring is exported" export_it request2
t "in suite 2" byte_is exported 3 2
t "and imported" there as_co keyring import "$DIR/exported" --core "$(member_field m1 fingerprint)"
t "a key is cloned" clone
transit() (
    # shellcheck source=/dev/null
    . "$OTHER/gateway/env"
    curl -sS --noproxy '*' --max-time 30 --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1/named"
)
transit_signs() {
    local signature
    signature=$(transit sign '{"input":"YQ=="}' | tee /dev/stderr | json 'd["data"]["signature"]') &&
        says '"valid": *true' transit verify '{"input":"YQ==","signature":"'"$signature"'"}' &&
        says '"valid": *false' transit verify '{"input":"Yg==","signature":"'"$signature"'"}'
}
t "a gateway starts there" there inside "$here/deploy/gateway.sh"
t "it signs and verifies with the cloned ML-DSA key" transit_signs

mixed "that member returns on Debian 12" there old restart m1 as_co cluster authorize
mixed "downgrade: a pinned client sends no password" refused_text 1 'did not prove its suite 2 key' there plain key list demo
mixed "downgrade: nor does a pinned administrator" refused_text 1 'did not prove its suite 2 key' there as_po member invite

# -- restoring -------------------------------------------------------------------------------------
stop_member m2
stop_member m1
restore() { new_member "$1" && admin "m$1" backup restore "$2" "${shares[@]}" --so-pin-file "$(pin so-m1)" && is "$(member_field "m$1" suite)" "$3"; }
t "a suite 2 backup restores a suite 2 cluster" restore 4 second 2
stop_member m4
t "a suite 1 backup still opens" restore 5 first 1
e2e_finish
