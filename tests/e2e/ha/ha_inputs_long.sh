#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Bad input to HA groups, members that refuse keys, forged tombstones, threads, full partitions, STC and bound keys.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
cloning=(private_cloning=1 secret_cloning=1)
keyrings() {
    new_keyring foreign "${cloning[@]}" && client domain create --out "$DIR/other" && add_domain foreign "$DIR/other" &&
        new_keyring exact "${cloning[@]}" strict=1 && new_keyring closed &&
        new_keyring fips "${cloning[@]}" non_fips=0 && add_domain fips "$HA_DOMAIN" &&
        new_keyring locked && as_user keyring password locked --new-pin-file "$(pin co)"
}
t "keyrings unsuitable for the group are created" keyrings
rejects() { local printed; ! printed=$("${@:2}" 2>&1) && echo "$printed" && grep -qE "$1" <<<"$printed"; }
t "a group refuses a keyring of another domain" rejects 'foreign@0.*domain' grouped hagroup create g demo@1 foreign
t "a group refuses a keyring with another password" rejects 'locked@0.*passwords differ' grouped hagroup create g demo@1 locked
t "a group refuses a strict keyring" rejects 'exact@0.*strict' grouped hagroup create g demo@1 exact
t "a group refuses a keyring that forbids cloning" rejects 'private_cloning' grouped hagroup create g demo@1 closed
t "hagroup create refuses an ambiguous keyring label" rejects "several clusters have a keyring 'demo'; add the cluster's number, as in demo@1" grouped hagroup create g demo
t "a group refuses the same keyring twice" rejects "keyring 'demo@1' is already in group 'g'" grouped hagroup create g demo@1 demo@1
t "refused creations leave no group file" test ! -e "$HA_CONF.ha"
t "the HA group is created" make_group
[ -e "$HA_CONF.ha" ] || exit 1
t "hagroup list reports an unknown group" rejects "no HA group 'g'; see 'ringkeep hagroup list'" grouped hagroup list g
t "hagroup add reports an unknown keyring" rejects "keyring 'x' was not found; see 'ringkeep slots' and 'ringkeep hagroup list'" grouped hagroup add demo-ha x
t "hagroup recover refuses an unknown mode" rejects "the recovery mode must be automatic, relogin or manual" grouped hagroup recover demo-ha x
t "hagroup only accepts only on or off" rejects "expected on or off, not 'x'" grouped hagroup only x
t "a group cannot take a keyring's label" rejects "a keyring is labeled 'fips'; choose another label" grouped hagroup create fips fips
t "an invalid group label is refused" rejects "a group's label must have 1 to 32 letters, digits, dots, hyphens or underscores" grouped hagroup create 'a]' fips
t "a duplicate group label is refused" rejects "group 'demo-ha' exists; extend it with 'ringkeep hagroup add'" grouped hagroup create demo-ha fips
t "concurrent hagroup commands are refused" rejects "another hagroup command is running; try again when it has ended" flock "$HA_CONF" "$BUILD/ringkeep" --config "$HA_CONF" hagroup only on
roles=$(second client keyring roles demo)
t "a group login refuses a wrong password" rejects 'password' "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$(pin co)" key list demo-ha
t "a wrong group password is not counted at the second keyring" is "$(second client keyring roles demo)" "$roles"
cp "$HA_CONF.ha" "$DIR/saved"
sed 's/$/\r/' "$DIR/saved" | iconv -t UTF-16 >"$HA_CONF.ha"
t "a group file in UTF-16 with CRLF is accepted" refused_text 0 'demo@1: reachable' grouped hagroup list
{
    cat "$DIR/saved"
    for i in {1..8}; do tail -n 1 "$DIR/saved" | awk -v i="$i" '{ $4 = sprintf("%032d", i); print }'; done
    for i in {1..15}; do sed "1d; s/0 demo-ha/$i g$i/" "$DIR/saved"; done
} >"$HA_CONF.ha"
t "a group is limited to 10 members" rejects "a group has at most 10 members; remove one first" grouped hagroup add demo-ha fips
t "a client is limited to 16 groups" rejects "a client has at most 16 groups; remove one first" grouped hagroup create g fips
sed 's/manual/manuel/' "$DIR/saved" >"$HA_CONF.ha"
t "a misspelled setting in the group file is reported with its line" rejects 'conf.ha:5: unknown setting' grouped slots
cp "$DIR/saved" "$HA_CONF.ha"

t "a key that FIPS mode forbids is generated" grouped key create demo-ha --type ec:secp256k1 --label coin
t "a FIPS-approved key is generated" grouped key create demo-ha --label fine
t "synchronization names the refused key" refused_text 8 "fips@0 refused 'coin'" grouped hagroup add demo-ha fips
t "the approved key is copied to the FIPS keyring" refused_text 0 fine as_user key list fips
t "key generation fails if one group member refuses the key" rejects 'fips@0.*nothing was created' grouped key create demo-ha --type ec:secp256k1 --label half
t "a refused generation leaves no key in either cluster" both lacks half
t "hagroup remove has a dry run" refused_text 0 'would remove keyring fips' grouped hagroup remove demo-ha fips --dry-run
t "the FIPS keyring is removed from the group" grouped hagroup remove demo-ha fips

t "one copy's CKA_ID is changed" foreign env RINGKEEP_CONF="$DIR/client/ringkeep.conf" pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
    --token-label demo --pin "$(cat "$HA_PIN")" --type privkey --label fine --set-id c0ffee
t "a key is destroyed through a real slot" grouped key destroy demo coin
t "synchronization propagates the change and the destruction" refused_text 0 '0 copied, 1 changed, 2 destroyed' grouped hagroup synchronize demo-ha --prune
t "the tombstones are pruned" both lacks ha-destroyed
sed "s/^secret.*/secret = $(printf '%064d' 0)/" "$DIR/saved" >"$HA_CONF.ha"
t "a key is generated under a wrong group secret" grouped key create demo-ha --label victim
t "a tombstone is written under a wrong group secret" grouped key destroy demo victim
cp "$DIR/saved" "$HA_CONF.ha"
t "synchronization reports the forged tombstone" refused_text 8 'victim.*tombstone' grouped hagroup synchronize demo-ha
t "a forged tombstone destroys no key" second holds victim
t "the key's remaining copy is destroyed" second as_user key destroy demo victim

synchronizes() { succeeds_with "$1" grouped hagroup synchronize "${2:-demo-ha}" --prune; }
same='0 copied, 0 changed, 0 destroyed, 0 refused'
t "threads wrap, unwrap, derive, change and destroy" driver "$HA_CONF" demo-ha "$HA_PIN" threads 6
t "concurrent operations leave the group members equal" synchronizes "$same"
t "signing is disabled on the second member's copy" driver "$DIR/second/client/ringkeep.conf" demo "$HA_PIN" forbid fine
t "synchronization propagates the stricter attribute" synchronizes '1 changed'
t "the first member's copy can no longer sign" rejects 'allow|permit' as_user sign demo fine --in "$HA_CONF" --out "$DIR/signature"
t "a named key is created on a real slot" grouped key create demo orders --type aes:256
t "the named key is copied with its HMAC secret and settings" synchronizes ' 3 copied'
t "deletion of the named key is allowed" grouped key config demo orders --deletion allow
t "the named key is deleted on a real slot" grouped key destroy demo orders
t "synchronization does not revive the deleted named key" synchronizes '0 copied, 0 changed, [12] destroyed'

(umask 077 && echo the-tenant-password >"$(pin tenant)")
member_partition() { new_partition "$1" --size "$2" && add_domain "$1" "$HA_DOMAIN" co tenant; }
t "a 64K partition is created" member_partition large 64K
t "a 2K partition is created" member_partition small 2K
t "the large and the small partition form a group" grouped hagroup create tight large small
t "a group with a full member can still destroy keys" driver "$HA_CONF" tight "$HA_PIN" brim 100
t "a group with a full member creates no key" rejects 'small@0.*full.*nothing was created' grouped key create tight --label surplus
t "a group with a full member can be pruned" synchronizes "$same" tight
t "the small partition leaves the group" grouped hagroup remove tight small
t "a key is generated without the small partition" grouped key create tight --label surplus
t "the full partition refuses the new key when it rejoins" refused_text 8 "small@0 refused 'surplus'" grouped hagroup add tight small
t "the full partition is reported as behind" refused_text 8 'small@0: behind' grouped hagroup list tight --check
t "the small partition is enlarged" partition resize small --size 64K
t "the enlarged partition catches up" synchronizes '[12] copied' tight
t "the first of two 2K partitions is created" member_partition left 2K
t "the second of two 2K partitions is created" member_partition right 2K
t "the two small partitions form a group" grouped hagroup create full left right
t "a key is generated in the small group" grouped key create full --type aes:256 --label last
t "both small partitions fill up" driver "$HA_CONF" full "$HA_PIN" brim 100
t "one full partition becomes unavailable" away right
t "a destruction is refused if there is no space to record it" rejects 'nothing was destroyed' grouped key destroy full last
t "the member returns" back right
t "the key is destroyed once both partitions are available" grouped key destroy full last
t "synchronization does not revive the destroyed key" synchronizes "$same" full

cd "$DIR" || exit 1
install_empty() { set_policy_50 1 && PUBLISHER=$PWD/publisher.pub load "$PWD/empty.rkm"; }
echo '(module (memory 1) (func (export "rk_main")))' >empty.wat && wat2wasm empty.wat && build_modules && sign_module empty 1 >/dev/null
t "both members have a module" both install_empty
t "a group cannot generate a key bound to a module" rejects 'bound to a module.*nothing was created' grouped key create demo-ha --label bound --module empty
t "an unbound key is generated through the group" grouped key create demo-ha --label bound
t "the key is bound to the module at one member" second as_user module bind demo empty bound --confirm bound
t "synchronization propagates the module binding" synchronizes '1 changed'
t "the group refuses direct use of the bound key" rejects 'bound to a module' grouped sign demo-ha bound --in "$HA_CONF" --out signature
mkdir vault
t "an archive reports the bound key that it omits" refused_text 8 'is bound to a module, so only a cluster backup holds it' as_user partition archive backup demo vault/first
t "the archive restores the unbound keys" succeeds_with 'restored [1-9]' as_user partition archive restore demo vault/first

t "STC identities are registered at both clusters" both as_user stc register demo self
sed -i '/^\[client\]/a stc = yes' "$HA_CONF" {.,second}/client/ringkeep.conf
t "a group with STC for only one member is refused" rejects 'would fail over to a cluster without STC' grouped key list demo-ha
echo 'stc = yes' >>"$HA_CONF"
t "both members require STC" both as_user policy set --keyring demo --policy 37=1
t "concurrent group operations work through STC" driver "$HA_CONF" demo-ha "$HA_PIN" threads 2
t "operations through STC leave the group members equal" synchronizes "$same"
t "both group members are up to date" grouped hagroup list demo-ha --check
e2e_finish
