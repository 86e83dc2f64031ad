#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the example of every command in the command table with --json, and requires success and exactly one JSON object.
# A command with --dry-run runs that way first. It gets only the password options that its help lists. This script
# supplies the order and the files; a command that it does not run fails the last check.
export CORE=shipped # a drill starts the shipped core, which refuses the cheap password hashes of the test core
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
export HOME=$DIR RINGKEEP_CONF=$DIR/web1/ringkeep.conf
declare -A example options seen
while IFS=$'\t' read -r name line names; do
    example[$name]=${line/ --dry-run/} options[$name]=" $names "
done < <(ringkeep help --json |
    json '"\n".join("\t".join([r["command"], r["example"], " ".join(o["name"] for o in r["options"])]) for r in d["rows"])')

# answers FIELD WORD...: the command succeeds, and prints one JSON object with this field into the file `answer`.
answers() {
    local through=(quorum "alice bob")
    [ "$2" != apply ] || through=(ringkeep --pins secrets/cores) # its file names the member
    "${through[@]}" --json "${@:2}" >answer <"${INPUT:-/dev/null}" || { cat answer; return 1; }
    is "$(json "bool(d.get('$1'))" <answer)" True || { cat answer; return 1; }
}
# run COMMAND [ARGUMENT...]: runs the command with these arguments, or else its example followed by $MORE.
run() {
    local name=$1 words option preview=would
    local -A file=([pin-file]=${PIN:-new.pin} [new-pin-file]=other.pin [password-pin-file]=${FIRST:-old.pin} [target-pin-file]=new.pin
        [source-pin-file]=holder.pin [auditor-pin-file]=old.pin [so-pin-file]=$(pin "so-${AT:-m1}") [po-pin-file]=$(pin po)
        [co-pin-file]=$(pin co) [domain-pin-file]=$(pin domain))
    seen[$name]=yes
    if [ $# -gt 1 ]; then eval "words=($name \"\${@:2}\")"; else eval "words=(${example[$name]:?no such command} ${MORE:-})"; fi
    for option in ${options[$name]}; do
        [[ -z ${file[$option]:-} || " ${words[*]} ${OMIT:-} " == *" --$option "* ]] || words+=("--$option" "${file[$option]}")
    done
    case $name in apply | "app add" | "policy set" | "keyring adopt" | "cluster recover") preview=ok ;; esac # these have their own reports
    local previewed=("${words[@]}")
    [ "$name" != "key config" ] || previewed=("${words[@]:0:3}" --enforce --pin-file "${file[pin-file]}") # nothing else of it has a preview
    [[ ${options[$name]} != *" dry-run "* ]] || t "$name --dry-run prints JSON" answers "$preview" "${previewed[@]}" --dry-run
    t "$name prints JSON" answers "${FIELD:-ok}" "${words[@]}"
}
each() { local name; for name; do run "$name"; done; }
field() { json "$1" <answer; }
# cannot COMMAND REASON [ARGUMENT...]: this cluster lacks what the command needs, so its refusal must be JSON.
cannot() {
    seen[$1]=yes
    # shellcheck disable=SC2086
    admin m1 --json $1 "${@:3}" >answer 2>/dev/null
    t "$1 prints its refusal as JSON" refused_text 0 "^False .*$2" field 'str(d["ok"]) + " " + d["text"]'
}
becomes() { t "$1 is $2" wait_ok 30 "$1 $2" member_is "$1" "$2"; }
prints() { wait_ok 30 "$1" refused_text 0 "$@"; }
new_member() {
    mkdir -p "m$1" && cp -p old.pin "$(pin "so-m$1")"
    printf '[member]\nname = m%s\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" $((BASE + 1782 + 10 * $1)) $((BASE + 1783 + 10 * $1)) $((BASE + 1785 + 10 * $1)) >"m$1/ringkeepd.conf"
    start_member "m$1"
    becomes "m$1" uninitialised
    AT=m$1 run init "m$1" --policy 15=1 --policy 46=0 --policy 50=1
}
join() { new_member "$1" && run "member invite" && AT=m$1 run "member join" "$(field 'd["token"]')"; }
seen[relay]=yes seen["smk serve"]=yes # their standard output carries a binary protocol

# -- a cluster, a client and keyrings --
(umask 077 && mkdir -p secrets && for name in old new po co p12 challenge; do echo "the-$name-password" >$name.pin; done &&
    cp po.pin co.pin secrets && echo the-secret-of-a-key >key.secret && echo the-secret-of-the-cluster >"$(pin domain)")
new_member 1
run "cluster create" demo-cluster
CONSOLE=1 MEMBERS=1 t "the member has a console and a first client" up
each help manual whoami "hsm roles" "hsm clock" "cluster load" "member list" "member show" "client register"
run status --verbose
run "client init" web2
run "client register" web2 web2/client.spki
FIELD=result run check m1/ringkeepd.conf
FIELD=logins MORE="--co-pin-file co.pin --password-pin-file old.pin" run seal
echo whoami >lines && INPUT=lines run shell
for name in web standby third; do
    run "keyring create" $name --policy 0=1 --policy 3=1 --policy 4=1 --policy 7=1
    run "keyring assign" $name web1 web2
    run "keyring password" $name --pin-file old.pin --new-pin-file new.pin
done
each "keyring list" "keyring show" "keyring clients" "keyring roles" "client list" "client show" "client keyrings" slots objects \
    "client doctor" "client renew" "policy list" "policy export" "policy set" "role set" "role remove" "stc register" "stc list" \
    "stc revoke" "affinity create" "affinity add" "affinity list" "client affinity" "affinity remove" "affinity delete" \
    "affinity create" "affinity rename" "ca rotate status"
run "client trust" "$(field 'd["trust_fingerprint"]')"
printf '[cluster]\nlabel = demo-cluster\n[member m1]\nsocket = m1/ctl/admin.sock\n' >cluster.conf
run apply
OMIT="--pin-file --new-pin-file --password-pin-file" each "app add" "app list" "app show" "app rotate" "app replace" "app remove"
run "keyring delete" shop delete
run "keyring delete" shop destroy --confirm shop

# -- keys --
for name in release.tar dump.sql order.txt small.txt large.txt; do printf '5 to alice' >$name; done
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$2" 2>/dev/null
}
certificate server draft.pem && certificate chain chain.pem && certificate auditor auditor.crt && rm auditor.key
openssl pkcs12 -export -inkey server.key -in draft.pem -passout file:p12.pin -out server.p12
for name in tls ca alice; do run "key create" web --label $name; done
for name in kek wrapper; do run "key create" web --label $name --type aes:256 --usage wrap; done
id=$(field 'd["rows"][0]["object"]')
for name in trust distrust; do run "key $name" web "$id"; done
run "key attest"
run "key verify-attestation" tls.attestation --core "$(member_field m1 fingerprint)"
run "key create" web --label data --id 01 --type aes:256 --extractable
each "key create" "key list" "key show" "key rotate" "key rotate" "key config" "key trim" encrypt decrypt hmac sign verify random \
    "key export-public" "cert request" "cert issue" "key import" "cert import" "key wrap" "key destroy" "key unwrap" "key set-id"
MORE="--confirm alice" run "key extract"
each "key insert" "domain create"
cp ca.crt draft.pem
run "cert issue" web tls --self-signed --profile server --subject /CN=example.com --out tls.crt
run "cert import" web tls.crt
each "cert sign" "cert list" "cert show" "cert export" "cert expiry" "cert delete"
run "policy set" --keyring web --policy key_grace_days --value 7
run "key config" web tls --deletion allow
run "key destroy" web tls
each "key deleted" "key undelete"
run "key destroy" web tls
MORE="--confirm tls" run "key purge"
run "key create" web --label tls
run "keyring rollover" start web
MORE="--confirm web" run "keyring rollover"
for name in web standby third; do FIRST=new.pin run "domain add" $name europe --secret-pin-file europe.domain; done
each "domain list" "key clone" "key assign" "key authorize"
run "hagroup create" web-ha standby
run "hagroup add" web-ha third
run "hagroup standby" web-ha third on
each "hagroup synchronize" "hagroup list" "hagroup recover"
run "hagroup only" off
for name in third standby; do run "hagroup remove" web-ha $name; done
run "domain remove"
t "a module is built" build_modules payment
cp payment.wasm pay.wasm && cp -p publisher release && cp publisher.pub release.pub
FIRST=new.pin each "module sign" "module load" "module list" "module show" "module test"
run "module bind" web pay ca --confirm ca
run "module call" web pay ca --in order.txt
run "module unload"

# -- partitions --
mkdir safe
each "partition create" "partition resize" "partition list" "partition show"
run "keyring assign" shop web1
run "keyring password" shop --role krso --pin-file old.pin --new-pin-file new.pin
run "role set" shop krco
run "keyring password" shop --pin-file other.pin --new-pin-file new.pin
FIRST=new.pin run "domain add" shop europe --secret-pin-file europe.domain
run "key create" shop --label tls
for name in backup restore; do run "partition archive $name" shop safe/shop; done
run "partition archive list" safe
each "partition delete" "partition create" "partition migrate"

# -- accounts and the console --
ssh-keygen -q -N '' -t ed25519 -f alice && ssh-keygen -q -N '' -t ed25519 -f bob && ssh-keygen -q -N '' -t ed25519 -f carol
each "account create" "account add-token" "account list" "account keys" "account holdings" "po delegate" "co delegate"
each "member invite" "invite list"
run "invite cancel" "$(field 'd["rows"][0]["invite"]')"
run "account add-key" alice "$(cat alice.pub)"
run "account remove-key" alice "$(field 'd["id"][:16]')"
each "account role" "account define-role" "account roles" "account delete-role" "account delete" console "console sessions" "console end"
t "the dry run of console end left the links alone" is "$(field 'd["ended"] > 0')" True

# -- backups and approvals --
run "backup key" 2 alice,bob,carol
(umask 077 && for n in 1 2; do field "d['rows'][$n - 1]['words']" >share-$n.txt; done)
OMIT=--pin-file each "backup create" "backup verify" "backup drill" "backup schedule"
each "po allow-reset" "po reset"
run "keyring delete" third delete
run "keyring delete" third destroy --confirm third
MORE="--keyring third" OMIT=--pin-file run "backup restore"
run "backup create" --verbose
run "backup delete" "$(field 'd["backup"]')" --confirm "$(field 'd["backup"]')"
each "backup list" "backup key" "approval rule" "approval rules"
t "a long list of approvers is not cut" refused_text 0 'carol=SHA256:.{43}$' admin m1 approval rules
t "an invite now waits for approval" refused_text 1 approv po member invite
run "approval list"
id=$(field 'd["rows"][0]["request"]')
run "approval show" "${id:0:8}"
t "a vote is not signed for a shortened id" refused_text 2 "signing requires the complete id" admin m1 approval approve "${id:0:16}" --ssh-key alice
run "approval approve" "$id" --ssh-key alice
run "approval reject" "$id" --ssh-key bob
run "approval cancel" "${id:0:16}"
MORE="--share shares/share-1.txt --share shares/share-2.txt" run "approval remove-rule"

# -- key holders --
t "three key holders have a token" token_holders alice bob carol
t "another token exists" softhsm2-util --init-token --free --label source --so-pin so-secret --pin holder-secret
run "keyring adopt" standby --module "$SOFTHSM" --source-token source
run "ped key create" dave --out dave.ped
PIN=other.pin run "ped key duplicate" dave.ped --out spare.ped
PIN=other.pin run "ped key check" spare.ped
run "ped enroll" krco --keyring web --need 2 {alice,bob,carol}.ped.pub
each "ped holders" "role activate" "role deactivate"
run "ped login" web krco
id=$(request credential ped login web krco --new-pin-file other.pin)
run "ped list"
run "ped show" "$id"
run "ped present" "$id" --holder-key alice.ped --module "$SOFTHSM" --pin-file holder.pin --yes
run "ped cancel" "$id"
run "ped remove" krco --keyring web --new-pin-file new.pin

# -- the audit log --
each "auditor init" "auditor status" "audit status" "audit classes" "audit note" "audit rotate" "audit heads"
cp answer heads.json
run "audit export" --out audit.log
each "audit export" "audit verify" "audit prove"
FIELD="what" run "audit search" keyring=demo "what=keyring made" # it prints one object for each record
each "audit encryption" "auditor password"

# -- a second cluster --
new_member 2
AT=m2 run "cluster create" other
AT=m2 run "keyring request"
MORE="--core '$(field 'd["core"]')'" run "keyring export"
AT=m2 MORE="--core '$(admin m1 --json status | json 'd["fingerprint"]')'" run "keyring import"
AT=m2 run "backup key" 1 alice
AT=m2 run "backup create" --out other.rkbackup
AT=m2 each "co password" "co reset" "po password"
run "stm transport" --dir m2 --out transport.txt
MORE="--dir m2" each "stm recover" "tamper signal"
t "the member is locked" prints locked admin m2 tamper show
AT=m2 each "tamper show" "tamper clear" "cluster unseal" "hsm password"
run "hsm decommission" decommission --dir m2 --confirm m2
t "m2 stops" stop_member m2
cannot "hsm tpm" "" remove --dir m2

# -- members and rotations --
join 3
run "member address" m3 "127.0.0.1:$((BASE + 1813))"
run "member demote" m3
run "member promote" m3
run "cluster pair"
run "cluster key-grace"
each "cluster hold" "cluster finalize"
AT=m3 run "cluster unseal-from-peer"
AT=m3 run "cluster remove-unseal-key"
run "member remove"
t "m3 stops" stop_member m3
join 4
mapfile -t core < <(pgrep -P "$(member_pid m4)" -x ringkeep-hsm)
t "a rollover starts" po smk rollover start --co-pin-file co.pin
kill -STOP "${core[@]}" # the rollover waits for this core, so it can be aborted
run "smk rollover abort"
kill -CONT "${core[@]}"
AT="m4" run "hsm factory-reset" factory-reset
t "m4 stops" stop_member m4
t "m1 misses m4" prints '^alive +no' admin m1 member show m4
run "member delete" m4
each "smk rollover start" "smk rollover status"
t "the rollover can end" prints "ready to end" admin m1 smk rollover status
each "smk rollover end" "smk rollover schedule" "ca rotate start"
MORE="--force --confirm demo-cluster" run "ca rotate end"
cannot "cluster clock" "nothing to set back" --po-pin-file po.pin
if openssl_has_ml_kem; then
    RINGKEEP_CONF=$DIR/web3/ringkeep.conf
    run "client register" web3 --out web3
    run "keyring assign" web web3
    run "key create" web --type ml-kem:768 --label kem
    run "key encapsulate" web kem --out capsule
    run "key decapsulate"
    run "cluster suite" 2
else
    cannot "cluster suite" ML-KEM 2 --dry-run
    cannot "key encapsulate" "" web kem --out capsule --pin-file new.pin
    cannot "key decapsulate" "" web kem --in dump.sql --pin-file new.pin
fi

# -- removal and recovery --
each "keyring unassign" "client revoke" "keyring delete" "keyring undelete" "keyring rename"
run "smk backup" safe/prod
run "smk list" safe
run "hsm zeroize" zeroize --confirm m1
t "m1 stops" stop_member m1
run "cluster recover" m1/ringkeepd.conf
run "cluster recover" m1/ringkeepd.conf "$(field 'd["confirmation_code"]')"
start_member m1
t "m1 leads" prints leader admin m1 status --verbose
run init
run "smk restore" safe/prod
run "smk delete" safe/prod --confirm prod
t "m1 stops" stop_member m1

# -- commands that start their own member --
"$BUILD/ringkeep" setup m5 --dir m5 --address "127.0.0.1:$((BASE + 1832))" --cluster five --secrets-out five.secrets --json >answer 2>setup.log </dev/null &
setup=$!
t "setup writes a configuration" wait_ok 20 "the file" test -s m5/ringkeepd.conf
start_member m5
wait "$setup"
t "setup prints JSON" is "$(field 'd["ok"]')" True
"$BUILD/ringkeep" dev --json >dev.json 2>dev.log </dev/null &
dev=$!
t "dev starts" wait_ok 60 "its variables" test -s dev.json
kill "$dev" && wait "$dev"
t "dev prints JSON" is "$(json 'd["ok"]' <dev.json)" True
cp -r client agent && sed -i '/^\[client\]/a agent = yes' agent/ringkeep.conf
"$BUILD/ringkeep" agent --config agent/ringkeep.conf --json >agent.json 2>agent.log </dev/null &
agent=$!
t "agent starts" wait_ok 20 "its socket" grep -q listens agent.log
kill "$agent" && wait "$agent"
t "agent prints JSON" is "$(json 'd["carried"]' <agent.json)" 0
seen[setup]=yes seen[dev]=yes seen[agent]=yes

not_run() { for name in "${!example[@]}"; do [ -n "${seen[$name]:-}" ] || echo "$name"; done; }
t "each of the ${#example[@]} commands has a line in this script" prints_nothing not_run
e2e_finish
