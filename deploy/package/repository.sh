#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# repository.sh [DIRECTORY]: writes the directory's packages into the apt repository DIRECTORY/apt, which appears only
# once it is signed. SIGNING_KEY names a secret key in GnuPG's keyring. Without an argument, it only checks that name.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
# GnuPG marks a key that can still sign, by itself or with a subkey, with a capital S.
mapfile -t keys < <(gpg --batch --with-colons --list-secret-keys -- "${SIGNING_KEY:?}" |
    awk -F: '$1 == "sec" { signs = $12 ~ /S/ } $1 == "fpr" && signs { print $10; signs = 0 }')
[ ${#keys[@]} -eq 1 ] ||
    fail "SIGNING_KEY must name one OpenPGP key that can sign, but matches ${#keys[@]}; give a fingerprint from 'gpg --list-secret-keys'"
[ $# -gt 0 ] || exit 0

umask 022 # a web server or apt's own user reads the files
suite=$(debian_name "$(debian_release)")
architecture=$(dpkg --print-architecture)
index=dists/$suite/main/binary-$architecture
work=$(mktemp -d "$1/apt.XXXXXX")
trap 'rm -rf "$work"' EXIT
install -D -m 644 -t "$work/apt/pool/$suite" "$1"/*.deb
mkdir -p "$work/apt/$index"
(cd "$work/apt" && apt-ftparchive packages pool >"$index/Packages")
apt-ftparchive -oAPT::FTPArchive::Release::{{Origin,Label}=Ringkeep,{Suite,Codename}="$suite",Components=main,Architectures="$architecture"} \
    release "$work/apt/dists/$suite" >"$work/Release"
gpg --local-user "${keys[0]}" --digest-algo SHA512 --output "$work/apt/dists/$suite/InRelease" --clearsign "$work/Release" ||
    fail "cannot sign the apt repository with $SIGNING_KEY; unlock the key, and repeat the command"
gpg --armor --export-options export-minimal --export "${keys[0]}" >"$work/apt/ringkeep.asc"
mv -T "$work/apt" "$1/apt"
echo "$1/apt is an apt repository for $suite, signed by ${keys[0]}"
