#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Reports a cluster's problems and how to fix them, by querying one member's REST API with curl. Exits with 1 if
# action is needed, so that cron or a monitoring system raises an alert.
#
#   rest.sh https://192.0.2.1:8443 ca.crt token
#
# token: a file with the API token of an account; the monitor role is sufficient.
set -eu
[ $# -eq 3 ] || { echo "usage: rest.sh URL CA-FILE TOKEN-FILE" >&2; exit 2; }
# Pass the token on standard input, because other users can read curl's arguments.
answer=$(printf 'header = "Authorization: Bearer %s"\n' "$(cat "$3")" |
    curl --config - --silent --show-error --cacert "$2" --max-time 30 "$1/api/v1/status") || exit 2
case $answer in
    *'"ok": true'*'"next_steps": '*) printf '%s\n' "$answer" | sed 's/.*"next_steps": \["\([^]]*\)"\].*/\1/; s/", "/\n/g'; exit 1 ;;
    *'"ok": true'*) echo "all is well" ;;
    *) printf '%s\n' "$answer" | sed 's/.*"text": "\(.*\)"}$/\1/' >&2; exit 2 ;;
esac
