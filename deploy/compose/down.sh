#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-down`: removes the containers and network of this DIR, and keeps the volumes. With --volumes (`make
# compose-clean`), also removes the volumes and the files that `make compose-up` wrote to DIR.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
need_compose
[ -z "${1:-}" ] || [ "$1" = --volumes ] || fail "usage: down.sh [--volumes]"
[ ! -d "$DIR/second" ] || DIR=$DIR/second "$0" "$@"
if [ -z "$(containers)" ]; then echo "no container of $DIR is there"; else echo "stopping $(containers | wc -l) containers"; fi
# Any network will do here, because `compose down` selects by project name.
RINGKEEP_NET=${RINGKEEP_NET:-10.89.0} compose down ${1:+"$1"}
if [ -n "${1:-}" ]; then
    docker rmi --no-prune "$RINGKEEP_IMAGE" >/dev/null 2>&1 || true
    if [ -e "$DIR/compose.env" ]; then
        rmdir -- "$DIR"/m[1-9] 2>/dev/null || true
        remove_served "$DIR/compose.env"
    fi
fi
