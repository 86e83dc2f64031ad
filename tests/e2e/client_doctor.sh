#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `ringkeep client doctor`. Breaks a client in each possible way and checks that the doctor describes the
# problem, suggests a fix and returns the matching exit code.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
t "a cluster of three is up" up
well=$DIR/client
sick=$DIR/sick

# fresh: a copy of the healthy client's files to spoil
fresh() { rm -rf "$sick" && cp -a "$well" "$sick"; }
doctor() { "$BUILD/ringkeep" --config "${1:-$sick}/ringkeep.conf" client doctor "${@:2}"; }
# says CODE WORDS: exit code and what is said
says() { refused_text "$1" "$2" doctor; }
warns() { # WORDS: and nothing worse
    local out
    out=$(doctor)
    local code=$?
    echo "exit $code: $out"
    [ "$code" -eq 0 ] && grep -qE "$1" <<<"$out"
}

healthy() {
    local out
    out=$(doctor "$well") || { echo "$out"; return 1; }
    echo "$out"
    [ "$(grep -c '^ok .*responds' <<<"$out")" -eq 3 ] && grep -q '^ok .*demo .*no role is locked' <<<"$out"
}
t "a healthy client: three members, one keyring, exit 0" healthy
as_json() { doctor "$well" --json | python3 -c 'import json,sys; j=json.load(sys.stdin); sys.exit(0 if j["ok"] and len(j["rows"]) >= 6 else 1)'; }
t "the same as JSON" as_json

# The key exchange is the best that OpenSSL here has.
group=X25519
! openssl list -kem-algorithms | grep -q X25519MLKEM768 || group=X25519MLKEM768
group_is_told() { [ "$(doctor "$well" | grep -c "^ok .*responds, key exchange $group\$")" -eq 3 ]; }
t "the doctor tells the key exchange, $group" group_is_told
links() { is "$(admin "$1" status --json | json '[r["links"] for r in d["rows"]]')" "['$group', '$group', '$group']"; }
t "a member tells that of all links" wait_ok 30 "they are there" links m1
t "another one, too" wait_ok 30 "they are there" links m2

fresh
sed -i 's/^state = /stat = /' "$sick/ringkeep.conf"
t "an unknown key is named with its line" says 2 'ringkeep.conf:[0-9]+.*stat'
fresh
rm "$sick/client.key"
t "a key that is not there" says 2 'client.key cannot be read'
fresh
chmod 644 "$sick/client.key"
t "a key that others can read is a warning" warns '^warn .*is accessible to other users'
fresh
openssl ecparam -name prime256v1 -genkey -noout -out "$sick/client.key" 2>/dev/null
t "a key of another certificate" says 2 'do not match'
fresh
echo nothing >"$sick/client.crt"
t "a certificate that is none" says 2 'is not a certificate'
fresh
rm "$sick/login.state"
t "lost pins are named" says 2 '^warn .*login.state does not exist'
t "and fail the check" says 2 'applications cannot log in'
t "because no program can log in" refused_text 2 'login.state' "$BUILD/ringkeep" --config "$sick/ringkeep.conf" key list demo --pin-file "$(pin demo)"
fresh
sed -i 's/^id = ..../id = 0000/' "$sick/ringkeep.conf"
t "a member of another cluster" says 4 'another cluster|does not match .cluster. id'
fresh
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$sick/other.key" -out "$sick/ca.crt" -subj /CN=other -days 900 2>/dev/null
t "a CA that is not the cluster's" says 3 'ca.crt does not belong to this cluster'
fresh
sed -i 's/^member = .*/member = 127.0.0.1:9/; 0,/127.0.0.1:9/!{/127.0.0.1:9/d}' "$sick/ringkeep.conf"
t "nobody at the address" says 3 'none of 1 can be used'

# A second cluster in the same file (the same members again, which nobody forbids).
two_clusters() {
    fresh
    cp -a "$well" "$sick/other"
    { echo "[cluster 1]"; echo "folder = other"; sed -n '/^\[cluster\]/,/^\[/{/^id/p;/^member/p}' "$well/ringkeep.conf"; } >>"$sick/ringkeep.conf"
}
two_clusters
both_are_looked_at() { [ "$(doctor | grep -c '^ok .*responds')" -eq 6 ]; }
t "members of both clusters are asked" both_are_looked_at
both_are_renewed() {
    local out
    out=$("$BUILD/ringkeep" --config "$sick/ringkeep.conf" client renew) || return 1
    echo "$out"
    [ "$(grep -c '^written ' <<<"$out")" -eq 2 ] && both_are_looked_at
}
t "certificates of both are renewed" both_are_renewed
echo nothing >"$sick/other/client.crt"
t "a certificate of the second cluster" says 2 'other/client.crt is not a certificate'
two_clusters
sed -i '/^\[cluster 1\]/,${s/^member = .*/member = 127.0.0.1:9/}' "$sick/ringkeep.conf"
sed -i '0,/127.0.0.1:9/b; /127.0.0.1:9$/d' "$sick/ringkeep.conf"
t "a second cluster that is away, beside one that serves" says 3 'none of 1 can be used'

po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
t "a second client is registered" po client register second --out "$DIR/second"
anew() {
    echo '# what people wrote' >>"$DIR/second/ringkeep.conf"
    refused_text 0 'second/ringkeep.conf already refers to this cluster and is unchanged' po client register second --out "$DIR/second" &&
        grep -q '^# what people wrote' "$DIR/second/ringkeep.conf"
}
t "registered anew it keeps its configuration" anew
unassigned() { refused_text 5 'none is assigned' doctor "$DIR/second"; }
t "no keyring is assigned to it" wait_ok 30 "the members know it" unassigned
t "it is revoked" po client revoke second
unknown() { refused_text 4 'does not know this client' doctor "$DIR/second"; }
t "no member knows it any more" wait_ok 30 "the members know that" unknown

# A clock that goes wrong, for the doctor alone.
cat >"$DIR/skew.c" <<'EOF'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>
int clock_gettime(clockid_t id, struct timespec *t)
{
    static int (*real)(clockid_t, struct timespec *);
    if (real == NULL) *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    const int rc = real(id, t);
    if (id == CLOCK_REALTIME) t->tv_sec += atol(getenv("SKEW"));
    return rc;
}
time_t time(time_t *out)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    if (out != NULL) *out = t.tv_sec;
    return t.tv_sec;
}
EOF
skewed() { # SECONDS CODE WORDS
    local preload=$DIR/skew.so
    [[ $BUILD != */asan ]] || preload="$(gcc -print-file-name=libasan.so):$preload"
    refused_text "$2" "$3" env SKEW="$1" LD_PRELOAD="$preload" "$BUILD/ringkeep" --config "$well/ringkeep.conf" client doctor
}
t "a clock can be set wrong" gcc -shared -fPIC -o "$DIR/skew.so" "$DIR/skew.c" -ldl
t "a clock that is ahead" skewed 900 1 ' s ahead of the member.*may seem out of date'
t "a clock that is behind" skewed -20 0 ' s behind the member'
ends_s=$(date -d "$(openssl x509 -noout -enddate -in "$well/client.crt" | cut -d= -f2)" +%s)
t "a certificate that ends soon" skewed $((ends_s - $(date +%s) - 900000)) 3 'client.crt expires in 10 days'
t "a certificate that has ended" skewed 100000000 2 'client.crt expired .* days ago'
t "a certificate that is still to come" skewed $((1700000000 - $(date +%s))) 2 'not valid for another'

fresh
export RINGKEEP_CONF=$well/ringkeep.conf
printf 'not the password\n' >"$DIR/wrong.pin"
chmod 600 "$DIR/wrong.pin"
new_keyring() {
    admin m1 keyring create waits --co-pin-file "$(pin co)" --password-pin-file "$DIR/wrong.pin" && po keyring assign waits demo-client
}
t "a keyring is new" new_keyring
t "its first password must be changed" wait_ok 30 "the members know it" warns 'must be changed before its first use'
t "it is changed" client keyring passwd waits --pin-file "$DIR/wrong.pin" --new-pin-file "$(pin demo)"
try_wrong() { client key list waits --pin-file "$DIR/wrong.pin" >/dev/null 2>&1; }
pause_it() { # each further one makes it longer: on a busy machine the first ones are over soon
    for _ in $(seq 1 12); do try_wrong; done
    for _ in 1 2 3 4 5 6; do
        warns '^warn .*waits .*is blocked for' && return
        retried "the doctor did not report the blocked login"
        try_wrong
    done
    return 1
}
t "many wrong passwords make it wait" pause_it
one_wrong() { refused 4 client key list demo --pin-file "$DIR/wrong.pin"; }
t "a wrong password is tried" one_wrong
t "a try is a warning, with what is left" warns '^warn .*demo .*attempts left'
t "where passwords lock instead of waiting" krso --policy 50=0
lock_it() {
    for _ in $(seq 1 12); do client key list demo --pin-file "$DIR/wrong.pin" >/dev/null 2>&1; done
    says 4 'demo .*the password of krco is locked'
}
t "until it is locked" lock_it
t "a login says so, too" refused_text 4 'this role is locked' client key list demo --pin-file "$DIR/wrong.pin"

third=$(member_pid m3)
stop_one() { kill -STOP "$third" && kill -KILL "$(daemon_pid m3)"; }
t "a member is away" stop_one
away() { doctor | grep -E '^warn .*is not responding'; }
t "which is a warning while others serve" away
kill -CONT "$third"

restart_all() {
    for m in m1 m2 m3; do stop_member "$m"; done
    for m in m1 m2 m3; do start_member "$m"; done
}
t "the whole cluster starts anew" restart_all
t "nobody has authorized a member" wait_ok 30 "they answer" says 7 'not authorized to use keys'
t "so that nobody serves" says 7 'none serves this client'
e2e_finish
