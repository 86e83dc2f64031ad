#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Files as people write them: the HA group file, approvers, passwords and policy templates.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
cd "$DIR" || exit
MEMBERS=1 t "a member is up" up
t "a keyring's switch is set with 'on'" krso --policy private_cloning=on --policy secret_cloning=ON
printf '[keyring]\nprivate_cloning = On # for the group\nraw_rsa = "off"\n' >template
t "a template takes on and off" admin m1 keyring create made --policy-template template --co-pin-file "$(pin co)" --password-pin-file "$(pin po)"
t "a template is applied" krso --policy-template template
t "the policies are exported" client policy export exported --keyring demo --pin-file "$(pin demo)"
t "on is 1 and off is 0" is "$(grep -cE '= (1  # private_cloning|0  # raw_rsa)$' <(sed -n '/^.keyring/,$p' exported))" 2
t "'on' does not set a limit" refused_text 2 'only switches take on or off' krso --policy pin_min=on

(umask 077 && printf 'gr\xfcne Wiese\r\n' >ansi.pin && printf 'grüne Wiese\r\n' >utf8.pin)
create() { admin m1 keyring create "$1" --co-pin-file "$(pin co)" --password-pin-file "$1.pin"; }
note='ansi.pin has a byte that is not UTF-8'
t "a password in a Windows code page is set with a note" refused_text 0 "$note" create ansi
t "a failed login has that note" refused_text 4 "$note" client key list demo --pin-file ansi.pin
t "a password in UTF-8 has none" no_match UTF-8 <(create utf8 2>&1)

rule() { admin m1 approval rule invite 1 "$1" --po-pin-file "$(pin po)"; }
for name in alice bob; do ssh-keygen -q -t ed25519 -N '' -C $name -f $name; done
cat alice.pub bob.pub >two.pub
tr -d '\n' <two.pub >joined.pub
{ printf '# laptop\n\n' && cat alice.pub alice.pub && sed 's/^/# /' bob.pub; } >noted.pub
for file in two joined; do t "an approver's file with $file keys is refused" refused_text 1 'has several keys, but an approver has one' rule $file.pub; done
t "comments and a repeated line are accepted" rule noted.pub
t "the rule has the right key" grep -F "$(ssh-keygen -lf alice.pub | cut -d' ' -f2)" <(admin m1 --json approval rules)

ha=client/ringkeep.conf.ha
ids="$(member_field m1 cluster_id) $(admin m1 --json keyring list | json '[r["keyring"] for r in d["rows"] if r["label"] == "demo"][0]')"
group() { (umask 077 && printf 'only = no # all slots\n[0 g] # ours\n; note\nsecret = %064d#x\nManual = Off ; later\nmember = %s %s\n' 7 "$ids" "$1" >$ha); }
shown_as() { group "$1" && is "$(client --json hagroup list | json 'd["rows"][0]["label"]')" "$2"; }
t "comments may follow every line of the group file" shown_as 'demo # Paris' demo
t "the PKCS#11 module reads that file" refused_text 0 'token label +: g$' foreign env RINGKEEP_CONF="$DIR/client/ringkeep.conf" \
    pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" -L
t "a comment may be longer than a label" shown_as 'ca #2	# the keyring in the second data center' 'ca #2'
for label in 'a#b' '#a' 'a;b'; do t "the label $label stays whole" shown_as "$label" "$label"; done
group 'a # b'
t "a label that looks like a comment still names its member" client hagroup remove g 'a # b@0' --dry-run
t "synchronizing has a dry run" refused_text 0 "then remove the tombstones" client hagroup synchronize g --prune --dry-run
t "the group file is rewritten" client hagroup only off
t "rewriting keeps that label" grep -q ' a # b$' $ha
t "a keyring has such a label" admin m1 keyring create 'ca # b' --co-pin-file "$(pin co)" --password-pin-file utf8.pin
t "it is assigned" admin m1 keyring assign 'ca # b' demo-client --po-pin-file "$(pin po)"
demo_ids=$ids ids="${ids% *} $(admin m1 --json keyring list | json '[r["keyring"] for r in d["rows"] if r["label"] == "ca # b"][0]')"
t "hagroup list shows its whole label" wait_ok 10 "the label" shown_as 'ca # b' 'ca # b'
t "the real slots are hidden" client hagroup only on
t "the list still has the whole label" refused_text 0 ' ca # b@0: ' client hagroup list
ids=$demo_ids && group demo
t "a private group file gives no warning" no_match 'every user' <(client hagroup list 2>&1)
chmod 644 $ha
t "hagroup warns about a world-readable file" refused_text 0 'every user can access the group secrets' client hagroup list
t "the doctor warns, too" refused_text 0 'every user can access the group file' client client doctor
e2e_finish
