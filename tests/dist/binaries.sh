#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the server archive in a bare root, and the client archive's module in an image with only libc and OpenSSL.
# shellcheck source=tests/dist/lib.sh
. "$(dirname "$0")/lib.sh"
root_begin
server="/opt/any directory" image=$root/image
t "the root gets OpenSSL and libfido2" root_install libssl3 libfido2-1
unpack "$dist"/ringkeep-server-*.tar.gz "$root$server"
unpack "$dist"/ringkeep-client-*.tar.gz "$image/opt"
t "an application is built" build_signer "$image/signer"
for library in $(offline sh -c 'ldd /image/signer && ls /lib/*/libssl.so.3 /lib/*/libcrypto.so.3' | grep -o '/lib[^ ]*'); do
    offline install -D "$library" "/image$library"
done
links_example() {
    # shellcheck disable=SC2046
    gcc -o example "$image/opt/share/doc/ringkeep/examples/sign_many.c" $(PKG_CONFIG_PATH=$image/opt/lib/pkgconfig pkg-config --cflags --libs ringkeep)
}
t "pkg-config finds the unpacked client library" links_example

# shellcheck disable=SC2016
t "ringkeep dev serves an ordinary user, with a gateway" offline prlimit --memlock=$((8 << 20)) setpriv --reuid 65534 --regid 65534 --clear-groups \
    "$server/bin/ringkeep" dev -- bash -ec '/image/signer "$RINGKEEP_MODULE" <"$RINGKEEP_PIN_FILE"; : <>"/dev/tcp/127.0.0.1/${VAULT_ADDR##*:}"'

mkdir "$root/member"
sed 's/192\.0\.2\.1/127.0.0.1/' "$root$server/share/doc/ringkeep/examples/ringkeepd.conf.example" >"$root/member/ringkeepd.conf"
for role in so po co domain user; do (umask 077 && openssl rand -hex 15 >"$root/$role.pin"); done
cat >"$root/cluster.conf" <<END
[cluster]
label = archive
$(for role in so po co domain; do echo "${role}_pin_file = $role.pin"; done)
[member m1]
socket = member/ctl/admin.sock
[keyring web]
pin_file = user.pin
[client web]
directory = image/web
keyring = web
END
# shellcheck disable=SC2016
t "a member starts, and the module signs with only libc and OpenSSL" offline bash -ec '
    useradd --system ringkeep
    useradd --system ringkeep-core
    "$0/libexec/ringkeep/ringkeep-run" --dir /member --bin "$0/libexec/ringkeep" --workers 1 &
    /image/opt/bin/ringkeep --pins /cores apply /cluster.conf
    chown -R 65532 /image/web
    RINGKEEP_CONF=/web/ringkeep.conf chroot --userspec 65532:65532 /image /signer /opt/lib/pkcs11/libringkeep-pkcs11.so </user.pin' "$server"
t "a functionality module is built" prepare_module
t "the root gets ssh-keygen, with which module test signs" root_install openssh-client
printf text >"$root/input"
t "the archive runs the functionality module" offline "$server/bin/ringkeep" module test /ascii.wasm /input
root_finish
