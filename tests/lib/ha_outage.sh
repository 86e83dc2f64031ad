# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The group `both` of the keyrings east and west, whose outages take turns. Source it after e2e.sh.
# shellcheck source=tests/lib/ha.sh
. "${here:?}/tests/lib/ha.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/key_config.sh
. "$here/tests/lib/key_config.sh"
group_up() { # do not call inside t. Only the test synchronizes the group.
    local k
    MEMBERS=1 t "a cluster is up" up
    cd "$DIR" && umask 077 || exit
    for k in east west; do t "keyring $k joins a domain" domain_keyring $k; done
    t "a new group says who synchronizes it" refused_text 0 'only the KRCO synchronizes a keyring that returns' as_user hagroup create both east west
    t "its recovery is manual" as_user hagroup recover both manual
}
only() { # KEYRING: it returns, and the other one goes away
    back "$1" && if [ "$1" = east ]; then away west; else away east; fi
}
misses() { refused_text 8 "the change has not reached $1@0" as_user key config both "${@:2}"; } # KEYRING KEY OPTION...
shows() { is "$(as_user --json key show "$1" "$2" | jq -c "$3")" "$4"; }         # KEYRING KEY FILTER VALUE
signs_in() { as_user sign "$1" "$2" --in "$here/README.md" --out signature; }
synchronizes() { as_user hagroup synchronize both && as_user hagroup list both --check; }
