#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Recorded signatures on three members: by every protocol, and while members are killed under load.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/signatures.sh
. "$here/tests/lib/signatures.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
cd "$DIR" && umask 077 || exit
po() { admin "$@" --po-pin-file "$(pin po)"; }
is_back() { wait_ok 60 "$1" member_is "$1" authorized && wait_ok 60 "all members" all_connected; }
t "the last release's module is built" release_client "$LAST_RELEASE" "$DIR"
t "a cluster is up" up
t "a key is created" as_user key create demo --label ca --type ec:P-256
t "the key is marked" record demo ca on

t "keyrings are created" eval 'strict_keyrings keys && make_pair'
t "a client uses a Secure Trusted Channel" po m1 client register secure --out "$DIR/secure" --stc --keyring keys --pin-file "$(pin demo)"
for name in mechanisms copies; do
    t "HA group: $name" scenario pair $name
    RINGKEEP_CONF=$DIR/secure/ringkeep.conf t "STC: $name" scenario keys $name
    module=$DIR/module-then.so t "the last release's module: $name" scenario keys $name
done
if openssl_has_ml_kem; then
    t "post-quantum signatures are recorded" scenario keys post_quantum
else
    skip "post-quantum signatures are recorded" "they require OpenSSL 3.5"
fi
t "a gateway is up" gateway_for keys $((BASE + 1797))
t "signatures of transit and KMIP are recorded" scenario keys gateway gateway-keys

scenario demo load ca stop >>returned 2>load.errors &
signer=$!
has_returned() { [ "$(wc -l <returned)" -ge "$1" ]; }
signs_more() { wait_ok 60 "more signatures" has_returned $(($(wc -l <returned) + 1000)); }
kill_member() {
    local pids
    mapfile -t pids < <(member_pid "$1" && pgrep -P "$(member_pid "$1")")
    kill -KILL "${pids[@]}"
    signs_more && start_member "$1" && is_back "$1"
}
kill_child() { kill -KILL "$(pgrep -n -P "$(member_pid "$1")" -f "$2")" && signs_more && is_back "$1"; }
t "32 threads sign" signs_more
for m in m1 m2 m3; do
    t "$m is killed entirely" kill_member $m
    t "a worker of $m is killed" kill_child $m 'ringkeep-hsm worker'
    t "the key manager of $m is killed" kill_child $m 'ringkeep-hsm keeper'
done
touch stop && wait $signer
t "no call has failed" is "$? $(<load.errors)" "0 "
t "the logs are exported" admin m1 audit export --all-members --out all.log
t "they verify" admin m1 audit verify --all-members
missing() { comm -23 <(sort returned) <(grep -o '"digest":"[0-9a-f]*","signature":"[0-9a-f]*"' all.log | sort); }
t "each of the $(wc -l <returned) returned signatures is in a log" is "$(missing | wc -l)" 0

# -- a member that misses the change --
absent='member m3 does not serve, and may lack this change'
config() { as_user key config "$@" 2>&1; }
is_absent() { admin "$1" member show m3 | grep -E '^alive +no'; }
t "two more keys are created" eval 'as_user key create demo --label late --type ec:P-256 && as_user key create keys --label late --type ec:P-256'
t "a change that all members receive has no such warning" prints_no 'does not serve' config demo late --state decrypt-only
t "m3 stops" eval 'stop_member m3 && wait_ok 30 "its absence" is_absent m1 && wait_ok 30 "its absence" is_absent m2'
t "a mark names m3" refused_text 0 "$absent" config demo late --record-signatures on
t "disabling a key names it" refused_text 0 "$absent" config demo late --state disabled
t "enabling a key does not" prints_no 'does not serve' config demo late --state enabled
t "a strict keyring needs no warning" prints_no 'does not serve' config keys late --record-signatures on
e2e_finish
