#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What users of each release have (tests/vectors/release-*, by tests/run/record_release.sh):
# their data open and their keys work, through their own PKCS#11 module and through this one.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
command -v pkcs11-tool >/dev/null || { skip "released data" "no pkcs11-tool"; e2e_finish; exit; }

lay() { # RELEASE: its cluster's folders, as its administrator has them
    tar -C "$DIR" -xJf "$1/data.tar.xz" && xz -dc "$1/module.so.xz" >"$DIR/module-then.so" || return 1
    chmod 711 "$DIR"
    [ "$(id -u)" -ne 0 ] || {
        chown -R ringkeep: "$DIR"/m1/{store,raft,tls} && chown -R ringkeep-core: "$DIR/m1/core"
    }
}
# Certificates of clients end after 825 days: then this client comes with another one.
in_date() {
    openssl x509 -in "$DIR/client/client.crt" -checkend 86400 >/dev/null && return 0
    rm -rf "$DIR/client"
    admin m1 client register anew --out "$DIR/client" --po-pin-file "$(pin po)" &&
        admin m1 keyring assign demo anew --po-pin-file "$(pin po)"
}
use() { # MODULE: what was made then opens, by each key
    local module=$1 made=$DIR/made-with
    export PIN RINGKEEP_CONF=$DIR/client/ringkeep.conf
    PIN=$(cat "$(pin demo)")
    user() { foreign pkcs11-tool --module "$module" --token-label demo --login --pin env:PIN "$@" 2>&1; }
    user --decrypt --mechanism RSA-PKCS --id 01 --input-file "$made/rsa.enc" --output-file "$DIR/back" && cmp "$DIR/back" "$made/short" || return 1
    user --decrypt --mechanism AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f --id 04 --input-file "$made/aes.enc" --output-file "$DIR/back" &&
        cmp "$DIR/back" "$made/short" || return 1
    user --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file "$made/data" --output-file "$DIR/sig" && cmp "$DIR/sig" "$made/rsa.sig" || return 1
    user --sign --mechanism EDDSA --id 03 --input-file "$made/data" --output-file "$DIR/sig" || return 1
    user --sign --mechanism ECDSA --id 02 --input-file <(openssl dgst -sha256 -binary "$made/data") --output-file "$DIR/sig" || return 1
    local label
    for label in public-data private-data; do
        user --read-object --type data --label "$label" --output-file "$DIR/back" && cmp "$DIR/back" "$made/short" || return 1
    done
    user --read-object --type cert --id 01 --output-file "$DIR/back" && cmp "$DIR/back" "$made/cert.der" || return 1
    # And new ones are made.
    user --keypairgen --key-type EC:prime256v1 --label later --id 09 && user --delete-object --type privkey --id 09 && user --delete-object --type pubkey --id 09
}
# `make backup-test`: all is lost then, and restored into another core.
# Its clients trust what a recovery key signed once they logged in beside it.
heard() { client key list demo --pin-file "$(pin demo)" && has_pinned_recovery_key; }
restored() {
    local file=$DIR/all.rkbackup
    admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)" && wait_for 20 "the client to hear of the recovery key" heard &&
        admin m1 backup create --out "$file" || return 1
    stop_member m1 && rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid} "$DIR/secrets/cores"
    start_member m1
    wait_for 30 "the member" admin m1 --json status
    admin m1 init m1 --so-pin-file "$(pin so-m1)" &&
        admin m1 backup restore "$file" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" &&
        wait_for 30 "the member" member_is m1 authorized && use "$1"
}
same_objects() {
    diff "$DIR/made-with/objects" <(client key list demo --pin-file "$(pin demo)" | awk '{print $1}' | sort)
}
sound() { "$BUILD/ringkeep" check "$DIR/m1"; }

for release in "$here"/tests/vectors/release-*; do
    name=$(basename "$release")
    rm -rf "${DIR:?}"/*
    t "$name: its folders are laid" lay "$release"
    t "$name: check finds them sound" sound
    start_member m1
    t "$name: this release opens them, sealed as they were" wait_for 30 "the member" member_is m1 sealed
    t "$name: the Crypto Officer's password opens the cluster" admin m1 cluster authorize --co-pin-file "$(pin co)"
    t "$name: the client is known" in_date
    t "$name: every object is there" same_objects
    t "$name: programs go on with the module of then" use "$DIR/module-then.so"
    t "$name: and with this one" use "$BUILD/libringkeep-pkcs11.so"
    [ -z "${WITH_BACKUP:-}" ] || t "$name: a backup brings all of it back" restored "$BUILD/libringkeep-pkcs11.so"
    t "$name: the member stops in order" stop_member m1
    t "$name: and its folders are sound" sound
done
e2e_finish
