#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An application never gets the password of a stronger role, and no command advises that.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
assign() { admin m1 keyring assign web "$@" "${po[@]}"; }
as_officer() { "$BUILD/ringkeep" --config "$1/ringkeep.conf" --pin-file web.officer.pin --role krco "${@:2}"; }
names() { is "$(rotate "${@:2}" --json | jq -r '"\(.shared_with)/\(.role_unclear // "")"')" "$1"; }
ends_officers() { signs manager web && wait_ok 20 "the report" shown manager old_password_users '' && rotate manager --role krco --end-old; }
MEMBERS=1 t "a member is up" up
t "an application runs as the CU" add web --key tls
t "another runs as the officer" add manager --keyring web --role krco
t "a second keyring is added" add spare
t "its officer needs a client of its own" refused_text 2 'manager/pin holds another password than spare.officer.pin' add manager --keyring spare --role krco
t "that refusal assigns nothing" prints_no manager admin m1 keyring show spare
t "both roles are recorded" is "$(admin m1 --json keyring clients web | jq -c '[.rows[] | .name + "=" + .role] | sort')" '["manager=krco","web=cu"]'
t "another keyring shares the officer's file, as one of another cluster may" add other --officer-file web.officer.pin
t "the officer's rotation names no other application" names / manager --role krco
t "it rewrites the officer's file" cmp web.officer.pin manager/pin
t "the earlier file still opens the other keyring" "$BUILD/ringkeep" --config other/ringkeep.conf --pin-file web.officer.pin.1 --role krco key list other
t "it waits for the manager alone" refused_text 1 'used by manager: restart each with the new one' rotate manager --role krco --end-old
t "it ends although the officer once used the CU's client" ends_officers

cp -p manager/pin copied && cp -a web before && cp -a web edited && sed -i 's/^role = cu/role = krco/' edited/ringkeep.conf
mv web.officer.pin safe.pin
while IFS='|' read -r code text line; do
    read -ra words <<<"$line"
    t "refused: $line" refused_text "$code" "$text" "${words[@]}"
done <<'END'
2|logs in as the weaker role|rotate web --role krco --new-pin-file manager/pin
1|holds the password of the stronger role|rotate web --new-pin-file manager/pin
1|holds the password of the stronger role|add second --keyring web --pin-file manager/pin
1|another role of the keyring has the new password|rotate web --new-pin-file copied
1|another role of the keyring has the new password|rotate manager --role krco --new-pin-file web/pin
2|asks for a stronger role than the application has|rotate web --out edited
1|the application has a weaker role|rotate web --out edited --role krco --officer-file safe.pin
1|the application has a weaker role|replace web --out fresh --role krco --officer-file safe.pin
1|has the weaker role cu on keyring web; to promote it, first run|add web --out edited --officer-file safe.pin
1|from those of the other roles|as_app web keyring password web --new-pin-file copied
1|has this password; give the role|as_app manager role set web cu --new-pin-file copied
1|has this password; give the role|as_app manager role set web lco --new-pin-file web/pin
2|role is cu, lco or krco|assign web --role krso
END
mv safe.pin web.officer.pin
t "the application keeps its password" cmp before/pin web/pin
t "no refusal cost an attempt" unspent web

# Earlier releases recorded no role, and logged the officer in through the application's client.
t "a client is registered" admin m1 client register legacy --out legacy "${po[@]}"
t "it is assigned without a role" assign legacy
t "the officer logs in through it" as_officer legacy key list web
cp -p web/pin legacy/pin
t "it then runs as the CU" as_app legacy --role cu key list web
t "it is not advised to take the officer's password" names /legacy manager --role krco
t "a warning asks for its role" refused_text 0 'the role of these clients is unclear: legacy' rotate manager --role krco --new-pin-file manager/pin
t "the same password needs no copy" test ! -e web.officer.pin.3
t "the manager restarts" signs manager web
t "the old password waits for a decision" refused_text 1 'give the new one to no weaker role' rotate manager --role krco --end-old
t "keyring assign records its role" assign legacy --role cu
t "the old password then ends" ends_officers
t "the PO promotes the client" assign legacy --role krco
t "it then shares the officer's password" names legacy/ manager --role krco
cp -p web.officer.pin safe && t "the manager ends that rotation" ends_officers
t "a file of any name is kept, with a warning" refused_text 0 'safe was a password file; the earlier file is kept as safe.1' \
    rotate manager --role krco --officer-file safe
t "a new key is issued" rotate web --new-key
t "it inherits the role" shown web 'rows[0].role' cu
e2e_finish
