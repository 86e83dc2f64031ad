#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Bad input to HA groups, members that refuse keys, forged tombstones, threads, full partitions, STC and bound keys.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters" two_clusters
cloning=(private_cloning=1 secret_cloning=1)
keyrings() {
    new_keyring foreign "${cloning[@]}" && client domain new "$DIR/other" && add_domain foreign "$DIR/other" &&
        new_keyring exact "${cloning[@]}" strict=1 && new_keyring closed &&
        new_keyring fips "${cloning[@]}" non_fips=0 && add_domain fips "$HA_DOMAIN" &&
        new_keyring locked && as_user keyring passwd locked --new-pin-file "$(pin co)"
}
t "unsuitable keyrings" keyrings
rejects() { local said; ! said=$("${@:2}" 2>&1) && echo "$said" && grep -qE "$1" <<<"$said"; }
t "another domain" rejects 'foreign@0.*domain' grouped hagroup create g demo@1 foreign
t "another password" rejects 'locked@0.*passwords differ' grouped hagroup create g demo@1 locked
t "a strict keyring" rejects 'exact@0.*strict' grouped hagroup create g demo@1 exact
t "cloning is off" rejects 'private_cloning' grouped hagroup create g demo@1 closed
t "an ambiguous label" rejects "several clusters have a keyring 'demo'; add the cluster's number, as in demo@1" grouped hagroup create g demo
t "a keyring twice" rejects "keyring 'demo@1' is already in group 'g'" grouped hagroup create g demo@1 demo@1
t "none of these left a file" test ! -e "$HA_CONF.ha"
t "create the group" make_group
[ -e "$HA_CONF.ha" ] || exit 1
t "an unknown group" rejects "no HA group 'g'; see 'ringkeep hagroup list'" grouped hagroup list g
t "an unknown keyring" rejects "keyring 'x' was not found; see 'ringkeep slots' and 'ringkeep hagroup list'" grouped hagroup add demo-ha x
t "an unknown mode" rejects "the recovery mode must be automatic, relogin or manual" grouped hagroup recover demo-ha x
t "an unknown switch" rejects "expected on or off, not 'x'" grouped hagroup only x
t "a keyring's label" rejects "a keyring is labeled 'fips'; choose another label" grouped hagroup create fips fips
t "a bad label" rejects "a group's label must have 1 to 32 letters, digits, dots, hyphens or underscores" grouped hagroup create 'a]' fips
t "a group twice" rejects "group 'demo-ha' exists; extend it with 'ringkeep hagroup add'" grouped hagroup create demo-ha fips
t "two editors" rejects "another hagroup command is running; try again when it has ended" flock "$HA_CONF" "$BUILD/ringkeep" --config "$HA_CONF" hagroup only on
roles=$(second client role list demo)
t "a typo" rejects 'password' "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$(pin co)" key list demo-ha
t "counts at one keyring only" is "$(second client role list demo)" "$roles"
cp "$HA_CONF.ha" "$DIR/saved"
sed 's/$/\r/' "$DIR/saved" | iconv -t UTF-16 >"$HA_CONF.ha"
t "a group file saved on Windows" refused_text 0 'demo@1: reachable' grouped hagroup list
{
    cat "$DIR/saved"
    for i in {1..8}; do tail -n 1 "$DIR/saved" | awk -v i="$i" '{ $4 = sprintf("%032d", i); print }'; done
    for i in {1..15}; do sed "1d; s/0 demo-ha/$i g$i/" "$DIR/saved"; done
} >"$HA_CONF.ha"
t "too many members" rejects "a group has at most 10 members; remove one first" grouped hagroup add demo-ha fips
t "too many groups" rejects "a client has at most 16 groups; remove one first" grouped hagroup create g fips
sed 's/manual/manuel/' "$DIR/saved" >"$HA_CONF.ha"
t "a misspelled setting" rejects 'conf.ha:5: unknown setting' grouped slots
cp "$DIR/saved" "$HA_CONF.ha"

t "a key that FIPS forbids" grouped key generate demo-ha --type ec:secp256k1 --label coin
t "an approved key" grouped key generate demo-ha --label fine
t "synchronization names the refused key" refused_text 8 "fips@0 refused 'coin'" grouped hagroup add demo-ha fips
t "and copies the other" refused_text 0 fine as_user key list fips
t "a creation that a member refuses" rejects 'fips@0.*nothing was created' grouped key generate demo-ha --type ec:secp256k1 --label half
t "leaves nothing" both lacks half
t "a dry run" refused_text 0 'would remove keyring fips' grouped hagroup remove demo-ha fips --dry-run
t "remove that member" grouped hagroup remove demo-ha fips

t "change one copy" foreign env RINGKEEP_CONF="$DIR/client/ringkeep.conf" pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
    --token-label demo --pin "$(cat "$HA_PIN")" --type privkey --label fine --set-id c0ffee
t "destroy a key through a real slot" grouped key destroy demo coin
t "both changes spread" refused_text 0 '0 copied, 1 changed, 2 destroyed' grouped hagroup synchronize demo-ha --prune
t "the tombstones are pruned" both lacks ha-destroyed
sed "s/^secret.*/secret = $(printf '%064d' 0)/" "$DIR/saved" >"$HA_CONF.ha"
t "another key" grouped key generate demo-ha --label victim
t "write its tombstone without the group's secret" grouped key destroy demo victim
cp "$DIR/saved" "$HA_CONF.ha"
t "the forgery is reported" refused_text 8 'victim.*tombstone' grouped hagroup synchronize demo-ha
t "and destroys nothing" second holds victim
t "destroy the other copy" second as_user key destroy demo victim

synchronizes() { says "$1" grouped hagroup synchronize "${2:-demo-ha}" --prune; }
same='0 copied, 0 changed, 0 destroyed, 0 refused'
t "threads wrap, unwrap, derive, change and destroy" driver "$HA_CONF" demo-ha "$HA_PIN" threads 6
t "and leave the members equal" synchronizes "$same"
t "forbid signing at the second member" driver "$DIR/second/client/ringkeep.conf" demo "$HA_PIN" forbid fine
t "the stricter attribute spreads" synchronizes '1 changed'
t "to the first" rejects 'allow|permit' as_user sign demo fine --in "$HA_CONF" --out "$DIR/signature"
t "a named key on a real slot" grouped key create demo orders --type aes:256
t "is copied with its HMAC secret and settings" synchronizes ' 3 copied'
t "allow its deletion" grouped key config demo orders --deletion allow
t "delete it" grouped key destroy demo orders
t "it does not return" synchronizes '0 copied, 0 changed, [12] destroyed'

(umask 077 && echo the-tenant-password >"$(pin tenant)")
member_partition() { new_partition "$1" --size "$2" && add_domain "$1" "$HA_DOMAIN" co tenant; }
t "a large partition" member_partition large 64K
t "a small one" member_partition small 2K
t "their group" grouped hagroup create tight large small
t "a full member still destroys" driver "$HA_CONF" tight "$HA_PIN" brim 100
t "but creates nothing" rejects 'small@0.*full.*nothing was created' grouped key generate tight --label surplus
t "the group can be pruned" synchronizes "$same" tight
t "the small member leaves" grouped hagroup remove tight small
t "and misses a key" grouped key generate tight --label surplus
t "for which it has no room" refused_text 8 "small@0 refused 'surplus'" grouped hagroup add tight small
t "so it stays behind" refused_text 8 'small@0: behind' grouped hagroup list tight --check
t "until it grows" partition resize small --size 64K
t "and catches up" synchronizes '[12] copied' tight
t "two small partitions" member_partition left 2K
t "of one size" member_partition right 2K
t "their group" grouped hagroup create full left right
t "a key" grouped key generate full --type aes:256 --label last
t "both fill up" driver "$HA_CONF" full "$HA_PIN" brim 100
t "one is unavailable" away right
t "a destruction that could not be recorded is refused" rejects 'nothing was destroyed' grouped key destroy full last
t "the member returns" back right
t "now the key is destroyed" grouped key destroy full last
t "and does not return" synchronizes "$same" full

cd "$DIR" || exit 1
install_empty() { set_policy_50 1 && PUBLISHER=$PWD/publisher.pub load "$PWD/empty.rkm"; }
echo '(module (memory 1) (func (export "rk_main")))' >empty.wat && wat2wasm empty.wat && build_modules && sign_module empty 1 >/dev/null
t "both members have a module" both install_empty
t "a bound key cannot be cloned" rejects 'bound to a module.*nothing was created' grouped key generate demo-ha --label bound --module empty
t "an unbound key" grouped key generate demo-ha --label bound
t "is bound at one member" second as_user module bind demo empty bound
t "the binding spreads" synchronizes '1 changed'
t "so the group refuses direct use" rejects 'bound to a module' grouped sign demo-ha bound --in "$HA_CONF" --out signature
mkdir vault
t "an archive names the bound key" refused_text 8 'is bound to a module, so only a cluster backup holds it' as_user partition archive backup demo vault/first
t "and holds the rest" says 'restored [1-9]' as_user partition archive restore demo vault/first

t "STC identities" both as_user stc register demo self
sed -i '/^\[client\]/a stc = yes' "$HA_CONF" {.,second}/client/ringkeep.conf
t "STC for one member only" rejects 'would fail over to a cluster without STC' grouped key list demo-ha
echo 'stc = yes' >>"$HA_CONF"
t "both members require STC" both as_user policy set --keyring demo --policy 37=1
t "threads work through STC" driver "$HA_CONF" demo-ha "$HA_PIN" threads 2
t "and leave the members equal" synchronizes "$same"
t "both are current" grouped hagroup list demo-ha --check
e2e_finish
