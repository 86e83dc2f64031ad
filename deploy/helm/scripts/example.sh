#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The example application. It signs the time every five seconds, and verifies each signature with OpenSSL.
cd /tmp || exit
trap 'exit 0' TERM
pause() { sleep 5 & wait; }
keyring() { ringkeep "$@" --pin-file /password/pin; }

sign() {
    if [ ! -s public.pem ]; then
        keyring key create example --label clock --if-absent &&
            keyring key export-public example clock --out public.pem || return
    fi
    date -u +%FT%TZ >message
    keyring sign example clock --in message --out signature >/dev/null &&
        echo "signed $(<message): $(openssl dgst -sha256 -verify public.pem -signature signature message)"
}

while true; do
    password=$(</password/pin)
    sign
    if [ $? = 4 ]; then # more attempts would delay the keyring's logins
        echo "the login was refused; correct the password or restart this pod"
        while [ "$(</password/pin)" = "$password" ]; do pause; done
    fi
    pause
done
