#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-status`: shows the containers' health, and the cluster status from the first member that responds.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
need_engine
[ -n "$(members)" ] || { echo "no cluster in $DIR: run make compose-up"; exit 0; }
if [ -d "$DIR/second" ]; then
    echo "the second cluster:"
    DIR=$DIR/second "$0" || true
    echo "the first cluster:"
fi
for m in $(members); do
    running "$m" || { echo "$m is not running: run make compose-up"; continue; }
    echo "$m $(docker inspect -f '{{.State.Health.Status}}' "$(container "$m")") at $(address "$m")"
    answered=${answered:-$m}
done
[ -n "${answered:-}" ] && admin "$answered" status
