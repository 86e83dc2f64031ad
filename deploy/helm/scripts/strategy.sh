#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Gives a StatefulSet from the chart of 0.6.0 the strategy OnDelete. This restarts no pod.
set -euo pipefail
umask 077
cd /tmp
# shellcheck source=deploy/helm/scripts/api.sh
. /config/api.sh
status=$(request PATCH apis/apps/v1 "statefulsets/${RELEASE:?}" \
    --data-binary '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}}')
[ "$status" = 200 ] || fail "cannot change the strategy of $RELEASE: $(jq -r .message response); correct that"
