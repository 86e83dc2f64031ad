#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key's last use is kept by default, survives a restart, and is never shown as "never" when it is unknown.
# `audit search` finds a key by its name.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
cd "$DIR" || exit 1
stay_within_hour 90
MEMBERS=1 t "a member is up" up
t "keys are created" eval 'make_key root && make_key idle && keys create orders --type ecdsa-p256 && keys rotate orders'
t "creating, rotating and showing a key does not use it" eval 'keys show orders && use_is orders never'
t "an old version signs" sign_by orders@1
t "its key counts as used, with the client" used_by orders demo-client
t "key show gives the last use" refused_text 0 '^last_used +20' keys show orders
t "key show gives an ordinary key's creation" refused_text 0 '^created +20' keys show idle
t "a listing says since when it knows" refused_text 0 'last uses are known since 20' keys list --keys
t "a new key has not been unused for a day" unused_are "" 1d --with-unknown

t "uses are counted" krso --policy count_uses=1 --policy key_grace_days=7
t "the member restarts right after a use" eval 'sign_by root && restart_only_member'
t "the use survives, although its count does not" refused_text 0 'private key +root .*uses=0 last=20.* client=demo-client' keys list --verbose
t "an orderly restart loses nothing" use_is idle never
t "only the unused key is selected" unused_are idle 0s
t "key destroy mentions a recent use" refused_text 0 "was used recently, at 20.* by client 'demo-client'" keys destroy root
t "an undeleted key has its last use" eval 'keys undelete root && used_by root demo-client'
t "a named key may be deleted" keys config orders --deletion allow
t "a dry run mentions its use" refused_text 0 'was used recently' keys destroy orders --dry-run
t "nothing is said about an unused key" prints_no recent with_errors keys destroy idle --dry-run

search() { admin m1 audit search "$@"; }
by_name() { search keyring=demo "$@" --config client/ringkeep.conf --pin-file "$(pin demo)"; }
auditor() { admin m1 "$@" --auditor-pin-file "$(pin po)"; }
t "an empty search says that uses were not recorded" refused_text 0 'key uses were not being recorded: .*ringkeep key show gives a key' by_name key=root class=usage
t "it says what the class first covers" refused_text 0 "class first has at most a client's first use" search class=first before=2020-01-01
t "a search without a login says what it needs" refused_text 4 'only a keyring login can look up' search key=orders
t "it still finds a named key's changes" refused_text 4 '"key rotated"' search object=orders
t "an unknown name is an error" refused_text 5 'the keyring has no key named' by_name key=absent
t "it is not blamed on unrecorded uses" is "$(by_name key=absent 2>&1 | grep -c 'not being recorded')" 0
t "without a login, it names what is left out" refused_text 4 'uses, state changes and copies.*ordinary key' search key=orders
t "a key is destroyed" eval 'make_key tls && keys destroy tls'
earlier=$(keys deleted | grep '^tls ' | grep -oE '[0-9a-f]{32}' || echo unlisted)
t "its name finds it" refused_text 0 "$earlier" by_name key=tls
t "another key takes the name" make_key tls
t "the name still finds the earlier key" refused_text 0 "$earlier" by_name key=tls
t "the search says what a purged key needs" refused_text 0 'covers live and deleted keys.*purged.*object=ID' by_name key=tls
t "an application runs as the CU" admin m1 app add web --keyring demo --officer-file "$(pin demo)" --co-pin-file "$(pin co)" --po-pin-file "$(pin po)"
t "its search says what it lacks" refused_text 0 'deleted keys could not be looked up' \
    search keyring=demo key=tls --config web/ringkeep.conf --pin-file web/pin
t "both keys are purged" eval 'keys destroy tls && keys purge --all-objects --confirm demo'
t "the id finds a purged key" refused_text 0 "$earlier" search "object=$earlier"
t "a bare name gets advice" refused_text 0 'is the name of a key, search with' search idle
t "uses are audited from now on" eval 'auditor auditor init && auditor audit classes usage,success && sign_by orders@2'
t "a use of any version is found by the key's name" wait_ok 10 "the record" refused_text 0 '"class":"usage"' by_name key=orders
t "an empty search says since when uses are recorded" refused_text 0 'not being recorded before 20' by_name key=idle class=usage
t "it says nothing about a period that was recorded" prints_no 'not being recorded' with_errors by_name key=idle after=2999
t "the login is announced" refused_text 0 'logging in to keyring' by_name key=idle

nap 3 # so that a period can begin between the keys' creation and the crash
crashed=$EPOCHSECONDS
across_crash() { echo "$((EPOCHSECONDS - crashed + 1))s"; }
t "the daemon is killed" kill -KILL "$(daemon_pid m1)"
t "the member restarts" restart_only_member
t "a reported use survives a crash" used_by root demo-client
t "after a crash, no key passes for never used" use_is idle unknown
t "the listing says how long that key is known to be unused" wait_ok 10 "the next second" refused_text 0 '^idle .* none since 20' keys list --keys
t "a period with the crash gives an incomplete answer" left_out interrupted 1 "$(across_crash)"
t "the listing says what may be missing" refused_text 8 'whole period was recorded.*none was lost since 20' keys list --unused "$(across_crash)"
t "on request, it lists the key with that reason" refused_text 0 '^idle .* interrupted' keys list --with-unknown --unused "$(across_crash)"
t "a period after the crash gives a complete answer" wait_ok 10 "the next second" unused_are idle 0s
e2e_finish
