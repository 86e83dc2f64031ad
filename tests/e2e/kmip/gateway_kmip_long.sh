#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests KMIP with OASIS's test cases and OVH's client. Then imports, renames and replaces keys, and uses them after a
# restore, in clones, through an HA group and without a majority.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stored_samples.sh
. "$here/tests/lib/stored_samples.sh"
t "make kms-kmip-clients has built the Go clients" test -x "$here/build/go/kmip_go"
t "a cluster is up" up
cd "$DIR" && umask 077 || exit
t "a gateway starts with the default settings" both_up defaults $((8220 + BASE))
t "18 OASIS cases match there" is "$(rules kmip_oasis "$here/build/go/oasis" defaults defaults | grep -c "^ok .* matches")" 18
t "that gateway stops" gateway_stop defaults
t "the default keyring is deleted to free its label" erase_keyring demo
for k in demo cloned single mirror; do t "keyring $k allows readable keys" domain_keyring $k readable_derived=1 zero_gcm_iv=1; done
t "a gateway starts" both_up gateway $((8200 + BASE)) "export_keys = yes"
t "an isolating gateway starts" both_up gateway2 $((8210 + BASE)) {export_keys,export_private_keys,isolate_clients,all_attributes}" = yes"
switch() { gateway_stop "$1" && sed -i "/^allow/d; s/^keyring = .*/keyring = $2/" "$1/gateway.conf" && gateway_start "$1"; }
moving() { rules kmip_moving "$1" gateway gateway2; }
t "it accepts a second client" switch gateway2 demo

rules kmip_oasis "$here/build/go/oasis" gateway gateway2
for part in importing owners sharing index races operations; do moving $part; done
ovh() (cd gateway2 && timeout 300 "$here/build/go/kmip_go" "127.0.0.1:$((8212 + BASE))")
t "OVH's client creates, replaces, registers, fetches and uses keys" ovh

t "the keyring is cloned" clone demo cloned --all-objects
moving change
t "it is cloned again after a ReKey and a rename" clone demo cloned --all-objects
t "a gateway serves the clone" switch gateway2 cloned
moving unchanged
t "one imported key is cloned" clone demo single master
t "a gateway serves that key" switch gateway2 single
moving single

t "a gateway serves the original" switch gateway2 demo
t "a recovery key is created" po backup key 1 alice --out shares
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
moving destroy
t "the destroyed keys are restored" admin m1 backup restore "$DIR/all.rkbackup" --share shares/share-1.txt --keyring demo \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)" --pin-file "$(pin demo)" --with-destroyed
moving unchanged

t "two keyrings form an HA group" as_user hagroup create group cloned mirror
t "the group is synchronized" as_user hagroup synchronize group
for g in gateway gateway2; do t "$g serves the group" switch $g group; done
moving index
moving renaming
moving change
t "the group is synchronized after those changes" as_user hagroup synchronize group
t "a gateway serves the second member" switch gateway2 mirror
moving unchanged

for m in m1 m2; do t "$m stops" stop_member $m; done
moving minority
