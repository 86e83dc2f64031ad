#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs `make install` into a scratch directory, builds the examples against the result using only pkg-config, and
# runs them on a cluster. Also checks that p11-kit finds the module.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
root=$DIR/root
mode=$(basename "$BUILD")
install_all() { make -C "$here" -s MODE="$mode" DESTDIR="$root" PREFIX=/usr install; }
t "make install succeeds with DESTDIR" install_all
modules=$(pkg-config --variable=p11_module_path p11-kit-1) modules=${modules#/usr/}
configs=$(pkg-config --variable=p11_module_configs p11-kit-1)
is_there() {
    local f
    for f in bin/ringkeep libexec/ringkeep/ringkeepd libexec/ringkeep/ringkeep-run libexec/ringkeep/ringkeep-hsm \
        libexec/ringkeep/ringkeep-module share/ringkeep/sdk/Makefile share/ringkeep/sdk/ringkeep_fm.h lib/libringkeep.so.0 \
        libexec/ringkeep/ringkeep-tamper lib/systemd/system/ringkeep-tamper@.service \
        bin/ringkeep-gateway lib/systemd/system/ringkeep-{gateway,agent@}.service \
        lib/libringkeep.so "$modules/libringkeep-pkcs11.so" include/ringkeep.h lib/pkgconfig/ringkeep.pc \
        share/bash-completion/completions/ringkeep share/zsh/vendor-completions/_ringkeep share/fish/vendor_completions.d/ringkeep.fish \
        share/p11-kit/modules/ringkeep.module share/doc/ringkeep/examples/{client.conf.example,cluster.conf,ringkeep-sync.{service,timer}}; do
        [ -e "$root/usr/$f" ] || { echo "no $f"; return 1; }
    done
    [ "$(find "$root" -mindepth 1 -maxdepth 1)" = "$root/usr" ] # nothing is installed outside the prefix
}
t "all expected files are installed under the prefix" is_there
no_staging_path() { no_match -r "$root" "$root/usr/lib/pkgconfig" "$root/usr/share" && no_match -rn '@PREFIX@\|@MODULES@\|@VERSION@' "$root/usr/lib/pkgconfig" "$root/usr/share"; }
t "no installed metadata contains the staging path or a placeholder" no_staging_path
docs=$root/usr/share/doc/ringkeep
t "the installed pages have no dead link" "$here/tests/lint/links.py" "$docs"
all_pages() { (cd "$here/docs" && find . -type f) | while read -r page; do [ -s "$docs/$page" ] || exit 1; done; }
t "every page is installed, in its subdirectory" all_pages
finds_dead_link() {
    cp -r "$docs" "$DIR/pages" && echo '[a](../gone.md) [b](#no-such-heading)' >>"$DIR/pages/CHANGELOG.md" &&
        is "$("$here/tests/lint/links.py" "$DIR/pages" | grep -c 'dead link')" 2
}
t "the link checker finds dead links" finds_dead_link
licences() {
    cmp "$here/NOTICE" "$docs/NOTICE" && grep -q 'linking exception' "$docs/licenses/libraft" &&
        { [ ! -e "$root/usr/libexec/ringkeep/libcrypto_mb.so.11" ] || grep -q Intel "$docs/licenses/crypto-mb"; }
}
t "NOTICE and the licences of the bundled libraries are installed" licences

export PKG_CONFIG_PATH=$root/usr/lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$root
flags() { pkg-config --cflags --libs ringkeep; }
t "pkg-config finds ringkeep" flags
module_is_there() { [ -e "$root/$(pkg-config --variable=p11_module ringkeep | sed "s|^$root||")" ]; }
t "pkg-config gives the PKCS#11 module's path" module_is_there
# The exported symbols must equal client/symbols.txt. Removing one from that list would break linked applications.
promised() {
    nm -D --defined-only "$root/usr/lib/libringkeep.so.0" | awk '$2 == "T" {sub(/@.*/, "", $3); print $3}' | LC_ALL=C sort |
        diff "$here/client/symbols.txt" - && echo "as client/symbols.txt says"
}
t "the library exports exactly the symbols in client/symbols.txt" promised
sanitize=()
[[ $BUILD != */asan ]] || sanitize=(-fsanitize=address -fsanitize=undefined)
compile() { # EXAMPLE
    # shellcheck disable=SC2046
    cc -std=c11 -Wall -Wextra -Wpedantic -Werror "${sanitize[@]}" -o "$DIR/$1" "$root/usr/share/doc/ringkeep/examples/$1.c" $(flags) -Wl,-rpath,"$root/usr/lib"
}
cxx() {
    printf '#include <ringkeep.h>\nint main() { return ringkeep_error_text(0) == 0; }\n' >"$DIR/x.cc"
    # shellcheck disable=SC2046
    g++ -Wall -Werror -c -o "$DIR/x.o" "$DIR/x.cc" $(pkg-config --cflags ringkeep)
}
for e in sign_many async objects encrypt; do t "the example $e compiles against the installed library" compile "$e"; done
command -v g++ >/dev/null && t "ringkeep.h compiles as C++" cxx

# Install under a private prefix without DESTDIR, and run a member from there.
touch "$DIR/before"
under_prefix() {
    make -C "$here" -s MODE="$mode" PREFIX="$DIR/own" install || return 1
    [ -e "$DIR/own/etc/pkcs11/modules/ringkeep.module" ] && prints_nothing find /etc -newer "$DIR/before" -path '*ringkeep*'
}
t "make install with a private PREFIX writes nothing to /etc" under_prefix
example() { # starts a member on loopback from the installed example configuration
    local run
    mkdir -p "$DIR/example"
    sed "s/192\.0\.2\.1:179/127.0.0.1:$((BASE / 10))/" "$DIR/own/share/doc/ringkeep/examples/ringkeepd.conf.example" >"$DIR/example/ringkeepd.conf"
    "$DIR/own/libexec/ringkeep/ringkeep-run" --dir "$DIR/example" --bin "$DIR/own/libexec/ringkeep" $SWAP_OPTION &
    run=$!
    local socket=$DIR/example/admin.sock
    [ "$(id -u)" -ne 0 ] || socket=$DIR/example/ctl/admin.sock
    wait_for 30 "the installed member answers" "$DIR/own/bin/ringkeep" --socket "$socket" status
    local code=$?
    kill -TERM "$run"
    wait "$run"
    return "$code"
}
t "the installed example configuration starts" example

t "a cluster of three is up" up
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
run() { # EXAMPLE PATTERN
    local out
    out=$("$DIR/$1" demo "$(pin demo)" 2000) || { echo "$out"; return 1; }
    echo "$out"
    grep -qE "$2" <<<"$out"
}
t "the sign_many example signs and verifies 2,000 messages" run sign_many 'signed 2000, verified: ok'
t "the async example makes 2,000 signatures" run async 'signed 2000, failed 0'
t "the encrypt example round-trips data and refuses modified ciphertext" run encrypt 'the same, changed: refused'
t "the objects example runs and names a member" run objects 'member m[123] at'
# Mounts the module file, adjusted to the staging path, over p11-kit's configuration in a private mount namespace.
p11kit() {
    mkdir -p "$DIR/modules"
    sed "s|^module: |&$root|" "$root$configs/ringkeep.module" >"$DIR/modules/ringkeep.module"
    # shellcheck disable=SC2016
    unshare -m -- bash -c 'mount --bind "$0" "$1" && exec p11-kit list-modules' "$DIR/modules" "$configs" | tee /dev/stderr | grep -E '^ +token: demo'
}
if [ "$(id -u)" -eq 0 ] && unshare -m true 2>/dev/null; then
    t "p11-kit finds the module and its keyring" foreign p11kit
else
    skip "p11-kit" "only root can put the module's file where p11-kit looks, and not in a folder used as root"
fi
e2e_finish
