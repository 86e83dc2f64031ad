# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The cluster of the random sequences in tests/sequences. Source it after e2e.sh.
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
cd "$DIR" && umask 077 || exit 1

make_keyrings() {
    local label
    "$BUILD/ringkeep" domain create --out domain || return
    for label in home other left right; do
        new_keyring "$label" key_grace_days=1 readable_derived=1 {private,secret}_{cloning,masking}=1 && add_domain "$label" "$DIR/domain" || return
    done
    admin m1 backup schedule 0 && admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
}
# Each of these clients sees the group with one keyring down. The applications do not synchronize, so that a sequence
# does not depend on their timers.
make_group() {
    local label
    # The first extraction creates the masking key, which the group then shares.
    as_user key create left --label first --type aes:256 && as_user key extract left first --out first.blob &&
        as_user key destroy left first && as_user hagroup create pair left right || return
    for label in left right; do
        admin m1 client register "only-$label" --out "$DIR/only-$label" --po-pin-file "$(pin po)" &&
            admin m1 keyring assign "$label" "only-$label" --po-pin-file "$(pin po)" &&
            cp client/ringkeep.conf.ha "only-$label" || return
    done
    cp -r client application && CONF=$DIR/application/ringkeep.conf as_user hagroup recover pair manual
}
start_gateway() { # NAME PORT KMIP_MOUNT
    local label
    gateway_configure "$1" "$2" && sed -i 's|\.\./client/|../application/|' "$1/gateway.conf" || return
    {
        for label in 2:home 3:other 4:pair; do
            printf '[mount%s]\nname = %s\nkeyring = %s\npin_file = %s\n' "${label%:*}" "${label#*:}" "${label#*:}" "$(pin demo)"
        done
        recipe kmip ini | sed "s/0.0.0.0:5696/127.0.0.1:$(($2 + 2))/; s/^mount = .*/mount = $3/; /^isolate_clients/s/yes/no/"
        kmip_certify "$1" && printf '%s = yes\n' export_keys export_private_keys
    } >>"$1/gateway.conf" && gateway_up "$1" "$2"
}
sequences_up() { # do not call inside t
    MEMBERS=1 WORKERS=1 t "a member is up" up
    t "four keyrings share a domain" make_keyrings
    t "two of them form an HA group" make_group
    t "a gateway serves them" start_gateway gateway $((BASE + 1797)) home
    RINGKEEP_TEST_TRANSACTION_WRITES=0 t "a second one makes single writes" start_gateway gateway-single $((BASE + 1807)) home
    t "a third one serves the group over KMIP" start_gateway gateway-pair $((BASE + 1817)) pair
    t "commands can be stopped between their writes" build_stopper
    [ "$e2e_failed" -eq 0 ] || e2e_finish
}
sequences() { # sequences COUNT; do not call inside t
    PYTHONPATH=$here/tests/states:$here/tests/e2e/gateway foreign /usr/bin/python3 -B -W ignore "$here/tests/sequences/main.py" "$1" gateway gateway || e2e_failed=1
}
