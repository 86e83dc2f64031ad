#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests strict keyrings (policy 52). No member uses a key after any member has acknowledged its destruction, even if
# the leader is paused and resumed. Without a majority, a strict keyring is unusable while other keyrings still work.
# Making a keyring strict requires every member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
# shellcheck source=tests/lib/races.sh
. "$here/tests/lib/races.sh"
t "a cluster of three is up" up
clients_at m1 m2 m3

listed() { client --json key list demo "$@" --pin-file "$(pin demo)" | json "len(d.get('rows', []))"; }

t "a key is made" client key generate demo --type ec:P-256 --label stays --pin-file "$(pin demo)"
t "races in a keyring that is not strict end" races 200
echo "# not strict: $(cat "$DIR/races")"
all_listed() { is "$(listed --linearizable)" "$(listed)"; }
t "a find with what anybody was told" all_listed

# -- becoming strict ---------------------------------------------------------------------
m3_daemon=$(daemon_pid m3)
kill -STOP "$m3_daemon"
t "with a member that does not answer it is not acknowledged" refused_text 3 "every member" krso --policy strict=2
kill -CONT "$m3_daemon"
t "with all it is" retry_ok 30 "strict" krso --policy strict=2
t "the client sees it" is "$(client --json slots | json "[r['strict'] for r in d['rows']][0]")" True
for m in m1 m2 m3; do
    t "$m shows it" is "$(admin "$m" --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" confirm
done

# -- races -----------------------------------------------------------------------------------
t "races in the strict keyring" races "$RACES"
t "no use after an acknowledged destroy" none_stale
t "they were refused for want of the key" most_refused
echo "# strict: $(cat "$DIR/races")"
t "races while leaders are stopped and go on" races_under_stops 2.1
t "no use after an acknowledged destroy" none_stale
echo "# strict, leaders stopped: $(cat "$DIR/races")"

# -- without a majority ----------------------------------------------------------------------
sign() { echo text >"$DIR/text"; client sign demo stays --mechanism ECDSA_SHA256 --in "$DIR/text" --out "$DIR/signature" --pin-file "$(pin demo)"; }
t "it signs" sign
program "$(at m1)"
t "a program logs in" ready
t "it signs" asked sign '^ok'
for m in m2 m3; do kill -STOP "$(daemon_pid "$m")"; done
t "without a majority it does not" asked sign '^error (13|17|18) '
for m in m2 m3; do kill -CONT "$(daemon_pid "$m")"; done
again() { asked sign '^ok'; }
t "with one it does" wait_ok 20 "a signature" again

# -- no longer ---------------------------------------------------------------------------------
t "it may be given up" krso --policy strict=0
t "the list shows it" is "$(admin m1 --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" none
t "digests agree" digests_agree
e2e_finish
