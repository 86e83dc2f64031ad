#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make clean-run`: stops the cluster of `make up`, and removes what that made. DIR may come from an environment that was
# set up for something else, so the cluster is recognized by the files that every release has written.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$(dirname "$0")/steps.sh"

is_trial_member() {
    grep -qsx "name = $1" "$DIR/$1/ringkeepd.conf" && grep -qsx 'socket = ctl/admin.sock' "$DIR/$1/ringkeepd.conf" &&
        [ -e "$(pin "so-$1")" ]
}
# `make up` writes the passwords first, and may have failed before it got to a member.
is_trial() { [ -e "$(pin demo)" ] && [ -e "$(pin so-m1)" ] && { is_trial_member m1 || [ ! -e "$DIR/m1/ringkeepd.conf" ]; }; }

remove_gateway() {
    grep -qsx 'keyring = "\?demo"\?' "$1/gateway.conf" || return 0
    rm -f -- "$1"/{gateway.{conf,known,log,pid},access.log,env,token,{ca,gateway-ca,tls}.{crt,key}}
    rmdir -- "$1" 2>/dev/null || true
}

[ ! -e "$DIR/compose.env" ] || fail "$DIR holds a cluster of make compose-up; make compose-clean removes that"
if ! is_trial; then
    [ ! -e "$DIR" ] || [ "$DIR" = "$repo/run" ] || fail "$DIR was not made by make up, so nothing was removed; check the variable DIR"
    echo "no cluster in $DIR"
    exit 0
fi
"$repo/deploy/down.sh"
remove_gateway "$DIR/gateway"
for m in $(members | tac); do
    if is_trial_member "$m"; then rm -rf -- "${DIR:?}/$m"; fi
done
remove_served "$DIR"/secrets/token.m[0-9] # left by early releases
