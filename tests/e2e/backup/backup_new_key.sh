#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replaces the recovery key and restores the cluster, twice in a row. A client that logs in or is registered right
# after the replacement must trust the restored cluster. The test deliberately does not wait between those steps.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
po=(--po-pin-file "$(pin po)") so=(--so-pin-file "$(pin so-m1)")
signs() { "$BUILD/ringkeep" --config "$DIR/$1/ringkeep.conf" sign demo key --in "$0" --out "$DIR/signature" --pin-file "$(pin demo)"; }
register() { admin m1 client register "$1" --out "$DIR/$1" "${po[@]}" && admin m1 keyring assign demo "$1" "${po[@]}"; }
register_one() { register "client$1" && cp "$DIR/client$1/login.state" "$DIR/pinned"; }
log_in() { signs client4 && cp "$DIR/client4/login.state" "$DIR/pinned"; }
# A recovery key's id ends with the version of the membership list that added it. A member's periodic round can hide the
# fault by chance, so each command is checked with several keys.
pins_new_keys() { # pins_new_keys COMMAND VERSION...
    local version
    for version in "${@:2}"; do
        rm -rf "$DIR/shares" && admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}" && "$1" "$version" &&
            is "$(hex <"$DIR/pinned" | grep -oE '(fe){8}00.{14}')" "$(printf 'fefefefefefefefe%016x' "$version")" || return 1
    done
}
lose_and_restore() { # lose_and_restore FILE
    admin m1 backup create --out "$1" && stop_member m1 || return 1
    rm -rf "$DIR"/m1/{store,raft,core,tls,audit,backup,log,ctl,run.pid} "$DIR/secrets/cores"
    start_member m1
    wait_ok 20 "the admin socket" admin m1 status && admin m1 init m1 "${so[@]}" &&
        admin m1 backup restore "$1" --share "$DIR/shares/share-1.txt" "${so[@]}" && wait_ok 20 "m1 to serve" member_is m1 authorized
}

MEMBERS=1 t "a cluster of one is up" up
t "a key is generated" make_key key
t "a registration pins the recovery key that was just created" pins_new_keys register_one 2 3 4
t "the cluster is lost and restored" lose_and_restore "$DIR/first.rkbackup"
t "the last client signs without an earlier login" signs client4
version=$(member_field m1 roster_version)
t "a login pins the recovery key that was just created" pins_new_keys log_in $((version + 1)) $((version + 2)) $((version + 3))
t "the cluster is lost and restored again" lose_and_restore "$DIR/second.rkbackup"
t "the client signs after the second restore" signs client4
t "a client that missed both restores is told what to do" refused_text 4 'register this client again' signs client
fingerprint=$(admin m1 ca rotate status --json | json 'd["trust_fingerprint"]')
t "client trust repairs a client that missed both restores" client client trust "$fingerprint"
t "the repaired client signs" signs client
e2e_finish
