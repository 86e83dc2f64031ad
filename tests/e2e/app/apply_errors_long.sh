#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The rarer refusals of `ringkeep apply`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/apply.sh
. "$here/tests/lib/apply.sh"
start_empty 1
{ declare_members prod m1 && declare_client; } >"$DIR/wanted.conf"
(umask 077 && echo too-short >"$(pin short)" && mkdir "$DIR/bad" && echo text >"$DIR/bad/client.key")
"$BUILD/ringkeep" client init "$DIR/client" >/dev/null

t "a password option is refused" refused_text 2 'takes passwords only from' apply --co-pin-file "$(pin co)"
t "a second way to the members is refused" refused_text 2 'says how to reach its members' apply --socket "$DIR/none"
while IFS='|' read -r name script code message; do
    t "$name is refused" refused_text "$code" "$message" edited "$script"
done <<'EOF'
an empty file|d|2|declares no member
a member with two ways to it|/^socket/a via = false|2|:7: a member needs either
a first member that does not vote|/^socket/a voting = No|2|list a voter first
a damaged client key|s/= client/= bad/|2|as a PEM key; repair it
one key for two clients|$a [client two]\npublic_key = client/client.spki|6|has the key of client
one directory for two clients|$a [client two]\ndirectory = client|2|:15: .*directory of its own
a new keyring without a password|/^pin_file/d|2|does not exist; to create it
a password that the policy forbids|/^pin_file/a policy = pin_min=40|1|the password in .* 40 to 255
a short domain secret|s/domain.pin$/short.pin/|1|the cluster secret must have at least
a schedule without an interval|$a [backup]|2|:15: .*needs every_hours
EOF
t "the member is untouched" member_is m1 uninitialised

t "the cluster and the client are created" runs 'init,cluster create,client register' edited '/keyring/d; /^pin_file/d'
impatient='s/^wait.*/wait = 1/'
sed -i.good "s/^member = .*/member = 127.0.0.1:$((BASE + 1799))/" "$DIR/client/ringkeep.conf"
t "an unreachable client port is reported after the steps so far" \
    refused_text 3 '"keyring assign".*"ok": false.*as a client from this machine' edited "$impatient" --json
mv "$DIR/client/ringkeep.conf"{.good,}
t "the next run finishes the keyring" runs 'keyring password' apply
t "a keyring with two officers is created" admin m1 keyring create two --identity dual --co-pin-file "$(pin co)" \
    --password-pin-file "$(pin demo)"
t "its password is left to them" refused_text 1 'has its own KRSO' edited 's/ demo$/ two/; s/ demo]/ two]/'

cat >"$DIR/restoring.py" <<'EOF'
import os
while data := os.read(0, 65536):
    os.write(1, data.replace(b"authorized", b"restoring "))
EOF
t "the wait for a member is bounded" refused_text 3 'is still in state' \
    edited "$impatient; s,^socket = \(.*\),via = $BUILD/ringkeep --socket $DIR/\1 relay | python3 $DIR/restoring.py,"

start_empty 2
t "a second member joins" join_member m2
t "both members vote" wait_ok 30 "two voters" voters m1 2
stop_member m2
t "a minority's stale state is not compared" wait_ok 30 "the loss" refused_text 3 'the cluster has no majority' edited "$impatient"
stop_member m1 && start_member m1
t "the member restarts" wait_ok 30 "the restart" member_is m1 sealed
t "a minority is not unsealed" refused_text 3 'sealed and reaches no majority' edited "$impatient"
stop_member m1 && rm -r "$DIR/m1/core" && start_member m1
t "a member that lost only its core's volume is not initialized" refused_text 1 'its core is not in that cluster' apply
e2e_finish
