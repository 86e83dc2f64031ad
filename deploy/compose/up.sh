#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-up`: starts the cluster of `make up` with one container per member. When run again, it starts and
# authorizes the members that are down. A new image replaces the containers but keeps the data.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
MEMBERS=${MEMBERS:-3}
[[ $MEMBERS =~ ^[1-4]$ ]] || fail "MEMBERS is a number from 1 to 4 with containers, not '$MEMBERS'"
[[ ${CLUSTERS:=1} =~ ^[12]$ ]] || fail "CLUSTERS must be 1 or 2, not '$CLUSTERS'"
need_compose

# Refuse volumes without their passwords, and passwords without their volumes.
left=$(volumes | tr '\n' ' ')
if [ -n "$left" ] && [ ! -e "$DIR/secrets/po.pin" ]; then
    fail "the volumes ${left}hold an earlier cluster of $DIR, whose passwords are no longer in $DIR/secrets: put them back, or 'make compose-clean' removes the cluster for good"
elif [ -z "$left" ] && [ -e "$DIR/made" ]; then
    fail "$DIR has the passwords of a cluster whose volumes are gone: 'make compose-clean', then 'make compose-up' makes a new one"
fi

keep_size
make_secrets "$MEMBERS"
if [ -z "$RINGKEEP_NET" ]; then
    RINGKEEP_NET=$(choose_net) || fail "no free network in 10.89.0.0/16: docker network prune removes unused ones"
    printf 'RINGKEEP_NET=%s # clients know these addresses: it stays\n' "$RINGKEEP_NET" >"$DIR/compose.env"
fi
image_log=$(mktemp)
trap 'rm -f "$image_log"' EXIT
"$repo/deploy/compose/image.sh" | tee "$image_log" | grep -v '^sha256:'
image=$(tail -n 1 "$image_log")
docker tag "$image" "$RINGKEEP_IMAGE"

names=()
for i in $(seq 1 "$MEMBERS"); do names+=("m$i"); mkdir -p "$DIR/m$i"; done
stale() {
    local c
    for c in $(containers); do
        [ "$(docker inspect -f '{{.Image}} {{index .Config.Labels "ringkeep.file"}}' "$c")" = "$image $RINGKEEP_FILE" ] || return 0
    done
    return 1
}
if stale; then
    echo "image or compose.yaml changed: recreating the containers and keeping the data"
    compose down
fi
echo "starting ${names[*]} at $(address m1) and on"
compose up -d --no-build --no-recreate "${names[@]}"
# The members' network is unreachable if the engine is remote or runs in a virtual machine.
listens() { timeout 2 bash -c "</dev/tcp/$(address m1)/1795"; }
( wait_for 20 "m1 to listen" listens ) 2>/dev/null ||
    no_engine "the members run, but their network $RINGKEEP_NET.0/24 cannot be reached from here (a remote engine, or one in a virtual machine?): run this where the engine runs; see $(where_logs)"
serve
if [ "$CLUSTERS" = 2 ] || [ -d "$DIR/second" ]; then
    MEMBERS=$MEMBERS "$repo/deploy/compose/group_up.sh"
elif [ "${1:-}" != --no-summary ]; then
    print_summary compose-
fi
