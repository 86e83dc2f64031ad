#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Takes two clusters on Debian 13 from suite 1 to suite 2, through every path that seals to a public key. On Debian 12
# they run in a Debian 13 root, and this host's programs are the clients and members without ML-KEM.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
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
    why=$(release_unavailable_reason)
    [ -z "$why" ] || { skip "suite 2" "$why"; e2e_finish; }
    root=(in_release 13) build=$here/build/dev BUILD=$DIR/bin BIN=$here/build/dev/tests/quick
    mode=(MODE=dev)
    t "a Debian 13 root is prepared" prepare_root
fi
t "the programs are built" "${root[@]}" flock "$here/build/lock" make -C "$here" -s -j"$(nproc)" "${mode[@]}" programs \
    "build/${build##*/}"/tests/{quick/ringkeep-hsm,unit/sks_hybrid}
t "the known-answer tests pass with ML-KEM" inside env -C "$here" "$build/tests/unit/sks_hybrid"

as_po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
as_co() { admin m1 "$@" --co-pin-file "$(pin co)"; }
suite() { as_po cluster suite 2 "$@"; }
output_has() { "${@:2}" 2>&1 | tee /dev/stderr | grep -- "$1"; }
byte_is() { is "$(od -An -tu1 -j "$2" -N 1 "$1" | tr -d ' ')" "$3"; }
backup() { admin m1 backup create --out "$1" && byte_is "$1" 3 "$2"; }
opens() { /usr/bin/python3 "$here/tests/lib/hybrid.py" opens "$@"; }
import() { openssl genpkey -algorithm ed25519 -out key.pem && "$1" key import demo key.pem --label "$2"; }
shares=(--share shares/share-1.txt --share shares/share-3.txt)

# -- enabling suite 2 --
t "a cluster is up" inside MEMBERS=1 "$here/deploy/up.sh"
t "a second cluster is up" there inside MEMBERS=1 "$here/deploy/up.sh"
t "a key is generated under suite 1" make_key before
t "a recovery key is created under suite 1" as_po backup key 2 x,y,z --out shares
t "a backup uses suite 1 by default" backup first 1
t "suite 2 is enabled" retry_ok 10 "the member's abilities" suite
t "status warns that backups still use suite 1" output_has 'backups still' admin m1 status
t "doctor shows suite 2" output_has 'suite 2' client client doctor
t "a key is imported under suite 2" import plain hybrid
t "the client has pinned suite 2" byte_is client/login.state 7 1
mixed "a Debian 12 client still works" old import plain classical
mixed "a Debian 12 administrator can register a client" old register_secure
[ -d secure ] || t "an STC client is registered" register_secure
mixed "a Debian 12 client can use STC" old secure key list demo
t "--require is refused while the recovery key uses suite 1" refused_text 1 'recovery key is still suite 1' suite --require
t "upgrading the recovery key refuses too few shares" output_has 'not those of the present recovery key' suite --share shares/share-1.txt
t "--share is refused in a cluster without a recovery key" output_has 'has no recovery key: omit --share' there suite --share "$DIR/shares/share-1.txt"
mixed "shares never travel in suite 1" refused_text 1 'no secret was sent' old suite "${shares[@]}"

# -- requiring suite 2 --
t "suite 2 is required, with the same shares" suite --require "${shares[@]}"
t "downgrade: suite 2 stays required when --require is omitted" output_has '"suite_required": *"yes"' suite --json
mixed "a Debian 12 client is told that it needs OpenSSL 3.5" refused_text 1 'OpenSSL 3.5' old plain key list demo
mixed "a Debian 12 administrator is told that suite 2 is required" refused_text 1 'suite 2 is required, so no secret was sent' old suite
# A relay that hides the member's suite offer from the CLI by renaming its field.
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
t "a backup now uses suite 2" backup second 2
t "an independent implementation opens the backup, but not with X25519 alone" opens second shares/share-{1,2}.txt
t "an SMK backup succeeds under suite 2" as_po smk backup "$DIR/smk"

new_member() { # new_member NUMBER
    mkdir "m$1" && cp "$(pin so-m1)" "$(pin "so-m$1")" || return
    printf '[member]\nname = m%s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" $((BASE + 1782 + 10 * $1)) $((BASE + 1783 + 10 * $1)) $((BASE + 1785 + 10 * $1)) >"m$1/ringkeepd.conf"
    start_member "m$1" && wait_ok 20 "the admin socket" admin "m$1" --json status && init_core "m$1"
}
join() { new_member "$1" && admin "m$1" member join "$invite" --so-pin-file "$(pin so-m1)" --domain-pin-file "$(pin domain)"; }
restart() { stop_member "$1" && start_member "$1" && wait_ok 8 "$1 to be authorized" "${@:2}"; }
invite=$(as_po --json member invite | json 'd["token"]')
mixed "a Debian 12 member cannot join" output_has 'suite 2 is required' old join 3
stop_member m3
t "a member with ML-KEM joins" join 2
t "the SMK and the login keys are replaced" start --for-cause
t "the key generated under suite 1 still signs" retry_ok 10 "a signature" plain sign demo before --mechanism ECDSA_SHA256 --in key.pem --out signature
t "both members have the new SMK" finish
t "a member unseals from its peer" restart m2 member_is m2 authorized
t "the restarted member requires suite 2" is "$(member_field m2 suite_required)" yes
t "a new recovery key is created under suite 2" as_po backup key 1 w --out shares2
t "backups for the new recovery key use suite 2" backup third 2
t "an independent implementation opens the new recovery key's backup" opens third shares2/share-1.txt

# -- between clusters ------------------------------------------------------------------------------
cloning=(--policy private_cloning=1 --policy secret_cloning=1)
export_it() {
    there admin m1 keyring request --out "$DIR/$1" &&
        as_co keyring export second --to "$1" --out exported --core "$(there member_field m1 fingerprint)"
}
add_domain() { as_co domain add demo shared --secret-pin-file "$1" --password-pin-file "$(pin demo)"; }
clone() { plain key clone demo named --to demo --target-config "$OTHER/client/ringkeep.conf" --target-pin-file "$(there pin demo)"; }
t "a domain secret is generated" client domain create --out shared
for keyring in demo second; do t "keyring $keyring allows cloning" plain policy set --keyring $keyring "${cloning[@]}"; done
t "the target keyring allows cloning" there krso "${cloning[@]}"
t "the source keyring joins the cloning domain" add_domain "$DIR/shared"
t "the target keyring joins the cloning domain" there add_domain "$DIR/shared"
t "an ML-DSA key is created" retry_ok 10 "the new member's abilities" plain key create demo named --type ml-dsa:65
t "downgrade: no export to suite 1" refused_text 1 'suite 2 is required' export_it request1
t "downgrade: no clone to suite 1" refused_text 1 'suite 2 is required' clone
t "the other cluster enables suite 2" there suite
t "a keyring is exported" export_it request2
t "the keyring export uses suite 2" byte_is exported 3 2
t "the second cluster imports the keyring" there as_co keyring import "$DIR/exported" --core "$(member_field m1 fingerprint)"
t "a key is cloned between clusters under suite 2" clone
transit() (
    # shellcheck source=/dev/null
    . "$OTHER/gateway/env"
    curl -sS --noproxy '*' --max-time 30 --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1/named"
)
transit_signs() {
    local signature
    signature=$(transit sign '{"input":"YQ=="}' | tee /dev/stderr | json 'd["data"]["signature"]') &&
        output_has '"valid": *true' transit verify '{"input":"YQ==","signature":"'"$signature"'"}' &&
        output_has '"valid": *false' transit verify '{"input":"Yg==","signature":"'"$signature"'"}'
}
t "a gateway starts on the second cluster" there inside "$here/deploy/gateway.sh"
t "the gateway signs and verifies with the cloned ML-DSA key" transit_signs

mixed "the second cluster's member restarts on Debian 12" there old restart m1 as_co cluster unseal
mixed "downgrade: a pinned client sends no password" refused_text 1 'did not prove its suite 2 key' there plain key list demo
mixed "downgrade: a pinned administrator sends no password" refused_text 1 'did not prove its suite 2 key' there as_po member invite

# -- restoring -------------------------------------------------------------------------------------
stop_member m2
stop_member m1
restore() { new_member "$1" && admin "m$1" backup restore "$2" "${shares[@]}" --so-pin-file "$(pin so-m1)" && is "$(member_field "m$1" suite)" "$3"; }
t "a suite 2 backup restores a suite 2 cluster" restore 4 second 2
stop_member m4
t "a suite 1 backup still opens" restore 5 first 1
e2e_finish
