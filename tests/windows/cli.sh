#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ringkeep.exe works with a directory from `app add --windows`, and agrees with the Linux program and OpenSSL.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
EXE=$WINDOWS/ringkeep.exe
exe() { timeout -k 5 "$WINE_TIMEOUT_S" wine "$EXE" "$@"; } # unlike win, it leaves the output unchanged
user() { exe "$@" --pin-file "$there\\pin"; }
officer() { exe "$@" --role krco --pin-file shop.officer.pin; }
wine_begin
MEMBERS=1 t "a member is up" up

t "help lists the client commands" refused_text 0 '^  client +init, doctor, trust, renew$' exe help
t "help lists no others" prints_no 'backup|cluster|audit' exe help
t "the options are those of Windows" prints_no '--socket|--via|~/|0600' exe help options
for command in status backup 'keyring create' 'help app add' 'cluster unseal'; do
    read -ra words <<<"$command"
    t "'$command' says where to run it" refused_text 2 'is not available on Windows.*SSH' exe "${words[@]}"
done
t "--member is refused" refused_text 2 'options for administrators' exe keyring roles shop --member m1
t "a mistyped option gets a suggestion" refused_text 2 'did you mean --json' exe slots --jsno
t "an option needs its value" refused_text 2 'option --config requires a value' exe slots --config

# -- the application's directory --
files="$DRIVE_C/Zoë's 鍵 \$shop"
there=$(win_path "$files")
deploy() { mkdir -p "$files" && cp -p shop/* "$files"; }
lines_of shop --key tls --windows "$there\\" --program java >printed
t "the directory is quoted for PowerShell" grep -Fx "\$dir = ('C:\\Zo' + [char]0xEB + '''s ' + [char]0x9375 + ' \$shop')" printed
t "the lines are ASCII" iconv -f ASCII printed
copying() { sed -n '/^\$from/,/^}/p' "$1"; }
t "the lines copy the files as the example does" is "$(copying printed)" "$(copying "$here/examples/windows_directory.ps1" | grep . || echo none)"
quote=$'\xe2\x80\x99'
t "a typographic quote and a surrogate pair are codes too" grep -Fx "\$dir = ('D:\\a' + [char]0x2019 + [char]0xD83D + [char]0xDD11)" \
    <(lines_of shop --windows "D:/a$quote🔑")
t "java.cfg names the DLL" grep -Fx 'library = "C:\\Program Files\\Ringkeep\\ringkeep-pkcs11.dll"' shop/java.cfg
t "an application is added for Linux" add moved --program java
t "its java.cfg is reported when it moves" refused_text 0 'names no DLL; delete it' add moved --windows C:/moved
deploy
use_config "$files/ringkeep.conf"
t "the doctor finds nothing" prints_no '^(warn|FAIL)' exe client doctor
# Bash reads the lines that start with `ringkeep` as PowerShell does.
ringkeep() { exe "$@" || exit; }
run_printed() { dir=$there eval "$(grep '^ringkeep ' printed)"; }
t "the printed lines make a certificate" run_printed
t "it is in the keyring" refused_text 0 'CN ?= ?shop' user cert show shop tls

# -- keys and data --
{ printf 'a\r\nb\n\032\0' && head -c 300000 /dev/urandom; } >'données 鍵'
t "a file is signed" user sign shop tls --in 'données 鍵' --out '署名 1'
t "an output file is replaced" user sign shop tls --in - --out '署名 1' <'données 鍵'
t "the public key is exported" user key export-public shop tls --out public.pem
t "OpenSSL verifies the signature" openssl dgst -sha256 -verify public.pem -signature '署名 1' 'données 鍵'
t "a device takes output" user sign shop tls --in public.pem --out NUL
t "a key is created" officer key create shop data --type aes:256
round_trip() { user encrypt shop data <'données 鍵' | as_app shop decrypt shop data | as_app shop encrypt shop data |
    user decrypt shop data | cmp - 'données 鍵'; }
t "pipes are binary in both directions" round_trip
in_place() { cp public.pem same && user encrypt shop data --in same --out same && user decrypt shop data --in same --out same && cmp same public.pem; }
t "an output file may be the input file" in_place
t "a signature does not replace its input, however it is spelled" refused_text 6 'is also the file of --in' user sign shop tls --in same --out '.\SAME'
t "a signature does not replace the client's key" refused_text 6 'private key' user sign shop tls --in same --out "$there\\client.key"
t "the input is unchanged" cmp same public.pem
openssl genpkey -algorithm ed25519 -out clé.pem
t "a key is imported under a Unicode label" officer key import shop clé.pem --label 'clé 🔑 10'
t "a key is generated under one" officer key create shop --type ec:P-256 --label 'clé 🔑 9'
t "Linux finds that label" as_app shop key show shop 'clé 🔑 10'
for command in 'key list shop' 'key list shop --json' 'cert list shop' 'key show shop data' 'hagroup list' slots; do
    read -ra words <<<"$command"
    t "'$command' prints the same on both systems" is "$(user "${words[@]}" 2>&1)" "$(as_app shop "${words[@]}" 2>&1 || echo failed)"
done
t "the roles are listed" refused_text 0 '^cu +ready' exe keyring roles shop
t "the certificate is renewed" exe client renew

# -- passwords --
install -m 644 shop/pin open.pin
t "a readable password file is refused" refused_text 2 'others may read it.*icacls' exe key list shop --pin-file open.pin
t "a password may end as PowerShell ends it" exe key list shop --pin-fd 0 < <(printf '%s\r\n' "$(<shop/pin)")
t "a missing console is reported" refused_text 2 'without a terminal' setsid -w timeout "$WINE_TIMEOUT_S" wine "$EXE" key list shop </dev/null
(umask 077 && echo 'größer-als-鍵' >new.pin)
t "the password is rotated" refused_text 0 '^copy to +C:' rotate shop --windows "$there" --new-pin-file new.pin
typed() { timeout 60 "$here/tests/windows/console.py" new.pin wine "$EXE" key list shop >screen; }
t "the console takes a Unicode password" typed
t "the console shows UTF-8" grep clé screen
t "the password is not echoed" no_match -e -als- screen

t "a replacement prints the lines again" refused_text 0 'icacls \$dir' replace shop --windows "$there"
deploy
t "its files work" user key show shop tls
t "a client's key is generated on Windows" refused_text 0 'app add NAME' exe client init 'C:\clé privée'
t "its public key is registered" add own "$DRIVE_C/clé privée/client.spki" --key tls --windows 'C:\clé privée'
cp -p own/* "$DRIVE_C/clé privée"
t "that client works" exe key show own tls --config 'C:\clé privée\ringkeep.conf' --pin-file 'C:\clé privée\pin'
e2e_finish
