#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The unseal Job. It writes the ways that encrypt the members' unseal keys to the Secret $RELEASE-unseal. If a member needs
# a key, it copies the CO password to the Secret $RELEASE-unseal-password, which withdrawal.sh deletes afterward.
set -euo pipefail
shopt -s inherit_errexit
umask 077
cd /tmp
# shellcheck source=deploy/helm/scripts/api.sh
. /config/api.sh
POLL_SECONDS=3
FIRST_TEST_SECONDS=40 # a member that has just started reports a way only after testing it, which may take 30 seconds

# Whether the member has no key for the ways. Neither a member nor a way that is down counts, as the password mends neither.
needs_key() { # POD
    local metrics deadline=$((SECONDS + ${WAIT_SECONDS:?})) since=''
    for (( ; ; )); do
        if ! metrics=$(scrape "$1" 2>scrape-error); then
            ((SECONDS < deadline)) || fail "cannot ask $1 for its unseal key: $(<scrape-error); start that member"
            since=''
        elif has_key "$metrics" "${ways[@]}"; then
            return 1
        elif grep -q '^ringkeep_unseal_way_up{.*} 0$' <<<"$metrics"; then
            fail "the unseal key of $1 fails; correct what its 'ringkeep status' reports, or delete the Secret $RELEASE-unseal to replace all keys"
        elif ((SECONDS - ${since:=$SECONDS} >= FIRST_TEST_SECONDS)); then
            return 0
        fi
        sleep "$POLL_SECONDS"
    done
}

all_have_keys() {
    local pod
    for pod in ${MEMBERS:?}; do ! needs_key "$pod" || return; done
}

load unseal
load unseal-password
[ -s unseal/secret ] || openssl rand -hex 32 >unseal/secret

# A member makes a new key when the names of its ways change, so each name ends in a hash of the secret and the commands.
ways=()
for name in $(jq -r 'keys[]' /config/ways.json); do
    commands=$(jq -r --arg name "$name" '.[$name] | to_entries[] | "\(.key) = \(.value)"' /config/ways.json)
    hash=$(cat unseal/secret - <<<"$commands" | sha256sum)
    ways+=("$name-${hash:0:8}")
    printf '[way %s]\n%s\n' "${ways[-1]}" "$commands"
done >unseal.conf

if [ ! -e unseal-password/co ] && cmp -s unseal.conf unseal/unseal.conf && all_have_keys; then
    echo "every member has its unseal key"
    exit
fi

[ -s /password/co ] || fail "the Secret ${PASSWORD_SECRET:?} is missing or has no key 'co'; add it, or set members.unseal to false"
cat /password/co >unseal-password/co
echo "$MEMBERS" >unseal-password/members
echo "${ways[*]}" >unseal-password/ways
save unseal-password # first, because a repeated Job must find the password wherever it finds the new ways
mv unseal.conf unseal
save unseal
echo "the members have the CO password until each has its unseal key"
