# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for searches for signatures. Source it after e2e.sh. They work in $DIR, where pki is the directory of a CA.
user() { client "$@" --pin-file "$(pin demo)"; }
search() { admin "${AT:-m1}" audit search "$@"; }
says() { refused_text "$1" "$2" search "${@:3}"; }
field() { is "$(search --json "${@:3}" | json "$1")" "$2"; }
gaps() { field '" ".join(sorted({g["reason"] for g in d["gaps"]}))' "$1" --known pki "${@:2}"; }
make_ca() {
    user key create demo --type "$2" --label "$1" --record-signatures on &&
        user cert issue demo "$1" --self-signed --profile ca --subject "/CN=$1" --out "pki/$1.crt"
}
