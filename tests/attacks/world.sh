# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Adds what the attacks need to the cluster of tests/lib/e2e.sh: the keyrings attacks-gcm (the core generates GCM
# IVs) and attacks-roles (dual identity, all roles), and a second client with no keyring assigned.
attacks_secret() { [ -e "$(pin "$1")" ] || (umask 077 && printf 'password-of-%s-%s\n' "$1" "$RANDOM$RANDOM" >"$(pin "$1")"); }
attacks_keyring() { # NAME MODE ROLE PIN
    local who
    who=$(admin m1 --json client list | python3 -c 'import json,sys; print(next(r["name"] for r in json.load(sys.stdin)["rows"] if r["name"] != "attacks-stranger"))')
    admin m1 keyring create "$1" --identity "$2" --co-pin-file "$(pin co)" --password-pin-file "$(pin attacks-first)" &&
        admin m1 keyring assign "$1" "$who" --po-pin-file "$(pin po)" &&
        client keyring password "$1" --role "$3" --pin-file "$(pin attacks-first)" --new-pin-file "$(pin "$4")"
}
# attacks_role ROLE PIN: creates the role in attacks-roles, or resets it if it exists.
attacks_role() {
    local by=attacks-co
    [ "$1" != krco ] || by=attacks-so
    client role set attacks-roles "$1" --pin-file "$(pin $by)" --new-pin-file "$(pin attacks-first)" &&
        client keyring password attacks-roles --role "$1" --pin-file "$(pin attacks-first)" --new-pin-file "$(pin "$2")"
}
attacks_world() {
    local name
    for name in first gcm so co lco cu; do attacks_secret "attacks-$name"; done
    attacks_keyring attacks-gcm single krco attacks-gcm &&
        client policy set --keyring attacks-gcm --pin-file "$(pin attacks-gcm)" --policy 49=1 &&
        attacks_keyring attacks-roles dual krso attacks-so &&
        client policy set --keyring attacks-roles --pin-file "$(pin attacks-so)" --policy 50=0 --policy cu_unwrap=1 &&
        attacks_role krco attacks-co && attacks_role lco attacks-lco && attacks_role cu attacks-cu &&
        admin m1 client register attacks-stranger --out "$DIR/stranger" --po-pin-file "$(pin po)"
    export ATTACKS_CONF=$DIR/client/ringkeep.conf ATTACKS_STRANGER=$DIR/stranger/ringkeep.conf
}
attacks_allow_exchange() {
    local pair
    for pair in demo:demo attacks-gcm:attacks-gcm attacks-roles:attacks-so; do
        client policy set --keyring "${pair%:*}" --pin-file "$(pin "${pair#*:}")" --policy key_exchange=1 || return
    done
}
