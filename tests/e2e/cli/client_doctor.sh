#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `ringkeep client doctor`. Breaks a client in each possible way and checks that the doctor describes the
# problem, suggests a fix and returns the matching exit code.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up
well=$DIR/client
sick=$DIR/sick

# Makes a fresh copy of the healthy client's files, for a test to break.
fresh() { rm -rf "$sick" && cp -a "$well" "$sick"; }
doctor() { "$BUILD/ringkeep" --config "${1:-$sick}/ringkeep.conf" client doctor "${@:2}"; }
# reports CODE PATTERN: checks the doctor's exit code and output.
reports() { refused_text "$1" "$2" doctor; }
warns() { # PATTERN: the output matches, and the doctor exits 0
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
t "the doctor passes a healthy client with three members and one keyring" healthy
as_json() { doctor "$well" --json | python3 -c 'import json,sys; j=json.load(sys.stdin); sys.exit(0 if j["ok"] and len(j["rows"]) >= 6 else 1)'; }
t "the doctor reports a healthy client as JSON" as_json

# Expect the hybrid key exchange if the local OpenSSL supports it.
group=X25519
! openssl list -kem-algorithms | grep -q X25519MLKEM768 || group=X25519MLKEM768
group_is_told() { [ "$(doctor "$well" | grep -c "^ok .*responds, key exchange $group\$")" -eq 3 ]; }
round_trips() { is "$(doctor "$well" | grep -E '^ok .*m[123] \(round trip [0-9]+\.[0-9]{2} ms\) responds' | grep -cvF ' 0.00 ms')" 3; }
t "the doctor reports each member's round-trip time" round_trips
t "the doctor reports the key exchange $group" group_is_told
links() { is "$(admin "$1" status --json | json '[r["links"] for r in d["rows"]]')" "['$group', '$group', '$group']"; }
t "m1's status shows the key exchange of all peer links" wait_ok 30 "they are there" links m1
t "m2's status shows the key exchange of all peer links" wait_ok 30 "they are there" links m2

fresh
sed -i 's/^state = /stat = /' "$sick/ringkeep.conf"
t "the doctor names an unknown setting and its line" reports 2 'ringkeep.conf:[0-9]+.*stat'
one_failure() { is "$(doctor "$sick" --json 2>/dev/null | json 'd["ok"], d["code"] != 0, d["findings"][0]["id"]')" "$1"; }
t "a failure is one JSON object, with the findings" one_failure "(False, True, 'configuration')"
t "the doctor says who registers a client, and where" reports 2 'an administrator run this on a member'
fresh
printf 'discovery = no\r\n' | iconv -t UTF-16LE >>"$sick/ringkeep.conf"
t "the doctor names the encoding of an appended line" reports 2 'ringkeep.conf:[0-9]+.*appended in UTF-16'
fresh
rm "$sick/client.key"
t "the doctor reports a missing client key" reports 2 'client.key cannot be read'
fresh
chmod 644 "$sick/client.key"
t "the doctor warns about a key that others can read" warns '^warn .*is accessible to other users'
fresh
openssl ecparam -name prime256v1 -genkey -noout -out "$sick/client.key" 2>/dev/null
t "the doctor reports a key that does not match the certificate" reports 2 'do not match'
iconv -t UTF-16 "$DIR/client/client.key" >"$sick/client.key"
t "the doctor reports a key in UTF-16" reports 2 'cannot be parsed as a private key'
t "its advice names the encoding" reports 2 'PEM in UTF-8'
fresh
echo nothing >"$sick/client.crt"
t "the doctor reports a malformed certificate" reports 2 'is not a certificate'
fresh
rm "$sick/login.state"
t "the doctor reports a missing login.state" reports 2 '^warn .*login.state does not exist'
t "the doctor fails the login check without login.state" reports 2 'applications cannot log in'
t "a login fails without login.state" refused_text 2 'login.state' "$BUILD/ringkeep" --config "$sick/ringkeep.conf" key list demo --pin-file "$(pin demo)"
fresh
sed -i 's/^id = ..../id = 0000/' "$sick/ringkeep.conf"
t "the doctor reports a wrong cluster id" reports 4 'another cluster|does not match .cluster. id'
fresh
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$sick/other.key" -out "$sick/ca.crt" -subj /CN=other -days 900 2>/dev/null
t "the doctor reports a CA that is not the cluster's" reports 3 'ca.crt does not belong to this cluster'
t "a call does not spend its 20 s on members of another CA" refused_text 3 'unknown CA' \
    timeout 15 "$BUILD/ringkeep" --config "$sick/ringkeep.conf" key list demo --pin-file "$(pin demo)"
fresh
sed -i 's/^member = .*/member = 127.0.0.1:9/; 0,/127.0.0.1:9/!{/127.0.0.1:9/d}' "$sick/ringkeep.conf"
t "the doctor reports an unreachable member address" reports 3 'none of 1 can be used'

# Adds a second cluster to the configuration. It lists the same members, which is allowed.
two_clusters() {
    fresh
    cp -a "$well" "$sick/other"
    { echo "[cluster 1]"; echo "folder = other"; sed -n '/^\[cluster\]/,/^\[/{/^id/p;/^member/p}' "$well/ringkeep.conf"; } >>"$sick/ringkeep.conf"
}
two_clusters
both_are_looked_at() { [ "$(doctor | grep -c '^ok .*responds')" -eq 6 ]; }
t "the doctor checks the members of both configured clusters" both_are_looked_at
both_are_renewed() {
    local out
    out=$("$BUILD/ringkeep" --config "$sick/ringkeep.conf" client renew) || return 1
    echo "$out"
    [ "$(grep -c '^written ' <<<"$out")" -eq 2 ] && both_are_looked_at
}
t "client renew renews the certificates for both clusters" both_are_renewed
echo nothing >"$sick/other/client.crt"
t "the doctor reports a malformed certificate for the second cluster" reports 2 'other/client.crt is not a certificate'
two_clusters
sed -i '/^\[cluster 1\]/,${s/^member = .*/member = 127.0.0.1:9/}' "$sick/ringkeep.conf"
sed -i '0,/127.0.0.1:9/b; /127.0.0.1:9$/d' "$sick/ringkeep.conf"
t "the doctor fails if one of two clusters is unreachable" reports 3 'none of 1 can be used'

po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
t "a second client is registered" po client register second --out "$DIR/second"
reregister() {
    echo '# what people wrote' >>"$DIR/second/ringkeep.conf"
    refused_text 0 'second/ringkeep.conf already refers to this cluster and is unchanged' po client register second --out "$DIR/second" &&
        grep -q '^# what people wrote' "$DIR/second/ringkeep.conf"
}
t "registering a client again keeps its configuration file" reregister
unassigned() { refused_text 5 'none is assigned' doctor "$DIR/second"; }
t "the doctor reports a client without a keyring" wait_ok 30 "the members know it" unassigned
t "the second client is revoked" po client revoke second
unknown() { refused_text 4 'does not know this client' doctor "$DIR/second"; }
t "the doctor reports a revoked client as unknown" wait_ok 30 "the members know that" unknown

# A preloaded library that shifts only the doctor's wall clock.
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
skewed() { # SECONDS EXIT_CODE PATTERN
    local preload=$DIR/skew.so
    [[ $BUILD != */asan ]] || preload="$(gcc -print-file-name=libasan.so):$preload"
    refused_text "$2" "$3" env SKEW="$1" LD_PRELOAD="$preload" "$BUILD/ringkeep" --config "$well/ringkeep.conf" client doctor
}
t "the clock-skew library builds" gcc -shared -fPIC -o "$DIR/skew.so" "$DIR/skew.c" -ldl
t "the doctor fails a clock that is 15 minutes ahead" skewed 900 1 ' s ahead of the member.*may seem out of date'
t "the doctor warns about a clock that is 20 seconds behind" skewed -20 0 ' s behind the member'
ends_s=$(date -d "$(openssl x509 -noout -enddate -in "$well/client.crt" | cut -d= -f2)" +%s)
t "the doctor reports a certificate that expires soon" skewed $((ends_s - $(date +%s) - 900000)) 3 'client.crt expires in 10 days'
t "the doctor reports an expired certificate" skewed 100000000 2 'client.crt expired .* days ago'
t "the doctor reports a certificate that is not yet valid" skewed $((1700000000 - $(date +%s))) 2 'not valid for another'

fresh
export RINGKEEP_CONF=$well/ringkeep.conf
printf 'not the password\n' >"$DIR/wrong.pin"
chmod 600 "$DIR/wrong.pin"
new_keyring() {
    admin m1 keyring create waits --co-pin-file "$(pin co)" --password-pin-file "$DIR/wrong.pin" && po keyring assign waits demo-client
}
t "a new keyring is created and assigned" new_keyring
t "the doctor warns that a keyring's initial password must be changed" wait_ok 30 "the members know it" warns 'must be changed before its first use'
t "the keyring's initial password is changed" client keyring password waits --pin-file "$DIR/wrong.pin" --new-pin-file "$(pin demo)"
try_wrong() { client key list waits --pin-file "$DIR/wrong.pin" >/dev/null 2>&1; }
pause_it() { # each failure lengthens the delay; a short one may expire before the doctor runs
    for _ in $(seq 1 12); do try_wrong; done
    for _ in 1 2 3 4 5 6; do
        warns '^warn .*waits .*is blocked for' && return
        retried "the doctor did not report the blocked login"
        try_wrong
    done
    return 1
}
t "the doctor reports a login delayed by wrong passwords" pause_it
one_wrong() { refused 4 client key list demo --pin-file "$DIR/wrong.pin"; }
t "a wrong password is refused" one_wrong
t "the doctor warns how many login attempts are left" warns '^warn .*demo .*attempts left'
t "keyring policy 50 is set to lock roles instead of delaying logins" krso --policy 50=0
lock_it() {
    for _ in $(seq 1 12); do client key list demo --pin-file "$DIR/wrong.pin" >/dev/null 2>&1; done
    reports 4 'demo .*the password of krco is locked'
}
t "the doctor reports a locked role" lock_it
t "a login reports that the role is locked" refused_text 4 'this role is locked' client key list demo --pin-file "$DIR/wrong.pin"

third=$(member_pid m3)
stop_one() { kill -STOP "$third" && kill -KILL "$(daemon_pid m3)"; }
t "m3's daemon is killed and kept down" stop_one
away() { doctor | grep -E '^warn .*is not responding'; }
t "the doctor warns about one unresponsive member" away
kill -CONT "$third"

restart_all() {
    for m in m1 m2 m3; do stop_member "$m"; done
    for m in m1 m2 m3; do start_member "$m"; done
}
t "all members restart" restart_all
t "the doctor reports members that are not authorized" wait_ok 30 "they answer" reports 7 'not authorized to use keys'
t "the doctor reports that no member serves the client" reports 7 'none serves this client'
e2e_finish
