# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Sets up tests/e2e/keys/whole_changes.py. Source it after e2e.sh.
# shellcheck source=tests/lib/blobs.sh
. "${here:?}/tests/lib/blobs.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
cd "$DIR" && umask 077 || exit 1

allow_changes() { # KEYRING
    as_user policy set --keyring "$1" --policy private_cloning=1 --policy secret_cloning=1 --policy key_grace_days=7
}
# Gives `demo` a grace period, and adds the keyring `source`, from which keys are cloned.
prepare_changes() {
    local domain=${HA_DOMAIN:-$DIR/domain}
    build_stopper || return
    [ -e "$domain" ] || { "$BUILD/ringkeep" domain create --out "$domain" && add_domain demo "$domain"; } || return
    new_keyring source && add_domain source "$domain" && allow_changes source && allow_changes demo
}
prepare_group() { # needs ha.sh; do not call inside t
    trap 'ha_end; e2e_end' EXIT
    t "two clusters start" two_clusters
    t "the first one's keyrings are ready" prepare_changes
    t "the second one's keyring is ready" second allow_changes demo
    t "the HA group is created" make_group
}
# The test starts and kills these gateways itself.
prepare_gateways() {
    both_up gateway $((BASE + 1797)) 'accept_unreadable = yes' && gateway_stop gateway &&
        both_up gateway2 $((BASE + 1807)) 'accept_unreadable = yes' && gateway_stop gateway2
}
prepare_restores() {
    new_keyring blobs private_masking=1 secret_masking=1 key_grace_days=7 &&
        admin m1 backup schedule 0 && admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
}
# shellcheck disable=SC2034
changes() { # MODE KEYRING CHECK...; do not call inside t
    local ADMIN_OPTIONS
    admin_options m1
    ADMIN=${ADMIN_OPTIONS[*]} /usr/bin/python3 -B -W ignore "$here/tests/e2e/keys/whole_changes.py" "$@" || e2e_failed=1
}
# These take a MODE and a KEYRING.
killed_changes() { changes "$@" kill:{nothing,new,rotated,pairs,deleted,file,entry-deleted}:'*' kill:entry:{renew,destroy}; }
overtaken_creations() {
    changes "$@" pair:nothing:{create,import}:{create,import} pair:file:'*:*' \
        pair:{deleted,entry-deleted}:undelete:{undelete,destroy} pair:deleted:undelete:{create,rotate}
}
overtaken_updates() {
    changes "$@" pair:{new,rotated}:'*:*' pair:entry:{renew,destroy}:{renew-other,destroy} pair:{rotated,entry}:destroy:undelete
}
every_change() { # not for an HA group, which cannot be the target of a clone
    killed_changes "$@"
    overtaken_creations "$@"
    overtaken_updates "$@"
    changes "$@" kill:elsewhere:clone pair:elsewhere:clone:{clone,rotate,destroy}
}

# -- quotas; these need the files that `changes` writes --
small_partition() {
    admin m1 partition create small --size 4K --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" &&
        admin m1 keyring assign small demo-client --po-pin-file "$(pin po)" &&
        client keyring password small --role krso --pin-file "$(pin first)" --new-pin-file "$(pin demo)" &&
        as_user role set small krco --new-pin-file "$(pin first)" &&
        client keyring password small --pin-file "$(pin first)" --new-pin-file "$(pin demo)" &&
        as_user policy set --keyring small --policy key_grace_days=7
}
uses_no_quota() { # PATTERN COMMAND...
    local before
    before=$(admin m1 partition show small) && refused_text 1 "$1" as_user "${@:2}" && is "$(admin m1 partition show small)" "$before" &&
        is "$(as_user key deleted small --json | jq '.rows | length')" 0
}
refused_imports() { # do not call inside t
    local n
    for n in {1..12}; do openssl req -x509 -key ca.key -subj "/CN=$n"; done | cat leaf.key 2.crt - >bundle.pem
    jq '.keys |= with_entries(select(.key | tonumber <= 12))' large.json >twelve.json
    t "a small partition has a grace period" small_partition
    t "an entry that does not fit uses no quota" uses_no_quota 'nothing was stored' key import small bundle.pem
    t "a named key that does not fit uses no quota" uses_no_quota 'full|limit|quota' key import small twelve.json
    t "a refused key that exceeds one command uses no quota" uses_no_quota 'full|limit|quota' key import small large.json
}
