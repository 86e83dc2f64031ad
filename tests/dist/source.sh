#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the source archive without a network, in a root that resembles RHEL 9: no apt, GCC 11, and no wabt or C++.
# DIST_OPT=-O0 shortens the build.
# shellcheck source=tests/dist/lib.sh
. "$(dirname "$0")/lib.sh"
root_begin
unpack "$dist/ringkeep-$(<"$here/VERSION").tar.gz" "$root/src"
printf 'ID=rhel\nVERSION_ID="9"\n' >"$root/usr/lib/os-release"
ln -s gcc-11 "$root/usr/bin/gcc"
mkdir "$root/apt"
without_apt() { # SCRIPT
    local code
    mv "$root"/usr/bin/{apt,dpkg}* "$root/apt"
    offline env -C /src MAKEFLAGS="-s ${DIST_OPT:+OPT_dev=$DIST_OPT\\ \$\$(HARDEN)\\ -g0}" bash -ec "$1"
    code=$?
    mv "$root"/apt/* "$root/usr/bin"
    return $code
}

t "the root gets a compiler" root_install make gcc-11 libc6-dev pkg-config
t "make client names a missing library" refused_text 2 "the library libprotobuf-c" without_apt "make client"
t "the root gets the client's libraries" root_install protobuf-c-compiler lib{ssl,protobuf-c,p11-kit,jansson,bsd,edit,fido2}-dev
t "warnings are not errors" prints_no -Werror without_apt "make -n client"
t "the client builds and installs without the server's libraries" without_apt "make -j$(nproc) client; make install-client; ringkeep --version"
t "the client borrows nothing and installs no server" test ! -e "$root/src/build/borrowed" -a ! -e "$root/usr/local/libexec/ringkeep"
for target in up programs; do
    t "make $target names a missing library" refused_text 2 "the library lmdb" without_apt "make $target"
done

t "the root gets the server's libraries" root_install lib{uv1,lz4,lmdb,seccomp,nghttp2,curl4-openssl}-dev xz-utils patch openssl procps curl python3
t "the server builds and installs" refused_text 0 "built without functionality modules" without_apt "make -j$(nproc) programs; make install"
t "an application is built" build_signer "$root/signer"
t "make up starts a member, and the installed module signs" without_apt "make up MEMBERS=1
    RINGKEEP_CONF=run/client/ringkeep.conf /signer /usr/local/lib/pkcs11/libringkeep-pkcs11.so <run/secrets/demo.pin
    make down"
t "a functionality module is built" prepare_module
t "the member explains why it cannot load the module" refused_text 3 "built without functionality modules, rebuild it" without_apt "
    make up MEMBERS=1 >/dev/null; . deploy/lib.sh
    admin m1 policy set --policy 50=1 --so-pin-file secrets/so-m1.pin
    admin m1 module load demo --in /ascii.rkm --publisher /publisher.pub --po-pin-file secrets/po.pin --password-pin-file secrets/demo.pin"
root_finish
