#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# KMIP keys whose attributes exceed their place in the index, and enough of them for several threads.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_many.sh
. "$here/tests/lib/kmip_many.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
t "an application is added" store_up
t "Locate searches attributes that the index lacks" many '
ids = create(range(60), lambda key: volumes(range(1000 * (key % 2), 1000 * (key % 2) + 1000)) + attribute(b"x-n", INTEGER, key))
for filters, wanted in ((b"", ids), (group(5), ids[5:10]), (volumes([1000]), ids[1::2]), (volumes([0]) + group(0), ids[0:5:2]),
                        (volumes([1500]), []), (attribute(b"x-n", INTEGER, 42), [ids[42]])):
    assert sorted(locate(filters)) == sorted(wanted), filters'
t "a gateway indexes them at its start" reindex
t "the application counts them" refused_text 0 'objects +60' app show store
t "another application is added" app add database --fetch-keys
STORE=database t "it finds none of them" many 'assert locate() + locate(volumes([0])) == []'
t "the first is removed" refused_text 0 'Its objects \(60\)' app remove store
t "its name is refused" refused_text 2 'still owns objects \(60\)' app add store --out new --fetch-keys
t "its keys are assigned" refused_text 0 'assigned 60 objects' gateway gateway kmip-assign app:store --owner database/client.crt
STORE=database t "the other application finds them" many 'assert len(locate()) == 60'
t "the name is free" app add store --out new --fetch-keys
gateway_stop gateway
e2e_finish
