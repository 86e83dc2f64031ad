#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `cluster unseal --watch` with a missing, wrong and correct password, and after a tamper event. Its way fails at first, so
# that it keeps the password. Then it gets an unseal key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
stored=$DIR/stored.pin unsealer=
export RINGKEEP_UNSEAL_CONF=$DIR/unseal.conf
way() { printf '[way %s]\nencrypt = %s\ndecrypt = %s -d\n' "$1" "$2" "$2" | install -m 600 /dev/stdin "$DIR/new" && mv "$DIR/new" "$RINGKEEP_UNSEAL_CONF"; }
way broken false
stop_unsealer() { [ -z "$unsealer" ] || { kill "$unsealer" && wait "$unsealer"; }; }
start_unsealer() {
    stop_unsealer
    : >"$DIR/unsealer.log"
    timeout 900 "$BUILD/ringkeep" --socket "$DIR/m3/ctl/admin.sock" --pins "$DIR/unsealer.pins" \
        cluster unseal --watch "${1:---co-pin-file}" "${2:-$stored}" >>"$DIR/unsealer.log" 2>&1 &
    unsealer=$!
}
reports() { wait_ok 60 "'$1'" grep -q "$1" "$DIR/unsealer.log" || ! cat "$DIR/unsealer.log"; }
declines() { reports "$1" && member_is m3 sealed; }
attempts_are() { is "$(admin m3 --json hsm roles | json '[r["tries_left"] for r in d["rows"] if r["role"] == "co"][0]')" "$1"; }
store() { install -m 600 "$(pin "$1")" "$stored.new" && mv "$stored.new" "$stored"; }
each() { for m in m1 m2 m3; do "$1" "$m"; done; }

t "a cluster of three is up" up
t "--watch reads no descriptor" refused_text 2 "whenever it needs it" admin m3 cluster unseal --watch --co-pin-fd 0
t "--watch refuses --json" refused_text 2 "only writes a log" admin m3 --json cluster unseal --watch --co-pin-file "$stored"
install -m 600 <(echo "po = not needed here") "$DIR/partial"
start_unsealer --secrets "$DIR/partial"
t "a secrets file without the password is reported" reports "has no unseal key; supply the CO password in $DIR/partial"
start_unsealer
t "a missing file is reported before it is needed" reports "supply the CO password in $stored"
t "the state is logged" reports "member state: authorized"
t "the core is pinned before the password is needed" grep "$(member_field m3 core)" "$DIR/unsealer.pins"

store po
each stop_member && each start_member
t "a wrong password is reported" declines "waiting for its file to change"
t "it was tried once" attempts_are 9
store co
t "the corrected file unseals the cluster" wait_ok 60 "all members" all_authorized
t "the password's use is logged" reports "logged in with the stored"

store po
each stop_member && start_unsealer && each start_member
t "a wrong password is reported after another restart" declines "waiting for its file to change"
for _ in 1 2 3 4; do admin m3 cluster unseal --co-pin-file "$stored" 2>/dev/null; done
start_unsealer
t "a new process leaves the last five attempts alone" declines "5 attempts left, which"
t "five attempts remain" attempts_are 5
t "the CO unseals by hand" unseal m3
t "the other members follow" wait_ok 60 "all members" all_authorized

store co
t "a way that fails is reported" reports "the way broken cannot encrypt a new unseal key: exit code 1"
cipher="openssl enc -aes-256-cbc -iter 1 -pass file:$(pin demo)"
way first "$cipher"
t "a way that works converts the password" reports "made an unseal key"
first=$(member_field m3 unseal_key)
way second "$cipher"
is_replaced() { [[ $(member_field m3 unseal_key) != *"$first"* ]] && grep -q second "$DIR"/unseal-key-*[0-9a-f]; }
t "another way gets another key" wait_ok 20 "a new key" is_replaced
second=$(member_field m3 unseal_key)
keeps_key() { reports "no key is stored for it, but for second" && is "$(member_field m3 unseal_key)" "$second"; }
export -n RINGKEEP_UNSEAL_CONF && start_unsealer && export RINGKEEP_UNSEAL_CONF
t "a missing file of ways does not replace the key" keeps_key
start_unsealer
rm "$stored"
each stop_member && each start_member
t "the key unseals the cluster" wait_ok 60 "all members" all_authorized
t "its use is logged" reports "unsealed the member with its unseal key, by the way second"
stop_unsealer
each stop_member && each start_member
once() { "$BUILD/ringkeep" --socket "$DIR/m3/ctl/admin.sock" --pins "${1:-$DIR}/unsealer.pins" cluster unseal --unattended; }
mkdir -m 700 "$DIR/elsewhere"
t "other pins name the missing file" eval 'becomes m3 sealed && refused_text 5 "the core has an unseal key, but $DIR/elsewhere" once "$DIR/elsewhere"'
head -c 100 "$DIR"/unseal-key-* >"$DIR/elsewhere/$(basename "$DIR"/unseal-key-*)"
t "a damaged file is named" refused_text 1 "is damaged: put back a copy" once "$DIR/elsewhere"
stop_member m3
way second "test -e $DIR/reachable || ! touch $DIR/reachable && $cipher"
once "$DIR" >"$DIR/once.log" 2>&1 &
waiting=$!
start_member m3
wait $waiting
code=$?
has_unsealed() { cat "$DIR/once.log" && is $code 0 && member_is m3 authorized; }
t "--unattended waits for the member, its peers and a way, and exits" has_unsealed
t "the others follow" wait_ok 60 "all members" all_authorized

store co
start_unsealer
stop_member m3 && cp -a "$DIR/m3" "$DIR/image" && start_member m3
t "m3 serves after its disk was copied" becomes m3 authorized
t "root signals a tamper event" machine m3 tamper signal lid
t "a locked member stays sealed" declines "tamper"
is_marked() { admin m1 tamper show | grep -w m3; }
t "the cluster marks m3" wait_ok 30 "the mark" is_marked
each stop_member
mv "$DIR/m3" "$DIR/locked" && mv "$DIR/image" "$DIR/m3"
start_unsealer && start_member m3
t "the earlier disk image stays sealed while it is alone" declines "waiting for a majority"
start_member m1 && start_member m2
t "it stays sealed when it learns of the event" declines "tamper"
t "the mark remains" is_marked
t "its key is removed" admin m3 cluster remove-unseal-key
t "the password does not replace a removed key" declines "delete that file to get a new key"
rm "$DIR"/unseal-key-*
t "--unattended says how to get a key" refused_text 5 "with which --watch makes one" once
t "the password leaves a marked member sealed too" declines "tamper state is 'marked'"
stop_unsealer
t "SIGTERM ends the command with 0" is $? 0
stop_member m3 && rm -r "$DIR"/m3/{core,raft,store}/* && start_member m3
t "--unattended refuses a member without a cluster" refused_text 1 "only a sealed member can be unsealed" once
e2e_finish
