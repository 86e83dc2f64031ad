# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Keyrings and applications for the tests in tests/states. Source it after e2e.sh.
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
states() { PYTHONPATH=$here/tests/e2e/gateway foreign /usr/bin/python3 -B -W ignore "$here/tests/states/$1" "${@:2}"; }
make_keyrings() { # make_keyrings STRICT LABEL...: all allow blobs, and share a cloning domain
    local label
    [ -e "$DIR/domain" ] || "$BUILD/ringkeep" domain create --out "$DIR/domain" || return
    for label in "${@:2}"; do
        new_keyring "$label" "strict=$1" key_grace_days=1 {private,secret}_{cloning,masking}=1 && add_domain "$label" "$DIR/domain" || return
    done
}
strict_keyrings() { make_keyrings 2 "$@"; }
make_pair() { make_keyrings 0 left right && as_user hagroup create pair left right; }

# The rest needs kms_kmip.sh.
gateway_for() { # gateway_for TOKEN PORT
    gateway_configure "gateway-$1" "$2" && sed -i "s/^keyring = demo/keyring = $1/" "$DIR/gateway-$1/gateway.conf" && both_up "gateway-$1" "$2"
}
matrix() { states matrix.py "$1" "gateway-$1" "gateway-$1" "${@:2}" || e2e_failed=1; } # do not call inside t
