#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the missing packages of deploy/packages.txt for the given purposes, and lists them. Usage: install.sh
# build run test lint. A purpose includes its parts, such as lint/style. Without apt, it only names what is missing.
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
        [ "$kind" = "$purpose" ] || [ "${kind%%/*}" = "$purpose" ] || continue
        [[ " ${missing[*]} " != *" $package "* ]] || continue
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
work=$(mktemp -d)
masked=() mask_options=(--quiet)
# Without a running systemd, --runtime would create the directory by which package scripts detect one.
[ ! -d /run/systemd/system ] || mask_options+=(--runtime)
end() {
    [ ${#masked[@]} -eq 0 ] || $sudo systemctl unmask "${mask_options[@]}" "${masked[@]}" || true
    rm -rf "$work"
}
trap end EXIT

# The tests need only the programs of these packages. No new package may start or enable a service (no-services.sh).
{ dpkg-query -W -f '${db:Status-Status} ${Package}\n' || true; } | awk '$1 != "not-installed" && $1 != "config-files" { print $2 }' >"$work/installed"
for name in deb-systemd-helper deb-systemd-invoke invoke-rc.d update-rc.d service systemctl; do
    if PATH=$PATH:/usr/sbin:/sbin command -v "$name" >/dev/null; then ln -s "$here/no-services.sh" "$work/$name"; fi
done
$sudo test -x "$here/no-services.sh" || { echo "error: root cannot run $here/no-services.sh; move the sources to a local disk" >&2; exit 1; }
# The network servers among them are also masked while apt runs, in case a script calls systemctl by its full path.
while read -r kind package unit; do
    if [[ $kind = unit && " ${missing[*]} " = *" $package "* && ! -e /etc/systemd/system/$unit ]]; then masked+=("$unit"); fi
done <"$here/packages.txt"
[ ${#masked[@]} -eq 0 ] || $sudo systemctl mask "${mask_options[@]}" "${masked[@]}" 2>/dev/null || masked=()

# --no-remove keeps apt from replacing a server that conflicts with one of these, and needrestart restarts none.
install_missing() {
    $sudo apt-get update -qq && $sudo env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get install -y -qq \
        --no-install-recommends --no-remove -o "DPkg::Path=$work:/usr/sbin:/usr/bin:/sbin:/bin" "${missing[@]}"
}
if ! install_missing >"$work/log" 2>&1; then
    tail -n 20 "$work/log" >&2
    echo "error: apt could not install the packages above, named as in Debian $release; check the network, apt's sources," \
        "and whether one conflicts with an installed package" >&2
    exit 1
fi
