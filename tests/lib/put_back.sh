# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Checks what a member reports after an older release has set its sound store aside, and follows the reported steps.
says_set_aside() { refused_text "$1" "an older release took this member's sound store for damaged" "${@:2}"; }
check_names_cause() { # MEMBER, which is stopped
    says_set_aside 1 "$BUILD/ringkeep" check "$DIR/$1" && refused_text 1 "create the empty file $DIR/$1/store/PUT_BACK" "$BUILD/ringkeep" check "$DIR/$1"
}
blames_no_disk() { prints_no 'test (this member.s|the) disk|is damaged|has damaged' admin "$1" --json status; }
all_set_aside() { is "$(admin "$1" --json status | jq -c '[.rows[].set_aside]')" '["yes","yes","yes"]'; }
status_names_cause() { wait_ok 30 "the other members" all_set_aside "$1" && says_set_aside 0 admin "$1" --json status && blames_no_disk "$1"; }
put_back() { # MEMBER
    local file
    file=$(admin "$1" --json status | grep -oE 'create the empty file [^ ]+' | sort -u | cut -d' ' -f5) && touch "$file" && stop_member "$1" && start_member "$1"
}
# After all members were down at once, one needs the CO's password, and unseals the others.
all_serve() {
    local m
    wait_ok 60 m1 member_is m1 sealed && await_role leader && admin m1 cluster unseal --co-pin-file "$(pin co)" || return
    for m in $(members); do wait_ok 60 "a healthy $m" admin "$m" status --check || return; done
}
has_no_leftovers() { prints_nothing find "$DIR"/m?/store -name 'damaged.*' -o -name PUT_BACK -o -name LAST_DAMAGE; }
