#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows docs/reference/setup.md to install and upgrade from the repository of `make deb SIGNING_KEY=NAME`, in a root
# of this machine's release. apt must refuse whatever the key has not signed.
# shellcheck source=tests/dist/lib.sh
. "$(dirname "$0")/lib.sh"
root_release=$(debian_release)
root=$RELEASE_ROOTS/$root_release
suite=$(debian_name "$root_release") built=$here/build/deb served=$root/srv/ringkeep
"$here/deploy/install.sh" repository
root_begin
export GNUPGHOME=$DIR/gnupg
mkdir -m 700 "$GNUPGHOME"
new_key() { gpg -q --batch --pinentry-mode loopback --passphrase "${3:-}" --quick-generate-key "$1@example.com" ed25519 "$2" never; }
new_key archive sign && new_key stranger sign && new_key certifier cert && new_key locked sign secret
echo 'pinentry-mode error' >"$GNUPGHOME/gpg.conf"

make_deb() { make -s -C "$here" deb "$@"; }
sign_as() { mkdir "$1" && cp "$built"/*.deb "$1" && SIGNING_KEY=$1 "$here/deploy/package/repository.sh" "$1"; }
t "an unknown signing key is refused" refused_text 2 "SIGNING_KEY must name .* matches 0" make_deb SIGNING_KEY=nobody
t "a key that cannot sign is refused" refused_text 2 "matches 0" make_deb SIGNING_KEY=certifier
t "an ambiguous name is refused" refused_text 2 "matches 3" make_deb SIGNING_KEY=example.com
for revision in 0 1; do
    t "make deb signs revision $revision" make_deb SIGNING_KEY=archive REVISION=$revision
    mv "$built/apt" revision$revision # nobody should publish a signature by the test's key
done
t "another key signs the same packages" sign_as stranger
t "a locked key is reported" refused_text 1 "unlock the key" sign_as locked
t "the failure leaves no repository" is "$(find locked -name 'apt*')" ""
gpgconf --kill gpg-agent
[ "$e2e_failed" -eq 0 ] || root_finish

publish() { rm -rf "$served" && cp -a "$1" "$served"; }
upgrade() { offline sh -c 'apt-get update && apt-get install ringkeep'; }
has_revision() { is "$(offline dpkg-query -W -f '${Status} ${Version}\n' ringkeep ringkeep-client | uniq)" \
    "install ok installed $(<"$here/VERSION")-$1~deb$root_release"; }
refuses() { rm -f "$root"/var/lib/apt/lists/_srv_* && refused_text 100 "$1" upgrade && has_revision 0; }
steps=$(sed -n '/^install .*ringkeep.asc/,/^```/p' "$here/docs/reference/setup.md" |
    sed "\$d; s,https://packages.example.com,file:/srv,; s/bookworm/$suite/")
echo 'APT::Get::Assume-Yes "1"; APT::Install-Recommends "0";' >"$root/etc/apt/apt.conf.d/00test"
cp revision0/ringkeep.asc "$root"
publish revision0
t "the page's commands succeed" in_release "$root_release" env DEBIAN_FRONTEND=noninteractive sh -ec "$steps"
t "they install the member and the client" has_revision 0
rm "$root/etc/apt/sources.list" # the rest runs without a network

publish revision1
printf changed | dd of="$(echo "$served"/pool/*/ringkeep_*.deb)" bs=1 seek=100000 conv=notrunc status=none
t "a changed package is refused" refuses "Hash Sum mismatch"
publish revision1
sed -i 's/^Priority: optional/Priority: required/' "$served"/dists/*/main/*/Packages
t "a changed index is refused" refuses "Hash Sum mismatch"
publish revision1
sed -i 's/^Label: .*/Label: Changed/' "$served"/dists/*/InRelease
t "a changed release file is refused" refuses "is not signed"
publish stranger/apt
cp stranger/apt/ringkeep.asc "$root/etc/apt/trusted.gpg.d/stranger.asc"
t "another key is refused, even if apt trusts it for other repositories" refuses "is not signed"
publish revision0
t "the first repository is still accepted" upgrade
publish revision1
t "the upgrade succeeds" upgrade
t "it replaces both packages" has_revision 1
t "the installed command runs" refused_text 0 "$(<"$here/VERSION")" offline ringkeep --version
root_finish
