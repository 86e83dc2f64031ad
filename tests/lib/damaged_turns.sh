# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Gives each of three members a key to be damaged there. Source after flipped_keys.sh.
declare -A row_of
encrypt_for() { via m1 key create demo --label "of-$1" --type aes:256 && via m1 encrypt demo "of-$1" --in "$DIR/plain" --out "$DIR/of-$1"; }
turns_setup() { # do not call inside t
    local m
    clients_at m1 m2 m3
    echo secret >"$DIR/plain"
    t "a signing key is made" make_key k
    for m in m1 m2 m3; do
        t "a key for $m encrypts a file" encrypt_for "$m"
        row_of[$m]=$(object "of-$m")
    done
    t "all members have the keys" digests_agree
}
damage() {
    local m rows=()
    for m; do rows+=("$m" "${row_of[$m]}" value); done
    flip "${rows[@]}"
}
decrypts() { via "$1" decrypt demo "of-$2" --in "$DIR/of-$2" | cmp - "$DIR/plain"; } # decrypts AT WHOSE
all_decrypt() { local m key; for m; do for key in m1 m2 m3; do decrypts "$m" "$key" || return; done; done; }
a_day_passes() { rm -f "$DIR"/m?/store/LAST_DAMAGE && truncate -s 0 "$DIR"/m?/log/ringkeepd.log; }

are_repaired() {
    local m
    for m; do
        wait_ok 90 "the repair" log_has "$m" "installed another member's state" && wait_ok 60 "$m" member_is "$m" authorized || return
    done
}
took_turns() { is "$(sort "$DIR"/m?/log/ringkeepd.log | grep -oE 'will restart and|installed another' | uniq | cut -c 1 | tr -d '\n')" wiwi; }
advises() { admin "$1" --json status | grep -- "$2"; }
waiting_at() { is "$(admin "$1" --json status | json '" ".join(sorted(r["name"] for r in d["rows"] if r["copy"] == "damaged: not yet replaced"))')" "$2"; }

signer_begin() { # do not call these two inside t
    RINGKEEP_CONF=$(at m1) foreign python3 -B "$here/tests/lib/timed_application.py" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" sign \
        "$DIR/enough" >"$DIR/signer" 2>&1 &
    signer=$!
    t "an application keeps signing" wait_ok 20 "the application" grep -qs ready "$DIR/signer"
}
signer_end() {
    touch "$DIR/enough"
    wait "$signer"
    t "no signature failed or was slow" is $? 0
    sed 's/^/# /' "$DIR/signer"
}
