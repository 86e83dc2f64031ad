# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of KMIP applications that use the same names. Source it after e2e.sh, and work in $DIR.
# shellcheck source=tests/lib/kmip_apps.sh
. "${here:?}/tests/lib/kmip_apps.sh"

# names STEP...: see kmip_names.py. HOST selects the gateway.
names() { timeout 120 /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_names.py" "${HOST:-127.0.0.1}" "$KMIP_PORT" "$@"; }
add_applications() { for name; do app add "$name" --fetch-keys >/dev/null || return; done; }
# import_for APPLICATION: an old server's object 1, named `old`, which the steps then know as APPLICATION:...:old.
import_for() {
    [ -e "$1.old" ] || echo "1 $(openssl rand -hex 32)" >"$1.old"
    printf '[{"id": "1", "names": ["old"], "state": "active", "algorithm": "aes", "key": "%s"}]' "$(cut -d' ' -f2 "$1.old")" |
        gateway "${AT:-gateway}" kmip-import - --owner "$1/client.crt"
}
id_of() { cut -d' ' -f1 "$1"; }
