#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Audit encryption through an upgrade, REST, restarts, a join, a rollover, new passwords and keys, and a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
cd "$DIR" || exit
BIN=$BUILD/tests/older MEMBERS=2 t "two members of the previous version are up" up
new_pin auditor && new_pin changed && new_pin other
restart() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1 to unseal" member_is "$1" authorized; }
rest() {
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert client/ca.crt -H "Authorization: Bearer $token" \
        "https://127.0.0.1:$((BASE + 98))/api/v1/$1" "${@:2}"
}
metric_is() { curl -sS --noproxy '*' --max-time 60 "http://127.0.0.1:$((BASE + 97))/metrics" | grep -x "ringkeep_audit_encrypted $1"; }
for m in m1 m2; do t "the Auditor is created on $m" auditor $m auditor init; done
printf '[rest]\nlisten = 127.0.0.1:%s\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 98)) $((BASE + 97)) >>m1/ringkeepd.conf
t "m1 is upgraded" restart m1
t "the metric shows no encryption" wait_ok 30 "the metric" metric_is 0
t "m2 is upgraded" restart m2

t "an audit account is created" admin m1 account create ada audit "${po[@]}"
token=$(admin m1 --json account add-token ada "${po[@]}" | json 'd["token"]')
openssl genpkey -algorithm X25519 -out first.key
on_by_rest() {
    rest challenge >challenges &&
        offline --pins rest.pins --challenges challenges seal audit encryption on --encrypt-to first.key --auditor-pin-file "$(pin auditor)" >body &&
        rest audit/encryption -H 'Content-Type: application/json' --data-binary @body
}
t "encryption is turned on over REST" on_by_rest
t "m2 follows" wait_ok 30 "m2" mode_is m2 on
t "the metric shows encryption" wait_ok 30 "the metric" metric_is 1
for m in m1 m2; do t "$m encrypts" hides $m "hidden-$m"; done
rest audit/read | json 'd["text"]' | unhex >by-rest
t "REST returns encrypted records" grep -q '"encrypted"' by-rest
t "the classes can still be set" prints_no differ auditor m1 audit classes access,manage,keymanage,usage,external,failure,success

stop_member m2 && stop_member m1 && start_member m1
t "m1 starts sealed" wait_ok 60 "its core" mode_is m1 on
t "a sealed member encrypts" hides m1 hidden-sealed
start_member m2
t "m1 is unsealed" admin m1 cluster unseal "${co[@]}"
t "m2 unseals" wait_ok 60 "m2" member_is m2 authorized

t "a third member is initialized" new_member 3
PIN=other t "someone else creates its Auditor" auditor m3 auditor init
invite=$(admin m1 --json member invite "${po[@]}" | json 'd["token"]')
t "it joins" admin m3 member join "$invite" --so-pin-file "$(pin so-m1)" --domain-pin-file "$(pin domain)"
t "the new member encrypts" hides m3 hidden-joined
PIN=other t "its Auditor cannot turn encryption off" refused_text 4 'another password turned encryption on' encryption m3 off
t "a key is generated" make_key key
t "an SMK rollover starts" start --for-cause
t "the key signs" retry_ok 10 "a signature" client sign demo key --in body --out signature "${krco[@]}"
t "the rollover reaches its end" wait_ok 60 "resealing" field_is phase "ready to end"
t "the rollover ends" end
t "encryption survives the rollover" hides m2 hidden-rolled
t "all logs verify" admin m2 audit verify --all-members
t "all logs are exported" admin m2 audit export --all-members --out all
t "no IV repeats across members and restarts" decrypts_independently all
t "the key's use is among the encrypted records" is "$(grep -l '"class":"usage"' all plain)" plain

change_password() { auditor "$1" auditor password --new-pin-file "$(pin changed)"; }
openssl genpkey -algorithm X25519 -out second.key && openssl pkey -in second.key -pubout -out second.pub
t "the Auditor changes the password on m1" change_password m1
t "encryption survives the new password" hides m1 hidden-password
PIN=changed t "a new key does not reach a member with the old password" refused_text 0 'm2 +another key' encryption m1 on --encrypt-to second.pub
t "status names that member" refused_text 0 'audit encryption of m2 differs' admin m1 status
t "the Auditor changes the password on m2" change_password m2
for m in m1 m2 m3; do
    t "both keys read the log of $m" hides $m "hidden-second-$m" second.key
    t "the first key does not read the new records of $m" refused_text 1 'were not searched' admin $m audit search hidden-second --decrypt-key first.key
done
openssl pkey -in second.key -aes256 -passout "file:$(pin other)" -out protected.key
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ec.key -subj /CN=auditor -out ec.crt 2>/dev/null
t "an export is encrypted as a whole, too" admin m1 audit export --encrypt-to ec.crt --out log.cms
t "it is searched with all three keys, one under a password" refused_text 0 hidden-second offline audit search hidden --in log.cms \
    --decrypt-key ec.key --decrypt-key first.key --decrypt-key protected.key --file-pin-file "$(pin other)"

t "a recovery key is created" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a backup is created" admin m1 backup create --out backup
t "m3 is removed" admin m1 member remove m3 "${po[@]}"
t "a removed member stops encrypting" wait_ok 60 "its record" grep -rq 'audit encryption off' m3/audit
for m in m3 m2 m1; do stop_member $m; done
t "a fourth member is initialized" new_member 4
t "it restores the backup" admin m4 backup restore backup --share shares/share-1.txt --so-pin-file "$(pin so-m1)"
t "the restored cluster encrypts" hides m4 hidden-restored second.key
PIN=other t "it gets an Auditor with a new password" auditor m4 auditor init
PIN=other t "that Auditor turns encryption off" encryption m4 off
t "its records are readable again" shows m4 open-restored
e2e_finish
