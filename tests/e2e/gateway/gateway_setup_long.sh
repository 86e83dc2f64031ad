#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep-gateway setup` and the `app` commands with --transit: resuming, least privilege and bad input.
# systemd_service.sh covers the packages with systemd.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit 1
port=$((BASE + 1797))
member=(--socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores")
officers=(--po-pin-file "$(pin po)" --co-pin-file "$(pin co)")
setup() { gateway "$1" setup "${member[@]}" "${@:2}" </dev/null; }

# -- setup --
for address in 0.0.0.0 https://localhost localhost:99999 a,DNS:b; do
    t "setup refuses the address $address" refused_text 2 'give the name or IP' setup gateway --address $address
done
t "setup refuses a busy port" refused_text 2 'in use; give another --address' setup gateway --address "127.0.0.1:$((BASE + 1792))"
t "setup refuses a label that would add a setting" refused_text 2 'control characters' setup gateway --keyring $'a\nrole = cu'
t "--client needs a password" refused_text 2 'give --pin-file' setup gateway --client client/ringkeep.conf
t "other commands refuse setup's options" refused_text 2 usage gateway gateway check --keyring demo
t "a new keyring needs a kit or a password" refused_text 2 "'transit' must outlast this machine" setup gateway --address localhost:$port "${officers[@]}"
(umask 077 && echo "the operator's own password" >own.pin)
t "KMIP's keyring needs a password of its own" refused_text 2 'give --kmip-pin-file' setup gateway --address localhost:$port --pin-file own.pin --kmip "${officers[@]}"
t "the refusals have written nothing" test ! -e gateway
t "setup stops at a wrong password" refused_text 1 'run setup again' \
    setup gateway --address localhost:$port --pin-file own.pin --po-pin-file "$(pin po)" --co-pin-file "$(pin po)"
t "setup resumes, and serves at localhost" refused_text 0 "serves at https://localhost:$port" setup gateway --address localhost:$port --pin-file own.pin "${officers[@]}"
state() { cat gateway/{gateway.pid,gateway.conf,transit.pin,tls.key,tls.crt} | cksum; }
before=$(state)
t "a repeated setup needs no password" setup gateway
t "setup refuses another keyring" refused_text 2 'another keyring' setup gateway --keyring demo
t "setup refuses another address" refused_text 2 'another address' setup gateway --address localhost:1
t "the repetitions have changed nothing" is "$(state)" "$before"
t "the password has one copy, which is private" is "$(grep -rlFf gateway/transit.pin gateway | xargs stat -c '%n %a')" "gateway/transit.pin 600"
gateway_stop gateway
t "setup starts a stopped gateway" refused_text 0 'in the background' setup gateway 99>lock
t "the gateway inherits no stray descriptor" test ! "/proc/$(gateway_pid gateway)/fd/99" -ef lock

# -- an application's rights --
app() { "$BUILD/ringkeep" app "$@" --transit --gateway gateway/gateway.conf; }
api() { # api DIRECTORY PATH [BODY [CURL_OPTION..]]
    curl -sS -m 60 --fail-with-body --cacert "${CA:-gateway/ca.crt}" -H "@$1/header" ${3:+-d "$3"} "${@:4}" "https://127.0.0.1:${PORT:-$port}/v1/$2"
}
as() { mkdir -p "$1" && echo "X-Vault-Token: ${2:?}" >"$1/header"; }
denied() { refused_text 22 'permission denied' api "$@"; }
hello='{"plaintext": "aGVsbG8="}'
printed_lines_work() { app add "$@" >printed && sed -n '/^# Try/,$p' printed | bash -e | grep vault:v1:; }
log_in() { api "$1" auth/approle/login "{\"role_id\": \"$(<"$1/role-id")\", \"secret_id\": \"$(<"$1/secret-id")\"}"; }
as root "$(gateway gateway root-token --quiet)"
t "a dry run lists the steps" refused_text 0 'would run key create: shop' app add shop --dry-run
t "the dry run has made nothing" is "$(app list --json | json 'd["rows"]')$(find . -name shop)" '[]'
t "the printed lines encrypt" printed_lines_work shop
t "no credential is printed" no_match 'rk\.[0-9a-f]' printed <(app add shop --json) gateway/{gateway,access}.log
t "the files are private" is "$(stat -c %a shop shop/* | sort -u | xargs)" "600 700"
t "the printed lines sign, from a directory that needs quoting" printed_lines_work signer --type ec:P-256 --out "it's \$here"
t "the printed lines compute a MAC" printed_lines_work macs --type hmac
t "an RSA application encrypts" printed_lines_work both --type rsa-2048
t "the RSA application signs" api both transit/sign/both/sha2-384 '{"input": "aGk="}'
sealed=$(api shop transit/encrypt/shop "$hello" | json 'json.dumps({"ciphertext": d["data"]["ciphertext"]})')
as login "$(log_in shop | json 'd["auth"]["client_token"]')"
for who in shop login; do
    t "$who decrypts" refused_text 0 aGVsbG8= api $who transit/decrypt/shop "$sealed"
    t "$who gets a data key" api $who transit/datakey/plaintext/shop '{}'
    for path in transit/{encrypt/{both,shop2},keys/shop{,/rotate,/config,/trim}} sys/policies/acl/app-shop auth/{token/create,approle/role/shop/secret-id}; do
        t "$who is denied $path" denied $who "$path" "$hello"
    done
    t "$who cannot delete its key" denied $who transit/keys/shop '' -X DELETE
done
t "the token can look itself up" refused_text 0 '"policies": ?\["app-shop"]' api shop auth/token/lookup-self
t "the access log names the application" wait_ok 10 "the line" grep '"name":"app-shop"' gateway/access.log
t "list names the applications" is "$(app list | awk 'NR > 1 { print $1 }' | xargs)" "both macs shop signer"
t "show counts the tokens" refused_text 0 '^tokens +2$' app show shop

# -- repeating --
steps() { is "$(app add "${@:2}" --json | json '",".join(r["command"] for r in d["rows"])')." "$1."; }
t "an administrator tunes the role" api root auth/approle/role/shop '{"token_ttl": "20m"}'
printf '\r\n' >>shop/token
t "a repeated add changes nothing" refused_text 0 'nothing to change' app add shop
api root sys/policies/acl/app-macs '' -X DELETE && rm macs/token
t "add makes only what is missing" steps "policy create,credential issue" macs
api macs auth/token/revoke-self '{}'
t "add does not undo a revocation" refused_text 2 'no longer valid' app add macs
api root transit/keys/macs/config '{"deletion_allowed": true}' >/dev/null && api root transit/keys/macs '' -X DELETE
t "add does not replace a deleted key" refused_text 5 'was deleted' app add macs --out macs2
touch shop/.ringkeep-partial
t "add tolerates the temporary file of a killed command" app add shop
t "add writes a Secret" app add shop --kubernetes shop.yaml
t "the Secret has the token" grep -F "  token: \"$(base64 -w0 shop/token)\"" shop.yaml

# -- refusals --
api root auth/approle/role/manual '{}' && api root sys/policies/acl/app-taken '{"policy": "path \"x\" { capabilities = [\"read\"] }"}'
while IFS='|' read -r code text line; do
    # shellcheck disable=SC2086
    t "app $line is refused" refused_text "$code" "$text" app $line
done <<'END'
2|name has up to|add a+b
2|key's name has|add other --key +
2|type|add other --type nonsense
2|keyring that|add other --keyring demo
2|cannot write in|add other --out no/such
2|a transit application has one key|add other --role krco
2|works through the gateway on this machine|remove shop --socket m1/ctl/admin.sock
5|no transit application|remove other
2|holds other files, or others|add other --out client
2|belongs to another or a removed|add other --out shop
6|uses the key shop|add shop --key both
2|has the type|add shop --type ed25519
2|policy app-taken exists|add taken
2|not made by|add manual
2|not made by|remove manual
END
t "a name must be text" refused_text 2 'is not UTF-8 text' app show $'\xff'
t "a missing gateway is explained" refused_text 2 "cannot use the gateway's files" "$BUILD/ringkeep" app list --transit --gateway none.conf
t "the refusals have left nothing" is "$(app list --json | json 'len(d["rows"])')$(find . -name other)" 4

# -- a second gateway, with a certificate from a CA --
second=(gateway2 --address "127.0.0.1:$((port + 10))" --name second "${officers[@]}")
certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@" 2>/dev/null; }
mkdir gateway2 && certify -subj /CN=ca -keyout ca.key -out gateway2/ca.crt
certify -subj /CN=second -CA gateway2/ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out gateway2/tls.crt
t "setup keeps a certificate whose key is missing" refused_text 2 'needs both' setup "${second[@]}"
mv tls.key gateway2
t "setup refuses a certificate for another name" refused_text 2 'not valid for localhost' setup gateway2 --address localhost --no-start
t "an existing keyring needs its password" refused_text 2 pin-file setup "${second[@]}"
mkdir -m 700 kit && (umask 077 && echo "po = $(<"$(pin po)")" >kit/cluster.secrets)
setup "${second[@]}" --kit kit >advice 2>&1
t "the advice names the file for that password" grep "gateway2/transit.pin does not; put the KRCO's password into that file" advice
t "the advice names no option that setup rejects" no_match officer-file advice
t "a wrong keyring password is refused" refused 1 setup "${second[@]}" --pin-file "$(pin demo)"
t "the second gateway is set up through a relay" gateway "${second[@]}" setup --pin-file gateway/transit.pin \
    --via "$BUILD/ringkeep --socket m1/ctl/admin.sock relay" --pins secrets/cores
CA=gateway2/ca.crt PORT=$((port + 10)) t "the application works there" api shop transit/decrypt/shop "$sealed"

# -- removing --
t "a dry run of remove lists both tokens" is "$(app remove shop --dry-run | grep -c 'would run token revoke')" 2
t "remove revokes both tokens" is "$(app remove shop | grep -c '^token revoke')" 2
t "other applications still work" api both transit/encrypt/both "$hello"
t "a new application does not get the key by accident" refused_text 2 'add --key shop' app add shop --out shop2
t "it gets the key on request" app add shop --out shop2 --key shop
t "the old data decrypts" refused_text 0 aGVsbG8= api shop2 transit/decrypt/shop "$sealed"
# no retry: it waits for the refusal
for who in shop login; do t "the old token of $who stays revoked" wait_ok 5 "the cache" denied $who transit/decrypt/shop "$sealed"; done
cp shop2/role-id shop
t "the old secret id stays invalid" refused_text 22 'invalid role or secret' log_in shop

# -- the system's service without systemd, with private copies of the system's directories --
if [ "$(id -u)" -ne 0 ] || ! unshare --mount true 2>/dev/null; then
    skip "the service" "it needs root and a mount namespace"
    e2e_finish
fi
t "add hands the directory over" app add given --owner nobody
t "add can be repeated after that" app add given --owner nobody
rm given/token
t "add does not write in another user's directory" refused_text 2 'belongs to another user now' app add given
install -D -t bin "$BUILD"/ringkeep{,-gateway} && mkdir -p system/{etc,var/lib,var/log,run} && cp /etc/{passwd,group,hosts,login.defs} system/etc
system() {
    # shellcheck disable=SC2016
    PATH=$DIR/bin:$PATH:/usr/sbin unshare --mount bash -ec \
        'for d in var/lib var/log run etc; do mount -n --bind "system/$d" "/$d"; done; umask 077; exec "$@"' bash "$@"
}
service_end() {
    [ ! -s system/run/ringkeep-gateway/gateway.pid ] || kill "$(<system/run/ringkeep-gateway/gateway.pid)"
    e2e_end
}
trap service_end EXIT
prompts() {
    system "$here/tests/lib/typist.py" "PO =$(<"$(pin po)")" "CO =$(<"$(pin co)")" -- \
        ringkeep-gateway setup --address "127.0.0.1:$((port + 20))" --name service --keyring service --pin-file own.pin "${member[@]}" >typed
    cat typed && grep -q 'gateway serves' typed && is "$(grep -c 'password: ' typed)" 2
}
t "the service needs root" refused_text 1 'requires root' system setpriv --reuid nobody ringkeep-gateway setup
t "setup asks two questions and starts the service" prompts
t "the service does not run as root" grep -P '^Uid:(\t[1-9]\d*){4}$' "/proc/$(<system/run/ringkeep-gateway/gateway.pid)/status"
t "add finds the service, and asks nothing" system ringkeep app add till --transit </dev/null
CA=till/ca.crt PORT=$((port + 20)) t "the service encrypts" api till transit/encrypt/till "$hello"
t "the service owns all its state" prints_nothing system find /var/{lib,log}/ringkeep-gateway ! -user ringkeep-gateway
t "only root can change its secrets" is "$(system stat -c '%U:%G %a' /etc/ringkeep-gateway/{tls.key,transit.pin} | uniq)" "root:ringkeep-gateway 640"
e2e_finish
