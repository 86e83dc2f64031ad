#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A narrowed template is reported in the logs, in a later process's refusal and in `key show`, without a flood of messages.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/narrowed.sh
. "$here/tests/lib/narrowed.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
logged() { is "$(grep -c "keyring=.*key=.*was narrowed to $1" "$DIR/m1/log/ringkeepd.log")" "$2"; }
wrap() { officer key wrap demo "$1" --with "$2" --out "$DIR/wrapped"; }
t "a cluster is up" up
t "exact templates, their refusals and session keys print nothing" reports 0 '' quiet
RINGKEEP_DEBUG=1 t "RINGKEEP_DEBUG reports a session key" refused_text 0 'created key .*CKA_WRAP=false' step ephemeral
t "ten stored keys give one line" reports 1 "created key 'master'.*CKA_WRAP=false, CKA_UNWRAP=false because" habit master
t "the member logs one line too" logged '' 1
t "a label stays on its line" reports 1 "created key 'a.x0ab'" habit $'a\nb'
t "each cause is reported once" reports 6 'created key' others
t "two policies are set" officer policy set --keyring demo --policy key_exchange=1 --policy cu_unwrap=1
t "a key is unwrapped under key_exchange" reports 2 "created key 'exchanged'" unwrap exchanged
t "a key is renamed" reports 0 '' relabel imported renamed
while read -r label names; do
    t "key show reports $names for the key $label" narrowed "$label" "$names"
done <<'END'
plain nothing
kek nothing
master wrap unwrap
renamed wrap private
copied wrap private
public wrap
private unwrap
unwrapped wrap unwrap extractable
exchanged wrap unwrap wrap_with_trusted
derived wrap unwrap
computable encrypt
heir wrap_with_trusted
END
t "key show gives the remedy" refused_text 0 "^narrowed_note .*--usage wrap" officer key show demo master
while read -r call label text; do
    t "the module explains the refusal of $call $label" reports 1 "refused a call with key '$label'.*$text" "$call" "$label"
done <<'END'
wrap_with master CKA_WRAP=false because a wrapping key
unwrap_with derived CKA_UNWRAP=false because a derived key
encrypt_with computable CKA_ENCRYPT=false because whoever
export unwrapped CKA_EXTRACTABLE=false because an unwrapped key
export exchanged CKA_WRAP_WITH_TRUSTED=true because only
export heir CKA_WRAP_WITH_TRUSTED=true because its base key
END
t "the module explains a session key's refusal" reports 1 'refused a call .*CKA_WRAP=false' wrap_with
t "the core explains a refused wrapping key" refused_text 1 'narrowed to CKA_WRAP=false' wrap plain master
t "the core explains an unextractable key" refused_text 1 'narrowed to CKA_EXTRACTABLE=false' wrap unwrapped kek
t "an unrelated refusal keeps its advice" refused_text 1 'only a key created with --extractable' wrap master kek

send_to_user() {
    officer role set demo cu --new-pin-file "$(pin po)" &&
        client keyring password demo --role cu --pin-file "$(pin po)" --new-pin-file "$(pin co)" &&
        sed '/^\[client\]/a role = cu' "$RINGKEEP_CONF" >"$DIR/client/cu.conf" &&
        officer key create demo --type rsa:2048 --usage wrap --label inbox && officer key export-public demo inbox --out "$DIR/inbox.pem" &&
        openssl rand 16 | openssl pkeyutl -encrypt -pubin -inkey "$DIR/inbox.pem" -pkeyopt rsa_padding_mode:oaep -out "$DIR/sent"
}
t "a key is wrapped for the Crypto User" send_to_user
PIN=co RINGKEEP_CONF=$DIR/client/cu.conf t "that user learns why a mode is refused" reports 1 'refused .*use GCM' receive inbox "$DIR/sent"

t "a gateway starts" both_up gateway $((8200 + BASE)) "accept_unreadable = yes"
rules kmip too_much gateway gateway
t "key show reports what a KMIP key lacks" narrowed kmip-wide "wrap unwrap extractable"
t "a KMIP key with an exact mask has no note" narrowed kmip-exact nothing
t "the member logs the KMIP key" logged 'CKA_WRAP.*KMIP key' 1
t "the module explains the KMIP key's refusal" reports 1 'refused .*KMIP key' wrap_with kmip-wide

secure() { officer stc register demo own "$DIR/client/client.crt" && sed -i '/^\[client\]/a stc = yes' "$RINGKEEP_CONF"; }
t "the client switches to STC" secure
t "the core's explanation passes through STC" refused_text 1 'narrowed to CKA_WRAP=false' wrap plain master
e2e_finish
