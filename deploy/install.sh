#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the missing packages of deploy/packages.txt for the given purposes, and lists them. Usage: install.sh
# build run test lint. Without apt, it only names what is missing.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=deploy/debian.sh
. "$here/debian.sh"
if ! has_apt; then
    exec "$here/prerequisites.sh" "${@/#build/server}"
fi
release=$(debian_release)
missing=()
for purpose in "$@"; do
    while read -r kind package only; do
        [ "$kind" = "$purpose" ] || continue
        [ "${only:-$release}" = "$release" ] || { [ "$only" = other ] && ! is_debian; } || continue
        [ "$package ${WITH_MODULES:-}" != "wabt no" ] || continue
        dpkg-query -W -f '${Status}\n' "$package" 2>/dev/null | grep -q '^install ok installed$' || missing+=("$package")
    done < <(grep -v '^#' "$here/packages.txt")
done
[ ${#missing[@]} -gt 0 ] || exit 0
echo "installing with apt: ${missing[*]}"
sudo=""
if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || { echo "error: not root and no sudo here; run as root: apt-get install ${missing[*]}" >&2; exit 1; }
    sudo=sudo
fi
# Only the binaries of these packages are needed, so their services start neither now nor at boot.
for service in prometheus snmpd snmptrapd; do
    [[ " ${missing[*]} " != *" $service "* ]] || [ -e "/etc/systemd/system/$service.service" ] ||
        { $sudo mkdir -p /etc/systemd/system && $sudo ln -s /dev/null "/etc/systemd/system/$service.service"; }
done
log=$(mktemp)
trap 'rm -f "$log"' EXIT
if ! { $sudo apt-get update -qq && $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"; } >"$log" 2>&1; then
    tail -n 20 "$log" >&2
    echo "error: apt could not install the packages above, named as in Debian $release; check the network and apt's sources" >&2
    exit 1
fi
