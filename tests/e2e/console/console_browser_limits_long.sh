#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The console in Chromium with limited roles, dying members and a full cluster (KEYRINGS, CLIENTS).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/console.sh
. "$here/tests/lib/console.sh"

export HTTPS_URL=https://127.0.0.1:$((BASE + 1843))
# Gives the monitor a client certificate, and sets a preference so that Chromium presents it without prompting.
install_certificate() {
    cd "$DIR" && mkdir -p .pki/nssdb profile/Default &&
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mona -keyout mona.key -out mona.crt &&
        openssl pkcs12 -export -inkey mona.key -in mona.crt -passout pass: -out mona.p12 &&
        certutil -N -d sql:.pki/nssdb --empty-password && pk12util -i mona.p12 -d sql:.pki/nssdb -W '' &&
        printf '{"profile": {"content_settings": {"exceptions": {"auto_select_certificate": {"%s,*": {"setting": {"filters": [{}]}}}}}}}' \
            "$HTTPS_URL" >profile/Default/Preferences &&
        po m1 account add-key mona "$(openssl pkey -in mona.key -pubout -outform DER | sha256sum | cut -c 1-64)"
}

MEMBERS=3 t "a cluster with a console starts" up
t "a monitor account is created" po m1 account create mona monitor
sed -i "1i [rest]\\nlisten = ${HTTPS_URL#https://}" "$DIR/m3/ringkeepd.conf"
t "the monitor's certificate is installed in the browser" install_certificate
t "the monitor gets an OpenID identity" console_oidc m3 mona
in_browser limits || e2e_failed=1
e2e_finish
