#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sbom.sh MAPS: run by debian/rules, writes each package's SBOM and the value of its field Static-Built-Using.
set -euo pipefail
version=$(dpkg-parsechangelog -S Version)
field() { sed -n "/^Package: $package\$/,/^\$/s/^$1: //p" debian/control; }
for package in $(dh_listpackages); do
    architecture=$(field Architecture)
    read -ra required <<<"$(field Depends | sed -E 's/\$\{[^}]*\}//g; s/\([^)]*\)|,//g')"
    deploy/package/libraries.sh "debian/$package" "$1" |
        deploy/package/sbom.py "$package" "$version" --deb "${architecture/any/$DEB_HOST_ARCH}" --substvars "debian/$package.substvars" \
            --requires "${required[@]}" >"debian/$package/usr/share/doc/$package/sbom.cdx.json"
done
