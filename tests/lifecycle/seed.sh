#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# seed.sh SEED EVENTS: prepares the files that need other tools, and runs one seed. EVENTS is a count or a list.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"

# The setup checks that the files exist, which the scenario creates only later.
configure_gateway() {
    mkdir client && touch client/ringkeep.conf secrets/demo.pin && gateway_configure gateway $((BASE + 1797)) &&
        rm -r client secrets/demo.pin
}
prepare() {
    chmod 711 . && mkdir -m 700 secrets && token_holders alice && build_modules probe ascii &&
        gcc -D_GNU_SOURCE -shared -fPIC -o one_member.so "$here/tests/lifecycle/one_member.c" &&
        configure_gateway &&
        { recipe kmip ini | sed "s/0.0.0.0:5696/127.0.0.1:$((BASE + 1799))/" && kmip_certify gateway; } >>gateway/gateway.conf
}
prepare >prepare.log 2>&1 || { cat prepare.log; echo "not ok the files are prepared"; exit 1; }
APPLICATION_PRELOAD="$(foreign printenv LD_PRELOAD) ./one_member.so" PYTHONPATH=$here/tests/lib SOFTHSM=$SOFTHSM \
    /usr/bin/python3 -B -u -W ignore "$here/tests/lifecycle/main.py" "$@"
