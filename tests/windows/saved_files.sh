#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Files and paths as Notepad, PowerShell and cmd.exe produce them either work, or get an error that names the cause.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
exe() { win "$WINDOWS/ringkeep.exe" "$@"; }
sign_to() { exe sign demo signer --in message --out "$1" --pin-file saved.pin; }
saved_as() { { printf '\xef\xbb\xbf' && sed 's/$/\r/'; } | iconv -f UTF-8 -t "$1"; }
wine_begin
MEMBERS=1 t "a member is up" up
t "a key is created" make_key signer
umask 077
echo hello >message
use_config "$DIR/client/my copy.conf"
for encoding in UTF-8 UTF-16LE; do
    saved_as $encoding <client/ringkeep.conf >'client/my copy.conf'
    saved_as $encoding <"$(pin demo)" >saved.pin
    t "the configuration and password may be $encoding with a byte order mark and CRLF" sign_to '.\signature'
done

RINGKEEP_CONF="\"$RINGKEEP_CONF\" "
t "ringkeep.exe accepts quotes around RINGKEEP_CONF" sign_to signature
t "the DLL accepts them" refused_text 0 'token label +: demo' pkcs11_tool --list-slots

t "a stray quote in a file name is reported" refused_text 70 'Invalid file name' sign_to 'signature"'
t "a directory as output is reported" refused_text 70 'Is a directory' sign_to client
cp message held
t "an open output file is reported" refused_text 70 'file is in use' \
    win cmd /c "$(win_path "$WINDOWS/ringkeep.exe")" sign demo signer --in message --out held --pin-file saved.pin '<held'
t "that file is unchanged" is "$(<held)" hello
t "no temporary file remains" is "$(find . -maxdepth 1 -name '.ringkeep-*')" ''

LC_ALL=C sed 's/ca\.crt/c\xe4.crt/' client/ringkeep.conf >client/ansi.conf
t "a file name in an ANSI code page gets a remedy" refused_text 2 'save the configuration as UTF-8' exe slots --config client/ansi.conf
saved_as UTF-16LE <client/ca.crt >saved.crt && mv saved.crt client/ca.crt
t "a certificate in UTF-16 gets a remedy" refused_text 2 'PEM files in UTF-8' exe slots
t "the doctor gives it too" refused_text 2 'save it as PEM in UTF-8' exe client doctor
t "the doctor reports a missing configuration" refused_text 2 'FAIL.*absent.conf' exe client doctor --config absent.conf
: >client/empty.conf
t "the doctor reports an empty one" refused_text 2 'FAIL.*empty.conf' exe client doctor --config client/empty.conf
e2e_finish
