# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Joins the keyrings `demo` of the clusters in DIR and DIR/second in the HA group demo-ha. Source it after lib.sh.
HA_CONF=$DIR/client/group.conf
HA_PIN=$DIR/secrets/demo.pin
HA_DOMAIN=$DIR/secrets/group.domain
grouped() { "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$HA_PIN" "$@"; }

share_secrets() { # must run before the second cluster is created
    mkdir -p "$DIR/second/secrets"
    cp -p "$HA_PIN" "$DIR/second/secrets/demo.pin"
    [ -s "$HA_DOMAIN" ] || "$BUILD/ringkeep" domain create --out "$HA_DOMAIN" >/dev/null
}
allow_cloning() { # applies to the cluster in the current DIR
    [[ $(admin m1 domain list demo) == *demo-domain* ]] ||
        admin m1 domain add demo demo-domain --secret-pin-file "$HA_DOMAIN" --co-pin-file "$DIR/secrets/co.pin" \
            --password-pin-file "$HA_PIN" >/dev/null || return
    "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" policy set --keyring demo --pin-file "$HA_PIN" \
        --policy private_cloning=1 --policy secret_cloning=1 >/dev/null
}
write_group_conf() {
    {
        cat "$DIR/client/ringkeep.conf"
        printf '[cluster 1]\nfolder = ../second/client\n'
        grep -E '^ *(id|member) *=' "$DIR/second/client/ringkeep.conf"
    } >"$HA_CONF"
}
make_group() { grouped hagroup create demo-ha demo@0 demo@1; }
