#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make deb`: builds the packages for this Debian release in build/deb. dpkg requires a `debian` directory at the top
# of the source tree, so the script assembles such a tree there from links. That also reuses what `make programs` has
# compiled. REVISION: the package revision, for another package of the same VERSION.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
umask 022
export_source_date
to=$repo/build/deb
version=$(cat "$repo/VERSION")-${REVISION:-1}~deb$(debian_release)
mkdir -p "$to"
rm -rf "$to"/{tree,apt,*.deb,*.buildinfo,*.changes}
mkdir "$to/tree"
for name in "$repo"/*; do ln -s "$name" "$to/tree/"; done
cp -r "$repo/deploy/package/debian" "$to/tree/"
date=$(date -uR -d "@$SOURCE_DATE_EPOCH")
printf 'ringkeep (%s) unstable; urgency=medium\n\n  * See /usr/share/doc/ringkeep/CHANGELOG.md.\n\n -- %s  %s\n' \
    "$version" "$(sed -n 's/^Maintainer: //p' "$repo/deploy/package/debian/control")" "$date" >"$to/tree/debian/changelog"
cd "$to/tree"
if ! DEB_BUILD_OPTIONS="noautodbgsym${DEB_BUILD_OPTIONS:+ $DEB_BUILD_OPTIONS}" dpkg-buildpackage -b -uc -us >"$to/build.log" 2>&1; then
    tail -n 20 "$to/build.log" >&2
    fail "the packages could not be built; see build/deb/build.log"
fi
cd "$to" && rm -rf tree ./*.buildinfo ./*.changes
ls -1 "$to"/*.deb
