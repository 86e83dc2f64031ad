#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each KMIP application has its own names and identifiers, whatever happens to its keys and to its neighbor's.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_names.sh
. "$here/tests/lib/kmip_names.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
KEYRING=one
setup() { kmip_setup "$@" --pin-file "$(pin demo)" --kmip-keyring one --kmip-pin-file "$(pin demo)"; }
lists_both() { # lists_both STATUS NAME COMMAND...
    refused_text "$1" "$(id_of "sales.$2")" "${@:3}" && refused_text "$1" "$(id_of "staff.$2")" "${@:3}"
}
erase() { key destroy "$(id_of "$1")" --confirm "$(id_of "$1")"; }
assign() { gateway gateway kmip-assign "$1" --owner "$2/client.crt"; }

MEMBERS=1 t "a member is up" up
t "it has a recovery key" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
for k in one two three; do t "the keyring $k exists" domain_keyring $k readable_derived=1; done
t "two gateways serve the first" eval 'setup gateway 1 && setup gateway2 2'
t "three applications are added" add_applications sales staff third

t "two databases call their keys principal" names {sales,staff}:{register,taken}:principal {sales,staff}:finds:principal third:lacks:principal
t "two gateways create a name at once" names sales:races:race:staff
t "two servers that count from 1 move in" eval 'import_for sales && names staff:misses:1 && import_for staff'
t "a repeated import finds its own object" refused_text 0 'imported 0 objects; 1 were' import_for staff
t "each gets its own object 1" names {sales,staff}:finds:old third:misses:1
t "a key is renamed to a neighbor's name" names sales:register:disk staff:register:new staff:rename:new:disk {sales,staff}:finds:disk staff:lacks:new
t "a protected key's name is free for a neighbor" eval 'names sales:register:kept && key config kept --deletion protect && names staff:register:kept {sales,staff}:finds:kept'
t "ReKey moves only the application's own names" names {staff,sales}:rekey:{principal,kept} {sales,staff}:finds:{principal,kept}

t "a command refuses the name" refused_text 2 'several KMIP applications have the name' key show principal
t "key show lists the ids" lists_both 2 principal key show principal
t "key config lists the ids" lists_both 2 principal key config principal --state disabled
t "key destroy lists the ids" lists_both 2 disk key destroy disk --confirm disk
t "key clone lists the ids" lists_both 2 disk clone one two disk
t "a label that is a neighbor's name is refused" eval 'names sales:register:moved sales:rename:moved:away staff:register:moved &&
    refused_text 2 "is the label of one KMIP application.*app:staff.*app:sales" key destroy moved --confirm moved &&
    refused 2 key config moved --state disabled'
t "kmip-assign refuses an identifier of several" refused_text 1 '2 owners have.*app:sales.*app:staff' assign 1 third
t "it does not give an owner a name twice" refused_text 1 "both have the name 'disk'" assign "$(id_of staff.disk)" sales
t "it then moves none of an owner's objects" eval 'names staff:register:alone && refused_text 1 "both have" assign app:staff sales && names staff:finds:alone'
t "a name goes with its object" eval 'assign "$(id_of staff.kept)" third && mv staff.kept third.kept && names {sales,third}:finds:kept staff:register:kept'

t "a backup is taken" backup first
exported() { ringkeep-export list first --share shares/share-1.txt --keyring one --pin-file "$(pin demo)" "$@"; }
t "ringkeep-export refuses a name of several" lists_both 2 principal exported --key principal
t "it refuses such an identifier" refused_text 2 'app:sales.*app:staff' exported --key 1
t "it gives the second key a label of its own" refused_text 0 "principal\.$(id_of staff.principal)" exported --key "$(id_of staff.principal)"

t "a name outlasts its first holder" eval 'erase sales.disk && names staff:finds:disk sales:lacks:disk'
t "a command takes the name of one application" refused_text 0 "$(id_of staff.disk)" key show disk
t "undeletion refuses the name of two deleted keys" eval 'erase staff.disk && lists_both 2 disk key undelete disk'
t "the list names them and their owners" refused_text 0 "$(id_of staff.disk) .* disk  *app:staff" key deleted
t "both return with it" eval 'key undelete "$(id_of staff.disk)" && key undelete disk && names {sales,staff}:finds:disk'
t "a neighbor takes a deleted key's name" eval 'erase staff.alone && names sales:register:alone'
t "the key returns beside the neighbor's" eval 'key undelete "$(id_of staff.alone)" --label returned && names {sales,staff}:finds:alone'
t "commands know that" lists_both 2 alone key show alone

t "a restore refuses a name of several" lists_both 2 disk restore first --key disk
t "a key is backed up, and its name is taken" eval 'names staff:register:late && backup second && erase staff.late && names sales:register:late'
t "the key is restored beside the neighbor's" eval 'restore second --key late && names {sales,staff}:finds:late && lists_both 2 late key show late'

t "a clone of the second holder has the name" eval 'clone one two "$(id_of staff.disk)" && KEYRING=two refused_text 0 "$(id_of staff.disk)" key show disk'
t "the first holder joins it" eval 'clone one two "$(id_of sales.disk)" && KEYRING=two lists_both 2 disk key show disk'
t "a group copies the keyring" as_user hagroup create both one three
KEYRING=three t "its second keyring has both holders" lists_both 2 principal key show principal

# section KEYRING ISOLATE: a [kmip] section for the applications' certificates.
section() {
    gateway_stop gateway && rm -f gateway/gateway.conf.kmip && cat {sales,staff,third}/issuer.crt >gateway/issuers.crt &&
        cat >gateway/gateway.conf <<-END && gateway_start gateway
		$(<transit.conf)
		[mount2]
		name = other
		keyring = $1
		pin_file = $(pin demo)
		client = $DIR/client/ringkeep.conf
		[kmip]
		listen = 127.0.0.1:$KMIP_PORT
		mount = other
		$(grep -E '^(certificate|key) *=' kmip.conf)
		clients = issuers.crt
		export_keys = yes
		isolate_clients = $2
	END
}
cp gateway/gateway.conf.kmip kmip.conf && cp gateway/gateway.conf transit.conf
serve_group() { sed -i "s/^keyring *=.*/keyring = both/; s|^client *=.*|client = $DIR/client/ringkeep.conf|" gateway/gateway.conf.kmip && restart_gateway; }
t "a gateway serves the group" serve_group
t "the applications have their names there" names {sales,staff}:finds:{principal,old} {sales,staff}:{register,rekey,finds}:grouped
KEYRING=three t "each keyring has them" lists_both 2 grouped key show grouped
t "a section without isolation serves the keyring" section one no
t "it picks none of several keys, and adds none" names sales:ambiguous:principal
t "it serves a name that only one object has by now" eval 'erase sales.late && names staff:finds:late staff:taken:late'
t "an isolated client gets an application's names" eval 'section one yes && assign app:staff staff && names staff:{finds,rekey,finds}:principal staff:finds:old'
e2e_finish
