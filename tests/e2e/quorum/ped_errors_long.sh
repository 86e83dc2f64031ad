#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Holder keys of every kind, and bad input to the ped commands.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
MEMBERS=1 t "a cluster of one is up" up
t "three holders get PED keys protected by a PKCS#11 token" token_holders alice bob carol
m1() { admin m1 "$@"; }
create() { ringkeep ped key create erin --out erin.ped --new-pin-file holder.pin "$@"; }

# -- key files
t_output 2 "a holder's name must have" ringkeep ped key create 'a b' --out x.ped
t_output 2 "a file that does not exist yet" ringkeep ped key create alice --out alice.ped
touch taken.pub
t_output 6 "belongs to another key" ringkeep ped key create erin --out taken
t_output 2 "protect takes passphrase" create --protect magic
t_output 2 "token protects this key" create --protect token:cards/ped
t_output 2 "cannot load --module" create --protect token:cards/ped --module "$DIR/none.so"
t_output 5 "no token has the label" create --protect token:none/ped --module "$SOFTHSM"
t_output 5 "exactly one RSA private key" create --protect token:cards/none --module "$SOFTHSM"
t "a 1024-bit RSA key is generated on the token" token_key short 1024
t_output 1 "use an RSA key of 2048" create --protect token:cards/short --module "$SOFTHSM"
t_output 4 "wrong token PIN" ringkeep ped key check alice.ped --module "$SOFTHSM" --pin-file other.pin
t_output 5 "if it is lost, use a duplicate" ringkeep ped key check lost.ped
t_output 2 "is another kind of file" ringkeep ped key check alice.ped.pub
head -n 4 alice.ped >cut.ped
t_output 2 "is damaged or incomplete" ringkeep ped key check cut.ped
echo "ringkeep-ped-key 00 6e340b9c" >future.ped
t_output 2 "has an unknown format" ringkeep ped key check future.ped
t "a key is duplicated under a passphrase" ringkeep ped key duplicate alice.ped --out spare.ped "${unlock[@]}" --new-pin-file holder.pin
t_output 4 "for the key of alice: try again" ringkeep ped key check spare.ped --pin-file other.pin
sed 's/$/\r/' bob.ped.pub | iconv -t UTF-16 >mailed.pub

# -- FIDO2, with libfido2's device calls replaced
t "the simulated FIDO2 device is built" gcc -shared -fPIC -o fido.so "$here/tests/ped/fido_device.c" -lcrypto
fido() { LD_PRELOAD=$DIR/fido.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "$@"; }
t_output 5 "cannot open a FIDO2 device" create --protect "fido2:$DIR/none"
t_output 1 "the FIDO2 device reports" fido create --protect fido2:old
t "a FIDO2 device protects a key" fido create --protect fido2:blue
t_output 4 "wrong FIDO2 PIN" fido ringkeep ped key check erin.ped --device blue --pin-file other.pin
t_output 1 "belongs to another FIDO2 device" fido ringkeep ped key check erin.ped --device red --pin-file holder.pin

# -- enrollment
po=(--po-pin-file "$(pin po)")
t_output 2 "how many of them must answer" m1 ped enroll po --need 3 {alice,bob}.ped.pub
t_output 2 "there is no role" m1 ped enroll king --need 1 {alice,bob}.ped.pub
t_output 2 "or a keyring with the role" m1 ped holders krco
t_output 5 "this role does not exist" m1 ped holders cu demo
t_output 2 "an SMK backup cannot be restored without it" m1 ped enroll co --need 1 {alice,bob}.ped.pub
t_output 2 "add --out FILE for the quorum file: a domain is stored nowhere else" m1 ped enroll domain --need 1 {alice,bob}.ped.pub
t_output 2 "one lost key locks the role for good" m1 ped enroll co --need 1 alice.ped.pub
t_output 6 "two holders have the same name or key" m1 ped enroll po --need 1 bob.ped.pub mailed.pub "${po[@]}"
t_output 4 "is not among the present holders" m1 ped enroll po --need 1 alice bob "${po[@]}"
t_output 4 "attempts left" m1 ped enroll po --need 1 {alice,bob}.ped.pub --pin-file other.pin
t_output 4 "has a password and no key holders" m1 role activate demo krco --new-pin-file other.pin
t_output 4 "to end its sessions, run" m1 role deactivate demo krco
t_output 4 "has no key holders on this core" m1 hsm clock --ped so
t_output 2 "give the keyring by its id" m1 seal role activate demo krco --challenges none
t "a public key file in UTF-16 with CRLF can be enrolled" quorum "alice bob" ped enroll po --need 2 alice.ped.pub mailed.pub "${po[@]}"
t "a holder is added" quorum "alice bob" ped enroll po --need 2 alice bob erin.ped.pub
t "the quorum file is written" m1 ped holders po --out po.quorum

# -- requests
t_output 2 "run ringkeep ped login first" m1 member invite --ped krco
t_output 2 "allows one keyring at a time" m1 keyring create many --count 2 --ped co
t_output 2 "is not a quorum credential" m1 member invite --ped po --ped-credential other.pin
t_output 2 "must be sent again once its quorum is complete" m1 seal member invite --ped po
t_output 2 "is not this role's quorum file" m1 domain add demo x --ped domain=po.quorum
t_output 5 "expired or was closed with" quorum carol member invite --ped po
id=$(request saved member invite --ped po)
t_output 2 "give your key with --holder-key" m1 ped present "$id"
t_output 2 "as its requester tells them" m1 ped show nonsense
t_output 0 "erin +awaited" m1 ped show "$id"
m1 --json ped show "$id" >request.json
sed 's/696e76697465/696e76697466/' request.json >altered.json
t_output 1 "was altered after the core signed it" present "$id" alice --in altered.json
t_output 4 "not the one that you named" present "${id//?/0}" alice --in request.json
t_output 2 "holds no request" present "$id" alice --in other.pin
t_output 4 "another core than --core names" present "$id" alice --core babab-babab
saved=("$BUILD/ringkeep" --socket none ped present "$id" --in request.json --holder-key alice.ped)
t_output 4 "a core that you have not pinned" "${saved[@]}" --pins none
t_output 2 "read the request above" setsid -w "${saved[@]}" --pins secrets/cores
declines() { for _ in {1..20}; do sleep 0.5 && echo no || break; done | timeout 20 script -qec "${saved[*]} --pins secrets/cores" /dev/null; }
t_output 1 "canceled; nothing was done" declines
t "a duplicate PED key answers a request" present "$id" spare
t "the original key cannot answer after its duplicate" refused 6 present "$id" alice
t "the FIDO2 holder answers" fido present "$id" erin --device blue
t "the command runs once its quorum is complete" m1 member invite --ped po --ped-credential saved
t "a quorum credential cannot be used twice" refused_text 4 "has 0 of 2" m1 member invite --ped po --ped-credential saved
t "the token's RSA key is deleted" pkcs11-tool --module "$SOFTHSM" --token-label cards --login --pin holder-secret --delete-object --type privkey --label ped
t "a new token key is generated under the same label" token_key ped 2048
t_output 1 "is the right key and can decrypt" ringkeep ped key check alice.ped "${unlock[@]}"
e2e_finish
