#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests strict keyrings (policy 52). No member uses a key after any member has acknowledged its destruction, even if
# the leader is paused and resumed. Without a majority, a strict keyring is unusable while other keyrings still work.
# Making a keyring strict requires every member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
# shellcheck source=tests/lib/races.sh
. "$here/tests/lib/races.sh"
t "a cluster of three is up" up
clients_at m1 m2 m3

listed() { client --json key list demo "$@" --pin-file "$(pin demo)" | json "len(d.get('rows', []))"; }

t "a key is made" client key create demo --type ec:P-256 --label stays --pin-file "$(pin demo)"
t "control: destroy and use race in a keyring that is not strict" races 200
echo "# not strict: $(cat "$DIR/races")"
all_listed() { is "$(listed --linearizable)" "$(listed)"; }
t "a linearizable key list has as many objects as an ordinary one" all_listed

# -- becoming strict ---------------------------------------------------------------------
m3_daemon=$(daemon_pid m3)
kill -STOP "$m3_daemon"
t "making a keyring strict is not acknowledged while a member is unresponsive" refused_text 3 "every member" krso --policy strict=2
kill -CONT "$m3_daemon"
t "the keyring becomes strict once all members respond" retry_ok 30 "strict" krso --policy strict=2
t "the client sees the keyring as strict" is "$(client --json slots | json "[r['strict'] for r in d['rows']][0]")" True
for m in m1 m2 m3; do
    t "$m lists the keyring's strict mode as confirm" is "$(admin "$m" --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" confirm
done

# -- races -----------------------------------------------------------------------------------
t "destroy and use race in the strict keyring" races "$RACES"
t "no use after an acknowledged destroy" none_stale
t "most racing uses were refused because the key was gone" most_refused
echo "# strict: $(cat "$DIR/races")"
t "destroy and use race while leaders are paused and resumed" races_under_stops 2.1
t "no use follows an acknowledged destroy despite paused leaders" none_stale
echo "# strict, leaders stopped: $(cat "$DIR/races")"

# -- without a majority ----------------------------------------------------------------------
sign() { echo text >"$DIR/text"; client sign demo stays --mechanism ECDSA_SHA256 --in "$DIR/text" --out "$DIR/signature" --pin-file "$(pin demo)"; }
t "the strict keyring signs" sign
program "$(at m1)"
t "an application logs in" ready
t "the application signs" asked sign '^ok'
for m in m2 m3; do kill -STOP "$(daemon_pid "$m")"; done
t "the strict keyring refuses to sign without a majority" asked sign '^error (13|17|18) '
for m in m2 m3; do kill -CONT "$(daemon_pid "$m")"; done
again() { asked sign '^ok'; }
t "signing resumes when the majority returns" retry_ok 20 "a signature" again

# -- turning strict mode off --
t "the KRSO turns strict mode off" krso --policy strict=0
t "keyring list shows strict mode off" is "$(admin m1 --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" none
t "digests agree" digests_agree
e2e_finish
