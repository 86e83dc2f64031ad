#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Deletes the Secret $RELEASE-unseal-password once every member has its unseal key. No Job can do that, because the members
# make their keys only when the cluster version rises, which may be long after the upgrade.
set -euo pipefail
shopt -s inherit_errexit
umask 077
# shellcheck source=deploy/helm/scripts/api.sh
. /config/api.sh
POLL_SECONDS=15

withdraw() {
    local members ways pod status
    load unseal-password
    [ -e unseal-password.json ] || return 0
    read -ra members <unseal-password/members
    read -ra ways <unseal-password/ways
    for pod in "${members[@]}"; do
        has_key "$(scrape "$pod" 2>/dev/null)" "${ways[@]}" || { echo "waiting: $pod reports no working unseal key" && return; }
    done
    # The precondition fails if the unseal Job has asked for other members or ways meanwhile.
    jq '{preconditions: .metadata | {uid, resourceVersion}}' unseal-password.json >body
    status=$(request DELETE api/v1 "secrets/$RELEASE-unseal-password" --data-binary @body)
    case $status in
    20[02]) echo "every member has its unseal key, and the CO password is withdrawn" ;;
    404 | 409) ;;
    *) refused delete unseal-password ;;
    esac
}

trap 'exit 0' TERM
rm -rf /tmp/round # a restarted container keeps its volume
reported=''
for (( ; ; )); do
    # Each round is a background process, so that an error ends only that round, and SIGTERM is handled at once.
    mkdir /tmp/round
    (cd /tmp/round && withdraw) >/tmp/report 2>&1 &
    wait $! || true
    rm -r /tmp/round
    [ "$(</tmp/report)" = "$reported" ] || cat /tmp/report
    reported=$(</tmp/report)
    sleep "$POLL_SECONDS" &
    wait $!
done
