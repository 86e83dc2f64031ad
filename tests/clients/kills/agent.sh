#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Loads the module into ssh-agent and signs repeatedly with each key, using ssh-add -T.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
pair rsa:2048 rsa 01 && pair EC:prime256v1 ec 02 || exit 1
printf '#!/bin/sh\ncat "%s"\n' "$PIN_FILE" >askpass && chmod 700 askpass
export SSH_ASKPASS=$WORK/askpass SSH_ASKPASS_REQUIRE=force SSH_AUTH_SOCK=$WORK/agent
ssh-agent -D -a "$SSH_AUTH_SOCK" -P "$MODULE" >agent.log 2>&1 </dev/null &
pids+=($!)
until_true test -S "$SSH_AUTH_SOCK" && within ssh-add -s "$MODULE" && within ssh-add -L >keys || exit 1
grep '^ssh-rsa ' keys >rsa.pub && grep '^ecdsa-' keys >ec.pub || exit 1
await_start_signal "$1" || exit 1
end=$((SECONDS + KILLS_SECONDS)) done=0 errors=0
while [ "$SECONDS" -lt "$end" ]; do
    for key in rsa ec; do
        if within ssh-add -T "$key.pub"; then done=$((done + 1)); else errors=$((errors + 1)); fi
    done
done
echo "signatures=$done errors=$errors"
[ "$errors" -eq 0 ] && [ "$done" -gt 0 ]
