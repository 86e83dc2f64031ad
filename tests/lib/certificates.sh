# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of the `cert` commands. Source it after e2e.sh.
cert() { client cert "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
key() { client key "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
root() { # root LABEL TYPE: makes LABEL.crt
    key create --label "$1" --type "$2" && cert issue "$1" --self-signed --profile ca --subject "/O=Bücher/CN=$1" --out "$1.crt"
}
request() { openssl req -new -newkey ed25519 -nodes -keyout "$1.key" -out "$1.csr" -utf8 -subj "${@:2}" 2>/dev/null; }
stand_in() { # stand_in LABEL: a throwaway CA with the name of that root
    openssl req -x509 -newkey ed25519 -nodes -keyout once.key -utf8 -subj "/O=Bücher/CN=$1" -out once.crt 2>/dev/null
}
draft_list() { # draft_list LABEL [SERIAL...]: makes crl.draft
    local serial
    for serial in "${@:2}"; do printf 'R\t491231000000Z\t250101000000Z\t%s\tunknown\t/CN=gone\n' "$serial"; done >index
    echo 01 >number
    printf '[ca]\ndefault_ca = d\n[d]\ndatabase = index\ncrlnumber = number\ndefault_md = default\n' >crl.cnf
    stand_in "$1" && openssl ca -gencrl -config crl.cnf -cert once.crt -keyfile once.key -crldays 30 -out crl.draft
}
serial_of() { openssl x509 -in "$1" -noout -serial | cut -d= -f2; }
strict() { openssl verify -x509_strict -check_ss_sig -CAfile "$@"; }
differences() { "${here:?}/tests/lib/certificate_differences.py" "$@"; }
changes() { # changes ALLOWED SOURCE COMMAND...: makes result.crt and `said`, which names each difference from SOURCE
    cert "${@:3}" --out result.crt 2>said || { cat said; return 1; }
    cat said && differences "$1" "$2" result.crt said
}
