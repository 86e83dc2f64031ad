#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The rollout Job. It replaces the members' outdated pods one at a time, each only while the cluster can spare it.
# It keeps no state, so it may be interrupted and repeated.
set -euo pipefail
shopt -s inherit_errexit
umask 077
cd /tmp
# shellcheck source=deploy/helm/scripts/api.sh
. /config/api.sh
STABLE_SECONDS=15 # members take this long to notice a blocked port
POLL_SECONDS=3

get() { # API RESOURCE
    local status
    status=$(request GET "$@")
    [ "$status" = 200 ] || fail "cannot read $2: $(jq -r .message response); correct that"
}

# Writes a line "NAME STATE AGE UID" for each member to the file `pods`, highest number first.
read_pods() {
    get apis/apps/v1 "statefulsets/${RELEASE:?}"
    mv response set.json
    get api/v1 "pods?labelSelector=app.kubernetes.io/instance%3D$RELEASE,app.kubernetes.io/component%3Dmembers"
    jq -r --slurpfile sets set.json '$sets[0] as $set | INDEX(.items[]; .metadata.name) as $pods
        | "\(env.RELEASE)-\(range($set.spec.replicas - 1; -1; -1))" as $name | $pods[$name]
        | if $set.status.observedGeneration != $set.metadata.generation then [$name, "pending"]
          elif . == null or .metadata.deletionTimestamp then [$name, "absent"]
          else [$name,
                if any(.status.conditions[]?; .type == "Ready" and .status == "True") then "ready"
                elif any(.status.containerStatuses[]?; .name == "daemon" and .started) then "unready"
                else "down" end,
                if .metadata.labels["controller-revision-hash"] == $set.status.updateRevision then "new" else "old" end,
                .metadata.uid]
          end | join(" ")' response >pods
}

# Prints the first pod that is not ready, apart from this one.
other_unready() { awk -v own="$1" '$1 != own && $2 != "ready" { print $1 " is " $2; exit }' pods; }

# Prints why this pod must keep running, if it must. A ready pod may still acknowledge no writes, so ask the members.
objection() {
    local name metrics
    ! other_unready "$1" | grep . || return 0
    [ "$(wc -l <pods)" -ge 3 ] || return 0 # a smaller cluster never has a spare voter
    while read -r name _; do
        [ "$name" != "$1" ] || continue
        metrics=$(scrape "$name") || { echo "the metrics of $name cannot be read"; return; }
        ! grep -q '^ringkeep_state_damaged 1' <<<"$metrics" || { echo "$name has a damaged store"; return; }
        grep -q '^ringkeep_voters_spare [1-9]' <<<"$metrics" || { echo "$name reports no spare voter"; return; }
    done <pods
}

# Unlike a deletion, an eviction obeys the disruption budget, so it cannot coincide with a node's drain.
evict() { # POD UID; sets `reason` if it must wait
    local status
    jq -n --arg name "$1" --arg uid "$2" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {name: $name},
        deleteOptions: {preconditions: {uid: $uid}}}' >body
    status=$(request POST api/v1 "pods/$1/eviction" --data-binary @body --retry 0) # a later attempt needs a new check
    case $status in
    20[01]) echo "replacing $1" && progress=$SECONDS ;;
    404 | 409 | 429 | 5??) reason="$1 cannot be evicted: $(jq -r .message response)" ;;
    *) fail "cannot evict $1: $(jq -r .message response); correct that" ;;
    esac
}

progress=$SECONDS safe_since='' reported=''
for (( ; ; )); do
    read_pods
    read -r pod state _ uid <<<"$(grep -m 1 ' down old ' pods || grep -m 1 ' unready old ' pods || grep -m 1 ' old ' pods)"
    reason=''
    if [ -z "$pod" ]; then
        reason=$(other_unready '')
        [ -n "$reason" ] || break
    elif [ "$state" = down ]; then # its daemon does not run, perhaps because of the settings that this upgrade corrects
        evict "$pod" "$uid"
        safe_since=''
    else
        reason=$(objection "$pod")
        if [ -n "$reason" ]; then
            reason="$pod is not replaced while $reason"
        elif ((SECONDS - ${safe_since:=$SECONDS} >= STABLE_SECONDS)); then
            evict "$pod" "$uid"
            safe_since=''
        fi
    fi
    if [ -n "$reason" ]; then
        ((SECONDS - progress < ${WAIT_SECONDS:?})) || fail "$reason; correct what 'ringkeep status' or 'kubectl describe pod' reports"
        [ "$reason" = "$reported" ] || echo "waiting: $reason"
        safe_since='' reported=$reason
    fi
    sleep "$POLL_SECONDS"
done
echo "all members are up to date"
