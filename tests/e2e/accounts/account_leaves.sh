#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An administrator leaves: `account delete` names what she still holds, and the commands that it names withdraw it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
MEMBERS=1 WORKERS=1 t "a cluster starts" up

by() { # by ACCOUNT ROUTE [FIELDS]: sends a command of the PO over REST
    po m1 seal member invite | jq ". + {${3:-}}" | curl -s --fail-with-body --noproxy '*' --cacert client/ca.crt --data-binary @- \
        -H "Authorization: Bearer $(<"$1.token")" -H 'Content-Type: application/json' "https://127.0.0.1:$((8443 + BASE))/api/v1/$2"
}
prepare() {
    local name spki
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((8443 + BASE)) >>m1/ringkeepd.conf
    restart m1 sealed && admin m1 cluster unseal --co-pin-file "$(pin co)" || return
    for name in alice bob; do
        new_approver $name && po m1 account create $name admin && po m1 account add-key $name "$(<$name.pub)" &&
            po m1 --json account add-token $name | jq -r .token >$name.token && by $name member/invite >$name.invite || return
    done
    spki=$(openssl genpkey -algorithm EC -pkeyopt group:P-256 | openssl pkey -pubout -outform DER | hex)
    by alice client/register "name: \"build host\", spki: \"$spki\"" &&
        po m1 client register alice-laptop --out laptop && po m1 client register malice --out malice &&
        po m1 backup key 2 'bob,Alice Smith,carol' --out shares &&
        po m1 approval rule smk-backup 2 security=alice.pub,bob.pub && po m1 approval rule key 1 alice.pub,bob.pub --keyring demo &&
        token_holders alice bob carol && enroll krco --keyring demo --pin-file "$(pin demo)" && enroll so --pin-file "$(pin so-m1)"
}
t "alice gets something of every kind" prepare
hers=$(jq -r .invite alice.invite) his=$(jq -r .invite bob.invite)
creators() { admin m1 --json invite list | jq -r '[.rows[].creator] | sort | join(" ")'; }
kinds() { admin m1 --json account holdings "${1:-alice}" | jq -r '[.rows[].kind] | join(" ")'; }
t "invites are listed with their creators" is "$(creators)" "alice bob"
t "every holding is listed once, the share last" is "$(kinds)" "client client invite approval-rule approval-rule key-holder key-holder recovery-share"
t "REST has them too" is "$(by bob account/delete 'account: "alice", dry_run: true' | jq '.next_steps | length')" 8

admin m1 account delete alice --dry-run >/dev/null 2>previewed
t "the deletion prints only ok on standard output" is "$(po m1 account delete alice 2>said)" ok
t "the dry run named the same holdings" diff previewed said
for text in 'share 2 (2 of 3, as Alice Smith).*backup key 2' 'client revoke alice-laptop$' 'build host.*client revoke [0-9a-f]*$' \
    "invite cancel $hers" 'smk-backup (2 of 2, as security).*remove-rule' 'rule key 1 APPROVERS --keyring demo$' \
    'ped enroll hsm-so --need 2' 'ped enroll krco --keyring demo --need 2'; do
    t "it names: $text" grep -e "$text" said
done
t "a deleted account's holdings are listed" refused_text 0 'no account has this name' admin m1 account holdings alice
t "it names nothing of other people" no_match -e malice -e "$his" said

withdraw() {
    local words
    while read -ra words; do po m1 "${words[@]}" || return; done < <(grep -oE '(client revoke|invite cancel) .*' said)
    quorum "bob carol" ped enroll hsm-so --need 2 bob carol && quorum "bob carol" ped enroll krco --keyring demo --need 2 bob carol &&
        po m1 approval remove-rule smk-backup --share shares/share-1.txt --share shares/share-3.txt &&
        asks po m1 approval rule key 1 bob.pub --keyring demo && vote approve bob && po m1 approval rule key 1 bob.pub --keyring demo &&
        po m1 backup key 2 bob,carol --out new-shares 2>warned
}
t "a dry run cancels no invite" refused_text 0 "would cancel invite $his" admin m1 invite cancel "$his" --dry-run
t "the named commands work without her" withdraw
t "a new recovery key warns of the remaining rule" grep 'neither old nor new shares can remove' warned
advice() { admin m1 --json account holdings bob | jq -r --arg name "$1" '.rows[] | select(.name | startswith($name)).withdraw'; }
t "shares are not advised for that rule" refused_text 0 'no recovery shares can remove the rule$' advice key
t "a rule is set under the new key" po m1 approval rule smk-backup 1 bob.pub
t "the advice says when the other shares are too few" refused_text 0 "or this approver's recovery share" advice smk-backup
t "she holds nothing afterward" refused_text 5 'nothing is held under this name' admin m1 account holdings alice
t "a mistyped name is an error" refused_text 5 'no account has it' admin m1 account holdings bbo
t "an account is created" po m1 account create dora monitor
t "it holds nothing" is "$(admin m1 account holdings dora)" '(no entries)'
t "only the other invite is open" is "$(creators)" bob
t "a cancelled invite cannot be cancelled again" refused_text 5 'no open invite' po m1 invite cancel "$hers"
token=$(po m1 --json member invite | jq -r .token)
t "an invite of root may be any account's" is "$(kinds dora)" invite
t "that invite hides no typing error" refused_text 5 'no account has it.*invite list' admin m1 account holdings bbo
t "an invite is cancelled by its token" po m1 invite cancel "$token"
t "the audit log names a cancelled invite" refused_text 0 "invite=$hers" admin m1 audit search class=manage
t "the audit log has no token" prints_no rk1- admin m1 audit search

mkdir -m 711 m2
printf '[member]\nname = m2\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
    $((BASE + 1802)) $((BASE + 1803)) $((BASE + 1805)) >m2/ringkeepd.conf
cp "$(pin so-m1)" "$(pin so-m2)"
WORKERS=1 start_member m2
t "a second core is initialized" init_core m2
joins() { admin m2 member join "$(jq -r .token "$1")" --so-pin-file "$(pin so-m2)" --domain-pin-file "$(pin domain)"; }
t "a cancelled invite admits nobody" refused_text 4 cancelled joins alice.invite
t "the PO password changes" po m1 po password --new-pin-file other.pin
cp other.pin "$(pin po)"
t "no invite is open afterward" is "$(creators)" ""
t "the empty list says so" is "$(admin m1 invite list)" '(no entries)'
t "an invite ends with its password" refused_text 4 'ended when the PO password changed' joins bob.invite
po m1 --json member invite >new.invite
t "a new invite admits the member" joins new.invite
e2e_finish
