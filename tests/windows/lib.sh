# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034 # the scripts read these variables
# Common setup for tests/windows/*.sh, which run Windows programs under Wine and work in $DIR.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib/e2e.sh"
cd "$DIR" || exit 1
WINDOWS=$here/build/windows
WINE_TIMEOUT_S=300
# Without these libraries and programs, Wine downloads nothing, adds no menu entries, and starts no debugger after a crash.
export WINEDLLOVERRIDES="mscoree,mshtml,winemenubuilder.exe,winedbg.exe=" WINEDEBUG=-all LC_ALL=C.UTF-8
export WINEPREFIX=${RINGKEEP_TEST_WINEPREFIX:-$DIR/wine}
unset DISPLAY WAYLAND_DISPLAY
DRIVE_C=$WINEPREFIX/drive_c

wine_end() { # keeps the exit status
    local code=$?
    wineserver -k && wineserver -w # only the server of WINEPREFIX
    return "$code"
}
wine_begin() { # do not call inside t
    trap 'wine_end; e2e_end' EXIT
    mkdir -p "$WINEPREFIX"
    { wineserver -p$WINE_TIMEOUT_S && timeout $WINE_TIMEOUT_S wine cmd /c exit; } >"$DIR/wine.log" 2>&1 </dev/null ||
        fail "Wine does not start: $(tail -n 3 "$DIR/wine.log")"
}
win() { # win PROGRAM ARGUMENT...
    timeout -k 5 $WINE_TIMEOUT_S wine "$@" | sed -u 's/\r$//'
    return "${PIPESTATUS[0]}"
}
win_path() { # ABSOLUTE_PATH
    local path=Z:$1
    path=${path/#"Z:$DRIVE_C"/C:}
    printf '%s\n' "${path//\//\\}"
}
DLL=$(win_path "$WINDOWS/ringkeep-pkcs11.dll")
use_config() { RINGKEEP_CONF=$(win_path "$1") && export RINGKEEP_CONF; }
signer() { win "$WINDOWS/signer.exe" "$DLL" "$1" "$(pin demo)" "$2"; } # signer TOKEN MODE
pkcs11_tool() { win "$here/build/sysroot/windows/opensc/pkcs11-tool.exe" --module "$DLL" "$@"; }

# threads_begin TOKEN starts 16 signing threads, and threads_end checks that no call failed. Call neither inside t.
threads_begin() {
    rm -f to from && mkfifo to from
    signer "$1" threads <to >from 2>&1 &
    threads=$!
    exec 8>to 7<from
}
threads_sign() {
    local line=
    (echo >&8)
    read -r -t 120 line <&7
    is "$line" signing
}
threads_end() {
    exec 8>&-
    cat <&7
    wait "$threads"
    t "no call of the threads failed" is $? 0
}
