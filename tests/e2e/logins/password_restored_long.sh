#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A restore undoes a rotation while processes hold the newer password.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/overlap.sh
. "$here/tests/lib/overlap.sh"
MEMBERS=1 t "a member is up" up
new_pin second.pin
t "a client is registered" register web
sed -i 's/^\[client\]$/&\nrelogin = yes/' web/ringkeep.conf
t "a recovery key is made" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a backup is taken" admin m1 backup create --out before.rkbackup
t "the password is rotated" step rotate demo second
t "the old password ends" step end-old second
RINGKEEP_CONF=$DIR/web/ringkeep.conf foreign python3 -B "$here/tests/lib/stale_parent.py" "$BUILD/libringkeep-pkcs11.so" "$(pin second)" &
forking=$!
t "a parent logs in with the new password" wait_ok 30 "its login" test -e parent.ready
t "the keyring is deleted" erase_keyring demo
t "the keyring is restored" admin m1 backup restore before.rkbackup --keyring demo --share shares/share-1.txt \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
t "it is assigned again" admin m1 keyring assign demo web "${po[@]}"
touch ended
wait "$forking"
t "a dozen children are refused" is $? 0
t "they spend one attempt together" is "$(officer_attempts)" 9
t "the backup's password logs in at once" log_in web demo
e2e_finish
