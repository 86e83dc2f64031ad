#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# However a rotated key returns, a running application never encrypts with its retired version.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "an application is logged in" application_up
t "a key has a retired version" retired_key origin orders
t "it is cloned whole" beside_calls slowly key clone origin orders --to demo --target-pin-file "$(pin demo)"
t "a backup is made" backup "$DIR/all.rkbackup"
t "the key is extracted and destroyed" key extract orders --out blob --destroy --confirm orders
t "it is undeleted whole" beside_calls slowly key undelete demo orders
t "it is erased" erase orders
t "it is inserted whole" beside_calls slowly key insert demo blob
t "it is erased again" erase orders
t "it is restored whole" beside_calls restore "$DIR/all.rkbackup" --key orders

t "the key is disabled" state demo orders disabled
t "the older blob is inserted" key insert blob
t "the enabled original is cloned" clone origin demo orders
t "neither has enabled the key" is_disabled demo orders orders.{2,3}
t "the key is cloned back" clone demo origin orders
t "the original has the newer state" is_disabled origin orders orders.3
t "the original is enabled" state origin orders enabled
t "it is cloned again" clone origin demo orders
t "the copy is enabled too" opens demo orders orders.{2,3}

record=$(key list --json | jq -r '.rows[] | select(.label == "ringkeep/key") | .object')
t "the key loses its settings" key destroy "$record"
t "version 1 does not pass for the key" refused_text 1 'settings are missing' seal demo orders never
t "a clone repairs the key" beside_calls clone origin demo orders
e2e_finish
