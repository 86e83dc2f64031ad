#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Presents unseal keys to members directly. They outlast a new CO password and a missed rollover, and the daemon refuses
# them below their cluster version, on a copy, under the cluster's tamper mark and after a recovery.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=tests/lib/unseal_key.sh
. "$here/tests/lib/unseal_key.sh"
stop_all() { stop_member m1 && stop_member m2 && stop_member m3; }
slot_is() { is "$(core_state unseal "$DIR/$1/core" "$DIR/$1/core/mtk" "$DIR/$1.key")" "$(member_field "$1" unseal_key) $2"; }

# -- an upgrade --
BIN=$BUILD/tests/older t "a cluster of the previous version is up" up
t "its version is held" admin m1 cluster hold "${po[@]}"
for m in m1 m2 m3; do t "$m is upgraded" restart "$m" && t "$m is healthy" become_healthy "$m"; done
t "no key is set under the hold" key RELEASE set m1 "${co[@]}"
t "the PO finalizes" admin m1 cluster finalize "${po[@]}"
for m in m1 m2 m3; do t "$m gets a key" retry_ok 10 "the version" key OK set "$m" "${co[@]}"; done
for m in m1 m2 m3; do t "the key of $m is proved" key OK use "$m"; done
t "the independent implementation opens the slot" slot_is m1 direct
OF=m2 t "another member's key is refused" key WRONG_KEY use m1
t "the audit log names the key" audited m1 "unseal key proved.*$(member_field m1 unseal_key)"

# -- a new password and a rollover, which m3 misses --
t "a key is generated" make_key kept
t "m3 stops" stop_member m3
(umask 077 && echo "a-second-co-password" >"$DIR/secrets/next.pin")
t "the CO password changes" retry_ok 20 "a leader" admin m1 co password "${co[@]}" --new-pin-file "$(pin next)"
mv "$(pin next)" "$(pin co)"
t "the SMK is replaced without m3" retry_ok 20 "m3 to count as down" start --without m3
t "the rollover switches" wait_ok 30 "the switch" says m1 unseal_key_due .
t "the independent implementation opens the boxed slot" slot_is m1 boxed
t "the power fails" stop_member m1 && stop_member m2
start_member m3
t "m3 is unsealed by its key without a majority" unseals m3
t "status says that the key unsealed it" says m3 unsealed_by_key yes
t "m3 stops again" stop_member m3
start_member m1 && start_member m2
t "m1 is unsealed by its key" unseals m1
t "that use replaces the box" slot_is m1 direct
start_member m3
t "a peer gives m3 the new SMK" becomes m3 authorized
t "status does not credit the key" lacks m3 unsealed_by_key
t "the rollover ends" finish
t "the power fails again" stop_all
for m in m1 m2 m3; do start_member "$m"; done
t "m3 is unsealed by the key that missed the rollover" unseals m3
for m in m1 m2 m3; do t "$m is healthy again" become_healthy "$m"; done
t "the key from before signs" signs

# -- a copy --
t "m3 is copied" copy_member m3 m4
t "the original is back" become_healthy m3
start_member m4
t "the copy's status says why it stays sealed" wait_ok 20 "the verdict" says m4 unseal_key_blocked "copy of a running"
OF=m3 t "the key does not unseal the copy" key EXISTS use m4
t "the refusal is audited" audited m4 "use-unseal-key.*EXISTS"
t "the copy stops" stop_member m4
mv "$DIR/m4" "$DIR/earlier"

# -- tamper events --
t "m3 has a tamper event" machine m3 tamper signal lid
t "m3 is locked" shows m3 locked
t "the key does not unseal a locked member" key TAMPERED use m3
is_marked() { admin m1 --json tamper show | grep -F '"member": "m3"'; }
t "the cluster has the mark of m3" wait_ok 20 "the mark" is_marked
t "all members stop" stop_all
cp "$DIR/m3/ringkeepd.conf" "$DIR/earlier/" && rm -rf "${DIR:?}/m3" && mv "$DIR/earlier" "$DIR/m3"
start_member m3
t "alone, an earlier image knows of no mark" unseals m3
start_member m1 && start_member m2
t "it is sealed again when it learns of the mark" wait_ok 40 "the seal" member_is m3 sealed
t "sealing for the mark is audited" audited m3 "sealed again"
t "the key is refused under the mark" key TAMPERED use m3
t "the key has not lifted the mark" is_marked
t "the CO unseals m3" unseal m3
t "the CO's login lifts the mark" shows m3 none
for m in m1 m2 m3; do t "$m is healthy after the event" become_healthy "$m"; done

# -- the end of a key --
t "m3 is removed" admin m1 member remove m3 "${po[@]}"
t "its key ends with it" wait_ok 10 "the erasure" lacks m3 unseal_key
t "the members stop" stop_all
# shellcheck disable=SC2120 # called through t
recover() { "$BUILD/ringkeep" cluster recover "$DIR/m1/ringkeepd.conf" "$@"; }
t "m1 is recovered" recover "$(recover | sed -n 's/.*To continue.* \([0-9a-f]\{16\}\)$/\1/p')"
start_member m1
t "m1 is sealed" becomes m1 sealed
t "after a recovery, the key leaves unsealing to the CO" key WRONG_STATE use m1
t "the CO unseals m1" unseal m1
t "m1 restarts" restart m1
t "the key works again" unseals m1
e2e_finish
