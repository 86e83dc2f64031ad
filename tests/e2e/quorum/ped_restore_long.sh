#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster whose domain and officers are all quorums: joining, backups, and every way to restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
both() { quorum "alice bob" "$@"; }
so=(--so-pin-file other.pin)
new_core() { wait_ok 20 "the member" admin "$1" --json status && admin "$1" init "$1" "${so[@]}"; }
empty() { stop_member "$1" && rm -rf "$DIR/$1"/{store,raft,core,tls,audit,backup,ctl,run.pid} && start_member "$1" && new_core "$1"; }
state_is() { refused_text 0 "authentication +$1" admin m1 ped holders krco demo; }
signs() { client sign demo kept --in holder.pin --out signature --pin-file other.pin; }
new_client() { rm -rf client && both client register "$1" --out "$DIR/client" --ped po && both keyring assign demo "$1" --ped po; }
MEMBERS=2 t "two members are up" up
t "three key holders get PED keys" token_holders alice bob carol
stop_member m2 && rm secrets/cores
t "m1 is emptied" empty m1
t "m2 is emptied" empty m2
t_output 1 "exists only in a cluster" admin m1 ped holders po
t "a domain secret is split before there is a cluster" enroll domain --out domain.quorum
t "the HSM SO is enrolled before there is a cluster" enroll so "${so[@]}"
t "the HSM SO and domain quorums create a cluster" both cluster create prod --ped so --ped domain=domain.quorum --po-pin-file other.pin --co-pin-file holder.pin
t "the PO is enrolled" enroll po --pin-file other.pin
t "the CO is enrolled" enroll co --pin-file holder.pin --out co.quorum
t "a keyring is created" both keyring create demo --ped co --policy private_cloning=1 --policy secret_cloning=1 --password-pin-file holder.pin
t "a client is registered and assigned" new_client first
t "the keyring's first password is changed" client keyring password demo --pin-file holder.pin --new-pin-file "$(pin demo)"
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the KRCO is activated" both role activate demo krco --new-pin-file other.pin
t "a key is generated" client key create demo --label kept --pin-file other.pin
t "a recovery key is created" both backup key 1 erin --out "$DIR/shares" --ped po
t "a backup is created" admin m1 backup create --out "$DIR/full"
t "an SMK backup is created" both smk backup "$DIR/smk" --ped po

t "the keyring is destroyed" eval 'both keyring delete demo delete --ped co && both keyring delete demo destroy --confirm demo --ped co'
t "the keyring is restored by quorum" both backup restore "$DIR/full" --share shares/share-1.txt --keyring demo --ped so --ped co
t "the restored keyring's KRCO is enrolled but not activated" state_is quorum

t "the core is zeroized" both hsm zeroize zeroize --confirm m1 --ped so
rm -f secrets/cores
t "the core is initialized again" new_core m1
t "the quorum files restore the SMK" both smk restore "$DIR/smk" "${so[@]}" --ped domain=domain.quorum --ped co=co.quorum

rm -f secrets/cores
t "m1 is emptied again" empty m1
t "the cluster is restored" admin m1 backup restore "$DIR/full" --share shares/share-1.txt "${so[@]}"
t "the restored cluster's KRCO is enrolled but not activated" wait_ok 20 "the role" state_is quorum
t "a client is registered" new_client second
t "ped remove --dry-run needs no key holder" refused_text 0 'would replace the key holders of role krco' admin m1 ped remove krco demo --dry-run
t "the holders return the role to a password" both ped remove krco demo --new-pin-file other.pin
t "the restored key signs after a password login" retry_ok 20 "a signature" signs
invite=$(both --json member invite --ped po 2>/dev/null | json 'd["token"]')
AT=m2 t "the domain's holders let a member join" both member join "$invite" "${so[@]}" --ped domain=domain.quorum
t "the PO's holders remove the new member" both member remove m2 --ped po

rm -f secrets/cores
t "m2 is emptied again" empty m2
t "m2 creates a second cluster" admin m2 cluster create second "${so[@]}" --po-pin-file other.pin --co-pin-file holder.pin --domain-out second.domain
t "the second cluster requests a keyring" admin m2 keyring request --out wanted
t "the keyring is enrolled again" enroll krco --keyring demo --pin-file other.pin
t "the CO's holders export the keyring" both keyring export demo --to wanted --out demo.rkkeyring --ped co
t "the second cluster imports the keyring" admin m2 keyring import demo.rkkeyring --co-pin-file holder.pin
AT=m2 t "the key holders activate the KRCO in the second cluster" both role activate demo krco --new-pin-file other.pin
e2e_finish
