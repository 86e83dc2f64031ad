#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum roles on three members: Remote PED, activation, STC, a domain, an SMK rollover and a tamper event.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
both() { quorum "alice bob" "$@"; }
finish_rollover() { signs && reaches phase "ready to end" && both smk rollover end --ped po; }
# shellcheck disable=SC2120 # called through t
signs() { ringkeep --config "${1:-$DIR/client/ringkeep.conf}" sign demo kept --in holder.pin --out signature --pin-file challenge.pin; }
t "a cluster is up" up
t "a key is generated" make_key kept
clients_at m3
t "two holders get PED keys protected by a PKCS#11 token" token_holders alice bob
t "a holder gets a PED key protected by a passphrase" ringkeep ped key create carol --out carol.ped --new-pin-file holder.pin
t "the Auditor exists" admin m2 auditor init --all-members --auditor-pin-file other.pin
t "the Auditor is enrolled" enroll auditor --pin-file other.pin
t "its key holders do not become the cluster's" refused_text 4 'an Auditor with key holders belongs to one core' \
    admin m1 auditor init --all-members --auditor-pin-file other.pin
t "the HSM SO is enrolled" enroll so --so-pin-file "$(pin so-m1)"
t "the PO is enrolled" enroll po --po-pin-file "$(pin po)"
AT=m2 t "the CO is enrolled, at another member" enroll co --co-pin-file "$(pin co)" --out co.quorum
t "the KRCO and KRSO are enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the Auditor logs in by quorum" both auditor status --ped auditor
t "the Auditor's quorum rotates the audit log" both audit rotate --ped auditor
for n in 1 2 3 4; do t "attempt $n with the old HSM SO password is refused without zeroizing" refused_text 4 "needs a quorum" admin m1 hsm clock --so-pin-file "$(pin so-m1)"; done

# -- Remote PED
t_output 0 'Reported argument: "account=mia"' both account create mia operator --ped po
token=$(both --json account add-token mia --ped po 2>/dev/null | json 'd["token"]')
api() { curl -s --noproxy '*' -m 20 --cacert client/ca.crt -H "Authorization: Bearer $token" -H 'Content-Type: application/json' "https://127.0.0.1:$((BASE + 8443))/api/v1/$1" "${@:2}"; }
printf '[rest]\nlisten = 127.0.0.1:%s\n' $((BASE + 8443)) >>m1/ringkeepd.conf
kill -HUP "$(daemon_pid m1)"
t "REST is on" wait_ok 20 "REST" api whoami
console_says() { is "$(api "console/passwords?command=$2" | json 'd["reason"]')" "$1"; }
t "the console takes no password for an enrolled officer" console_says quorum account+create
t "the console takes no password for an enrolled keyring role that is not activated" console_says quorum "console+login&keyring=demo&role=krco"
t "the console takes a password for a role that is not enrolled" console_says "" "console+login&keyring=demo&role=cu"
core=$(member_field m1 fingerprint)
offline() { ringkeep --socket none --pins none seal ped present "$1" --in request.json --core "$core" --holder-key "$2.ped" "${unlock[@]}" --yes; }
remotely() { api "ped/show?request=$1" >request.json && offline "$@" >body.json && api ped/present --data @body.json; }
id=$(request remote affinity create east --ped po)
other=$(request other affinity create west --ped po)
t "a token holder answers over REST" refused_text 0 '"presented": ?1' remotely "$id" alice
sed "s/$id/$other/" body.json >moved.json
t_output 0 "or made for another request" api ped/present --data @moved.json
t_output 0 "only the account that made the request" api ped/cancel --data "{\"request\":\"$id\"}"
t "a passphrase holder answers over REST" refused_text 0 '"presented": ?2' remotely "$id" carol
t "a quorum does not authorize the command with other arguments" refused_text 4 "has 0 of 2" admin m1 affinity create north --ped po --ped-credential remote
rest_command() { admin m1 seal affinity create east --ped po --ped-credential remote >command.json && api affinity/create --data @command.json; }
t "the authorized command runs over REST" refused_text 0 '"ok": ?true' rest_command
t_output 0 'Policy 25 \(remote_ped\): 0' both policy set --policy remote_ped=0 --ped so
t "policy 25 refuses a remote holder" refused_text 0 "policy 25" remotely "$other" alice
t "a local holder answers while Remote PED is off" present "$other" alice
t "root answers through a relay while Remote PED is off" ringkeep --via "$BUILD/ringkeep --socket m1/ctl/admin.sock relay" --pins none ped present "$other" --core "$core" --holder-key bob.ped "${unlock[@]}" --yes
t "the PO's quorum creates a delegation token" both po delegate root --for 1h --out po.token --ped po
t "the delegation token works without a quorum" admin m1 affinity create south --po-pin-file po.token

# -- keyring roles
t_output 1 "the KRSO cannot be activated" admin m1 role activate demo krso --new-pin-file other.pin
t "the KRSO logs in by quorum" both ped login demo krso --out krso.pin
t "the KRCO is activated" both role activate demo krco --out challenge.pin
guess() { client key list demo --pin-file other.pin >/dev/null 2>&1; }
for _ in {1..10}; do guess; done
# The first lockout lasts 2 s, less than a busy machine needs for the check. Each failure after a lockout doubles it.
for seconds in 3 5; do sleep "$seconds" && guess; done
t "wrong challenge secrets lock the role out" refused 4 signs
t "a new activation clears the lockout" both role activate demo krco --new-pin-file challenge.pin
t "the KRSO logs in again" both ped login demo krso --new-pin-file krso.pin
t_output 6 "use its challenge secret" admin m1 ped login demo krco --new-pin-file other.pin
t "another member accepts the challenge secret" signs "$(at m3)"
t "the KRCO's challenge secret does not log in the KRSO" refused 4 client policy set --keyring demo --policy 23=0 --pin-file challenge.pin
t "an STC client is registered" both client register secure --out secure --stc --keyring demo --ped po --pin-file krso.pin
t "the STC client signs with the challenge secret" signs secure/ringkeep.conf
t "a domain secret is split among key holders" enroll domain --out domain.quorum
t "the split domain is added to the keyring" both domain add demo europe --ped co --ped domain=domain.quorum --password-pin-file krso.pin
t "a member restarts" restart m3 authorized
t "auto-activation survives a restart" retry_ok 20 "a signature" signs "$(at m3)"

t "all members reconnect to the restarted member" wait_ok 30 "the members" all_connected
t "the PO and CO quorums start an SMK rollover" both smk rollover start --ped po --ped co
t "the SMK rollover finishes" finish_rollover
t "the activation survives the SMK rollover" signs
t "the CO's quorum still authorizes after the rollover" both cluster unseal --ped co
unseal_key() ( # unseal_key set|use [OPTION...]
    # shellcheck disable=SC2317 # called through quorum
    admin() {
        case $2 in
        ped) ringkeep --socket m1/ctl/admin.sock --pins secrets/cores "${@:2}" ;;
        *) "$BUILD/tests/standalone/unseal_key_client" "$2" --socket m1/ctl/admin.sock --pins secrets/cores "${@:3}" <unseal.key ;;
        esac
    }
    both "$@"
)
head -c 32 /dev/urandom >unseal.key
t "the CO's quorum sets an unseal key" unseal_key set --ped co
t "that key needs no quorum" unseal_key use

ca_deactivate() { # prints the return value
    RINGKEEP_CONF=$DIR/secure/ringkeep.conf foreign python3 -c '
import ctypes as c, sys
m, slot, count = c.CDLL(sys.argv[1]), c.c_ulong(), c.c_ulong(1)
table = c.POINTER(c.CFUNCTYPE(c.c_ulong, c.c_void_p, c.c_void_p, c.c_void_p))()
assert m.C_GetFunctionList(c.byref(table)) == 0
initialize, finalize, slots = table[1], table[2], table[5]
assert initialize(None, None, None) == 0 and slots(1, c.byref(slot), c.byref(count)) == 0
print(m.CA_Deactivate(slot, c.c_ulong(int(sys.argv[2]))))
finalize(None, None, None)' "$BUILD/libringkeep-pkcs11.so" "$1"
}
t "CA_Deactivate refuses an unknown user type" is "$(ca_deactivate 99)" $((0x103))
t "CA_Deactivate ends the activation" is "$(ca_deactivate 1)" 0
t_output 4 "have not activated it" signs "$(at m3)"

# -- a tamper event, and cold starts
t "a tamper event locks m1" ringkeep tamper signal lid --dir "$DIR/m1"
t "tamper show reports the event" wait_ok 20 "the core" refused_text 0 lid admin m1 tamper show
t "the HSM SO's holders clear the tamper event" both tamper clear --ped so
stop_member m2 && stop_member m1
for pair in "alice bob" "bob carol" "carol alice"; do
    t "m3 restarts alone and sealed ($pair)" restart m3 sealed
    AT=m3 t "holders $pair unseal m3" quorum "$pair" cluster unseal --ped co
done
e2e_finish
