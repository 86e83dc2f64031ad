#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the keyring limit, lists of many pages, and a core state that has a journal.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
label=a-tenant-with-a-long-label-
create() { admin m1 keyring create "$@" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"; }
set_limit() { admin m1 policy set --policy "33=$1" --so-pin-file "$(pin so-m1)"; }
lists() { # COUNT PATTERN: the list has that many such rows, each once
    admin m1 keyring list | grep -- "$2" >"$DIR/rows"
    [ "$(wc -l <"$DIR/rows") $(sort -u "$DIR/rows" | wc -l)" = "$1 $1" ]
}
delete_first_page() {
    local name
    for name in $(admin m1 keyring list | awk -v label=$label 'index($1, label) == 1 && rows++ < 520 { print $1 }'); do
        admin m1 keyring delete "$name" delete --co-pin-file "$(pin co)" >/dev/null || return 1
    done
}
present() { seq -f "ped holders krco $label-%.0f" 300 | admin m1 shell >/dev/null; }
has_journal() {
    local file
    for file in "$DIR"/m1/core/state.[01]; do
        [ "$(stat -c %s "$file")" -le $(($(od -An -tu4 -j32 -N4 "$file") + 80)) ] || return 0
    done
    return 1
}

MEMBERS=1 t "a member is up" up
t "the HSM SO limits the keyrings" set_limit 3601
t "most of them are created" create $label --count 3499
t "they are all listed" lists 3499 $label
t "the core sees 300 keyrings" present
t "the remaining keyrings are created" create $label --count 3600
t "the policy refuses one more" refused_text 1 "policy 33" create extra
t "a page of keyrings is deleted" delete_first_page
t "live and deleted keyrings are listed once each" lists 3600 $label
t "the deleted ones are marked" lists 520 deleted
t "the logins went into a journal" has_journal
t "the member stops" stop_member m1
t "the offline check accepts its files" "$BUILD/ringkeep" check "$DIR/m1"
MEMBERS=1 t "it starts with them" up
e2e_finish
