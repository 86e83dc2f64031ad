#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The entry point of deploy/Dockerfile.
#
# `container NAME HOST [WORKERS]` runs the member NAME, reachable at the DNS name or IP address HOST, with its data
# in /var/lib/ringkeep. RINGKEEP_CLIENT_HOST: the host for clients, if it differs. `container healthy` is the health
# check: it succeeds if the member is serving.
set -eu
data=/var/lib/ringkeep
conf=$data/ringkeepd.conf
refuse() { echo "error: $*" >&2; exit 2; }

if [ "${1:-}" = healthy ]; then
    # Use the admin socket as the daemon's user, because root in this container cannot override file permissions.
    exec setpriv --reuid=ringkeep --regid=ringkeep --clear-groups \
        sh -c 'ringkeep status --verbose | grep -q "^state  *authorized$"'
fi

[ $# -ge 2 ] || refuse "usage: NAME HOST [WORKERS], e.g. m1 m1.example.com"
member="[member]
name = $1
client = ${RINGKEEP_CLIENT_HOST:-$2}:1792
peer = $2:1793
admin = $2:1795"
rest="[bind]
client = 0.0.0.0:1792
peer = 0.0.0.0:1793
admin = 0.0.0.0:1795
[paths]
socket = ctl/admin.sock"
# A volume belongs to one member. Its addresses may change, and the member then announces them to its peers.
if [ -s "$conf" ]; then
    held=$(sed -n '/^name = /{s///p;q}' "$conf")
    [ "$held" = "$1" ] || refuse "this volume holds the member '$held', not '$1'; give each member its own volume"
    rest=$(awk '/^\[/ { keep = $0 != "[member]" } keep' "$conf")
fi
if [ "$(cat "$conf" 2>/dev/null)" != "$(printf '%s\n' "$member" "$rest")" ]; then
    printf '%s\n' "$member" "$rest" >"$conf.new" && mv "$conf.new" "$conf"
fi
exec /usr/libexec/ringkeep/ringkeep-run --dir "$data" --bin /usr/libexec/ringkeep --workers "${3:-2}" --log -
