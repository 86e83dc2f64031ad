#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Key commands with RINGKEEP_KEYRING and RINGKEEP_PIN_FILE, and the files that set them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
rk() { setsid -w "$BUILD/ringkeep" "$@"; } # without a terminal to prompt on
odd="it's \$(touch ran) \"odd\""
MEMBERS=1 t "a member is up" up
t "an application is added" add web --key tls
t "its officer gets a client" add manager --keyring web --role krco
t "an application has odd names" add odd --key tls --out "$odd" --keyring "$odd"
t "--resettable needs so_reset" refused_text 1 'resettable needs HSM policy 15' add other --resettable
echo hello >data

t "a POSIX shell sources the file of make up" sh -ec '. ./ringkeep.env; ringkeep key create --label first
    ringkeep sign first --in data --out sig; ringkeep key export-public first --out first.pem'
t "the signature verifies" openssl dgst -verify first.pem -signature sig data
# shellcheck disable=SC2016
t "odd names are quoted" sh -ec '. "./$1/ringkeep.env"; test ! -e ran; cd /; echo a | "$BUILD/ringkeep" sign tls' sh "$odd"
# shellcheck source=/dev/null
. ./ringkeep.env
piped() { head -c "$1" /dev/urandom | tee long | rk sign first --out sig "${@:2}" && openssl dgst "-$HASH" -verify first.pem -signature sig long; }
HASH=sha384 t "sign reads a pipe, and obeys --mechanism" piped 9 --mechanism ECDSA_SHA384
HASH=sha256 t "sign reads a long pipe" piped 3000000
t "verify reads standard input" rk verify first --signature sig <long
t "a password is not taken for the data" refused_text 2 'input file is missing' rk sign demo first --pin-fd 0 <"$(pin demo)"
t "a terminal is not taken for the data" refused_text 2 'input file is missing' "$here/tests/lib/typist.py" -- ringkeep sign first
# shellcheck disable=SC2094
t "a signature does not replace its input" refused_text 6 'is also standard input' rk sign first --out data <data
t "a signature does not replace the password" refused_text 6 RINGKEEP_PIN_FILE rk sign first --in data --out "$(pin demo)"
named() { rk key create orders && rk encrypt orders <data >dump.sql.rk && rk key rotate orders && rk decrypt <dump.sql.rk | cmp - data; }
t "a named key is created, rotated and used" named
t "a complete line keeps its meaning" refused_text 5 "no keyring 'orders'" rk key rotate orders --if-due
t "the keyring's name is not taken for a new key's" refused_text 2 'takes either a name' rk key create demo
t "another password does not go to the default keyring" refused_text 2 'RINGKEEP_KEYRING does not apply with another password' \
    rk sign web --in data --pin-file web/pin
t "another client does not get the default keyring" refused_text 2 'another --config' rk key list --config web/ringkeep.conf
t "the same client does" rk key list --config client/ringkeep.conf
t "a complete key clone keeps both prompts" refused_text 2 'use --pin-file' rk key clone demo first --to demo
t "a destructive command that names the keyring gets its password" rk key destroy demo first

# shellcheck source=/dev/null
. web/ringkeep.env
t "the application gets a second keyring" admin m1 keyring assign demo web "${po[@]}"
withheld() { refused_text 2 'RINGKEEP_PIN_FILE is not used' rk "$@"; }
RINGKEEP_KEYRING=demo t "the password does not follow RINGKEEP_KEYRING" withheld key list
RINGKEEP_CONF=manager/ringkeep.conf t "the password does not follow RINGKEEP_CONF" withheld key list
RINGKEEP_KEYRING='' t "a password without its keyring is not used" withheld key list web
RINGKEEP_CONF=manager/ringkeep.conf RINGKEEP_PIN_FILE=manager/pin t "another file may be named" rk key list
t "another role gives its own password" rk key create --label next --role krco --pin-file web.officer.pin
t "role commands take no password from the variable" refused_text 2 'use --pin-file' rk role set web lco
t "no password reached a wrong role" is "$(attempts web), $(attempts demo)" 'krso=10 krco=10 cu=10, krso=10 krco=10'
t "app replace writes the file into a new directory" replace web --out web2 --keyring web
t "that file works" sh -ec '. web2/ringkeep.env; ringkeep sign tls <data'
e2e_finish
