#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Knot DNS: keymgr makes the keys of a zone in the token, kzonesign signs it.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
zone() { # ALGORITHM
    local own=$WORK/$1
    mkdir -p "$own/db"
    cat >"$own/knot.conf" <<END
database:
    storage: $own/db
keystore:
  - id: hsm
    backend: pkcs11
    config: "pkcs11:token=$TOKEN;pin-value=$PIN $MODULE"
policy:
  - id: p
    keystore: hsm
    algorithm: $1
    nsec3: on
zone:
  - domain: example.
    storage: $own
    file: example.zone
    dnssec-signing: on
    dnssec-policy: p
    zonefile-load: whole
    zonefile-sync: 0
END
    cat >"$own/example.zone" <<END
example. 3600 SOA ns.example. admin.example. 1 3600 600 86400 600
example. 3600 NS ns.example.
ns.example. 3600 A 192.0.2.1
www.example. 3600 A 192.0.2.2
END
    within keymgr -c "$own/knot.conf" example. generate algorithm="$1" ksk=yes zsk=no || return 1
    within keymgr -c "$own/knot.conf" example. generate algorithm="$1" ksk=no zsk=yes
}
signs() { # ALGORITHM: signs the zone and verifies it with kzonecheck
    within kzonesign -c "$WORK/$1/knot.conf" -o "$WORK/$1" example. && grep -q RRSIG "$WORK/$1/example.zone" &&
        within kzonecheck -d on -o example. "$WORK/$1/example.zone"
}
for algorithm in ecdsap256sha256 ecdsap384sha384 rsasha256 ed25519; do
    t "keymgr makes keys, $algorithm" zone "$algorithm"
    t "kzonesign signs, $algorithm" signs "$algorithm"
done
listed() { within keymgr -c "$WORK/ecdsap256sha256/knot.conf" example. list | tee /dev/stderr | grep -q ' KSK '; }
t "keymgr lists the keys" listed
e2e_finish
