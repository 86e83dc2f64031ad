# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # e2e.sh sets here
# Fixtures for the tests of the web console. Source after e2e.sh, and start the cluster with `CONSOLE=1 up`.
OIDC_ISSUER=http://127.0.0.1:$((BASE + 1791))

# console_fill KEYRINGS CLIENTS: creates that many keyrings (app-N) and clients (host-N).
console_fill() {
    admin m1 keyring create app --count "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)" >/dev/null &&
        admin m1 po delegate root --for 1h --out "$DIR/fill.token" --po-pin-file "$(pin po)" &&
        /usr/bin/python3 "$here/tests/lib/register_clients.py" "$DIR/m1/ctl/admin.sock" "$DIR/fill.token" "$2"
}

# console_oidc MEMBER ACCOUNT: starts a mock provider that signs anyone in as ACCOUNT without a prompt, and exits with
# the script. Reloads the member, which ends its sessions. [console] must be the last section of its configuration.
console_oidc() {
    /usr/bin/python3 "$here/tests/lib/oidc_provider.py" "${OIDC_ISSUER##*:}" $$ >"$DIR/provider.log" 2>&1 &
    disown
    (umask 077 && printf '\xef\xbb\xbfs3cret: "+&\r\n' >"$DIR/$1/oidc.secret")
    chown --reference "$DIR/$1/store" "$DIR/$1/oidc.secret"
    printf 'oidc_issuer = %s\noidc_client_id = ringkeep\noidc_secret_file = oidc.secret\n' "$OIDC_ISSUER" >>"$DIR/$1/ringkeepd.conf"
    kill -HUP "$(member_pid "$1")"
    admin "$1" account add-key "$2" "oidc:$OIDC_ISSUER#user-1" --po-pin-file "$(pin po)" >/dev/null &&
        wait_ok 20 "OpenID Connect" curl -fsS --noproxy '*' --json '{}' "http://127.0.0.1:$((BASE + 1780 + 10 * ${1#m}))/console/oidc"
}
