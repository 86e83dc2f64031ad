#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Small jobs make no more calls to the cores among ten times the keys and tokens, and their shortcuts give the results
# of a full reading.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/small_jobs.sh
. "$here/tests/lib/small_jobs.sh"
CONSOLE=1 MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
t "a gateway is up" jobs_gateway

flat="app_(add|show|remove)_(kmip|transit) rotate_if_due token_tidy key_destroy key_destroy_named key_undelete secret_id_list cert_list console_labels"
flat+=" transit_(read|rotate|config) key_create key_config_ordinary"
count_calls() { small_jobs calls 20 200 3 "^(${flat// /|}|key_show_versions|app_list_transit)$" >counts; }
t "the jobs run among 20 and 200 keys" count_calls
grows_by_at_most() { # CALLS JOB
    grep -E "^bench job_$2 " counts | tr '=' ' ' | awk -v most="$1" '{ print; if ($6 - $8 > most) bad = 1 } END { exit bad || !NR }'
}
for job in $flat; do t "$job does not grow" grows_by_at_most 12 "$job"; done
t "key show looks only for the KMIP records of 36 more versions" grows_by_at_most 48 key_show_versions
t "app list needs one call for each of 18 more roles" grows_by_at_most 27 app_list_transit

t "the owner's KMIP keys are counted" refused_text 0 'objects +200' app show store
t "tidying follows the changes" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" tidy
t "an application's tokens are found" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" tokens
t "the first keys are those of the full list" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" first
t "the last records are those of the full search" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" last
t "versions that are read ahead are those that are read alone" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" versions
t "both lists of applications find them among the roles" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" applications
t "a version that is named by its id is still protected" /usr/bin/python3 -B "$here/tests/e2e/keys/shortcuts.py" version
given() { client --json key list demo --in "$1" --pin-file "$(pin demo)"; }
client --json key show demo issuer --pin-file "$(pin demo)" | json 'd["object"]' | sed 's/$/\r/' >ids
t "a file selects objects by their ids" is "$(given ids | json '[r["label"] for r in d["rows"]]')" "['issuer']"
t "other text is refused" refused_text 2 'one object id on each line' given text
gateway_stop gateway
e2e_finish
