#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the zip archive, the imports and exports of its programs, and where its DLL finds a configuration.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
wine_begin
installed="$DRIVE_C/Program Files/Schlüssel"
mkdir again
t "the archive is written" "$here/deploy/package/windows-zip.sh" .
same_again() { "$here/deploy/package/windows-zip.sh" again && cmp ./*.zip again/*.zip; }
t "a second run gives the same archive" same_again
rm -rf "$installed" && unzip -q ./*.zip && mv ringkeep-client-*_64 "$installed"
listed() { grep -E " $1 +[0-9]" "$installed/LIBRARIES.txt" && grep -qi copyright "$installed/licenses/$1"; }
for package in openssl protobuf-c jansson mingw-w64-x86-64-dev gcc-mingw-w64-x86-64-win32; do
    t "it has the version and license of $package" listed $package
done

headers() { x86_64-w64-mingw32-objdump -p "$installed/$1"; }
imports_only_windows() {
    headers "$1" | sed -n 's/.*DLL Name: //p' >imports
    grep -qi kernel32 imports && no_match -vixE '(kernel32|msvcrt|advapi32|bcrypt|crypt32|shell32|user32|ws2_32|api-ms-win-core-synch-l1-2-0)\.dll' imports
}
for file in ringkeep-pkcs11.dll ringkeep.exe; do
    t "$file imports only libraries of Windows" imports_only_windows $file
    t "$file has ASLR and DEP" is "$(headers $file | grep -cE 'HIGH_ENTROPY_VA|DYNAMIC_BASE|NX_COMPAT')" 3
done
nm -D --defined-only "$BUILD/libringkeep-pkcs11.so" | awk '{ print $3 }' | sort >exports
t "the DLL exports what the Linux module does" diff exports <(headers ringkeep-pkcs11.dll | awk '/^\[Ordinal\/Name/, !NF { if (/^\t\[/) print $NF }' | sort)

MEMBERS=1 t "a cluster is up" up
t "a key is created" make_key signer
DLL=$(win_path "$installed/ringkeep-pkcs11.dll")
signs() { is "$(signer demo threads <<<'')" signing; }
directory="$DRIVE_C/my keys/ключ 鍵"
rm -rf "$directory" && mkdir -p "${directory%/*}" && cp -rp client "$directory"
use_config "$directory/ringkeep.conf"
t "the DLL signs with a drive letter, spaces and non-ASCII letters in its paths" signs
t "the archive's ringkeep.exe lists the key" refused_text 0 signer win "$installed/ringkeep.exe" key list demo --pin-file "$(win_path "$(pin demo)")"
RINGKEEP_CONF=${RINGKEEP_CONF//\\//} t "the path may have forward slashes" signs
RINGKEEP_CONF='client\ringkeep.conf' t "the path may be relative" signs
printf 'config_diagnostics = 1\nopenssl_conf = a\n[a]\nproviders = b\n[b]\nnull = c\n[c]\nactivate = 1\n' >openssl.cnf
OPENSSL_CONF=openssl.cnf t "an OpenSSL configuration that allows no algorithm is not read" signs
sed -i 's/$/\r/' "$directory/ringkeep.conf"
t "the configuration may have Windows line endings" signs
chmod o+w "$directory/ringkeep.conf" # Wine presents this as an entry for Everyone
RINGKEEP_DEBUG=1 t "a configuration that other users can write is refused" refused_text 1 'other users.*Everyone can write it' signer demo rate

unset RINGKEEP_CONF
t "without a configuration, the application gets an error" refused_text 1 'failed: 0x|find the token' signer demo rate
for place in "users/$(id -un)/AppData/Roaming" ProgramData; do
    cp -rp client "$DRIVE_C/$place/Ringkeep" && mv "$DRIVE_C/$place"/Ringkeep/{ringkeep,client}.conf
    t "the configuration is found in $place" signs
    rm -r "${DRIVE_C:?}/$place/Ringkeep"
done
e2e_finish
