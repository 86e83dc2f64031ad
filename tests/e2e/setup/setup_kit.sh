#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guided setup and its kit. After the loss of all members and the gateway, both kinds of application work unchanged.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
host=(--backup-dir "$DIR/backups" --monitoring "127.0.0.1:$((BASE + 5))")

# -- a new cluster --
t "shares inside the kit are refused" refused_text 2 'go to other people than the kit' set_up m1 --kit bad --shares bad/shares
t "a threshold above the number of holders is refused" refused_text 2 'does not exceed theirs' set_up m1 --kit bad --holders a,b --need 3
t "a directory with other files is not given to the daemon" refused_text 2 'an empty directory that this user can reach' set_up m1 --kit bad --backup-dir "$DIR"
install -m 600 <(echo 'so = a password of my own') bad/cluster.secrets
t "an incomplete kit is refused" refused_text 2 'a kit holds every secret' set_up m1 --kit bad "${host[@]}"
t "a policy against the answer is refused" refused_text 1 'the answer about resets contradicts' set_up m1 --kit kit --policy so_reset=1
under=("$here/tests/lib/typist.py" 'opens backups=ann, bo, cy' 'forgotten password\? =yes' --)
t "the guided setup finishes" set_up m1 --kit kit --invites 1 "${host[@]}"
under=()
[ "$e2e_failed" -eq 0 ] || e2e_finish
t "it asks two questions" is "$(grep -c '\]: ' m1.out)" 2
t "the joining command has the host options" grep -F -- "--secrets - ${host[*]} <kit/cluster.secrets" m1.out
t "later shares stay out of the kit too" refused_text 2 'which must never hold shares' rk m1 backup key 2 a,b --out kit/shares --secrets kit/cluster.secrets
t "it shows no secret" is "$(grep -cFf <(sed -n 's/^[a-z]* = //p' kit/cluster.secrets; grep -hv '^#' shares/*) m1.out)" 0
t "the kit and the shares are private and apart" is "$(find kit shares -type f -perm 600 | LC_ALL=C sort | xargs)" \
    "kit/README.txt kit/cluster.secrets shares/share-1.txt shares/share-2.txt shares/share-3.txt"
t "the instructions name the holders" grep ann,bo,cy kit/README.txt
t "the cluster has a schedule and an Auditor, and audits key use" is_protected m1
t "the PO can be reset" is "$(field m1 po_reset hsm roles)" yes
t "the first backup is in the host's directory" compgen -G 'backups/*.rkbackup'
INPUT=kit/cluster.secrets t "a member joins with secrets from standard input" set_up m2 "$(invite)" --secrets -
t "it has the same protection" wait_ok 20 m2 is_protected m2
t "empty input is refused" refused_text 2 'redirect standard input from a secrets file' set_up m3 "$(invite)" --secrets -
t "a used kit creates no second cluster" refused_text 6 'the kit of a cluster that was set up already' set_up m3 --kit kit
t "existing shares are never replaced" refused_text 6 'belongs to another recovery key' set_up m3 --kit other
t "a finished member gets no other kit" refused_text 6 'belongs to a cluster already' set_up m1 --kit other --shares others
host_only() { "$BUILD/ringkeep" setup --dir "$DIR/$1" "${@:2}"; }
t "host options can be repeated alone" host_only m1 "${host[@]}"
t "an existing setting is not replaced" refused_text 6 'remove that line, or omit the option' host_only m1 --monitoring "127.0.0.1:$((BASE + 6))"
t "an added setting asks for its restart" refused_text 1 'the member must restart' host_only m2 --backup-dir "$DIR/backups2"

# -- applications --
t "app add fills the kit" refused_text 0 '^resettable +yes' rk m1 app add web --key tls --kit kit
t "the keyring is resettable, as the cluster allows" refused_text 0 '"reset_by": ?"krso"' rk m1 --json keyring roles web
t "a repetition finds the KRSO's password" refused_text 0 'holds kit/keyrings/web.krso.pin' rk m1 app add web --kit kit
t "no officer's password is left outside the kit" prints_nothing find . -maxdepth 1 -name '*.pin'
t "without --kit, app add says what to add" refused_text 0 'keyrings/mail.krco.pin' rk m1 app add mail --secrets kit/cluster.secrets
t "a repetition adds it" refused_text 0 '^resettable +no' rk m1 app add mail --kit kit
t "the kit has that password" cmp mail.officer.pin kit/keyrings/mail.krco.pin
cp web/pin old
t "seal cannot keep the kit current" refused_text 2 'a sealed request cannot update the kit' rk m1 seal app rotate web --kit kit
t "a rotation updates the kit, and names it in the next command" refused_text 0 'rotate web --kit kit --end-old$' rk m1 app rotate web --kit kit
t "the kit has both passwords" cmp <(cat web/pin old) <(cat kit/keyrings/web.cu.pin{,.1})
t "a backup from before the gateway is taken" rk m1 backup create --out early
gateway_setup() { gateway gateway setup --socket "$DIR/m1/ctl/admin.sock" --kit kit "$@" </dev/null; }
t "a gateway is set up with the kit" gateway_setup --address "127.0.0.1:$((BASE + 7))"
t "a transit application is added" "$BUILD/ringkeep" app add shop --transit --gateway gateway/gateway.conf
api() { curl -sS -m 30 --fail-with-body --cacert shop/ca.crt -H @shop/header -d "$2" "https://127.0.0.1:$((BASE + 7))/v1/transit/$1/shop"; }
sealed=$(api encrypt '{"plaintext": "aGVsbG8="}' | json 'json.dumps({"ciphertext": d["data"]["ciphertext"]})')
web() { "$BUILD/ringkeep" --config web/ringkeep.conf --pin-file web/pin "$1" web tls --in kit/README.txt "${@:2}"; }
t "the application signs" web sign --out signature
t "a backup is taken" rk m1 backup create --out latest

# -- the loss of everything --
lose_gateway() { gateway_stop gateway && rm -r gateway; }
restore() { lose m1 && rm -rf backups && set_up m1 --kit kit --restore "$1" --share shares/share-2.txt --share shares/share-3.txt --invites 1 "${host[@]}"; }
lose_gateway
lose m2
t "the early backup is restored" restore early
t "the gateway gets no empty keyring in place of its own" refused_text 1 'from a backup that has it' gateway_setup --restore --tokens keep
t "the latest backup is restored" restore latest
t "a member joins it with the kit" set_up m2 "$(invite)" --kit kit
t "the protection is back" wait_ok 20 m2 is_protected m2
t "the unchanged application has its key" web verify --signature signature
t "the unchanged application signs" web sign --out signature
t "a new gateway does not displace the kit's" refused_text 2 'bring it back with --restore' gateway_setup
t "the operator must decide about tokens" refused_text 2 'revoked after the backup work again' gateway_setup --restore
t "an unknown gateway is refused" refused_text 2 'the kit has no gateway' gateway_setup --restore --tokens keep --name other
t "the gateway returns with a warning" refused_text 0 'revoke them again' gateway_setup --restore --tokens keep
t "the unchanged transit application decrypts" refused_text 0 aGVsbG8= api decrypt "$sealed"
t "the gateway's restore can be repeated" gateway_setup --restore --tokens keep
lose_gateway
t "the gateway returns without its tokens" gateway_setup --restore --tokens revoke
t "the old token is refused" refused_text 22 'permission denied' api decrypt "$sealed"
t "a second gateway is set up with the kit" gateway gateway2 setup --socket "$DIR/m1/ctl/admin.sock" --kit kit --name second --no-start
t "the first gateway's application trusts it" openssl verify -x509_strict -CAfile shop/ca.crt gateway2/tls.crt
t "check connects to the running gateway" refused_text 0 'it is ready, and its certificate verifies with ca.crt' gateway gateway check
cp m1/tls/ca.crt gateway/ca.crt
t "check fails if ca.crt does not verify the certificate" refused_text 2 'does not verify with' gateway gateway check
e2e_finish
