#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the missing packages of deploy/toolchain/packages.txt for the given purposes, and lists them. Usage: install.sh
# build run test lint. A purpose includes its parts, such as lint/style. Without apt, it only names what is missing.
# APT_LOCK_WAIT_S: how long to wait in all while others, such as automatic updates, hold a lock of apt or dpkg.
set -euo pipefail
here=$(cd "$(dirname "$0")/toolchain" && pwd)
# shellcheck source=deploy/toolchain/debian.sh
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
APT_LOCK_WAIT_S=${APT_LOCK_WAIT_S:-600}
[[ $APT_LOCK_WAIT_S =~ ^(0|[1-9][0-9]{0,8})$ ]] ||
    { echo "error: APT_LOCK_WAIT_S must be a number of seconds, such as 600, not '$APT_LOCK_WAIT_S'" >&2; exit 1; }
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

# Prints the lock that made apt fail, and its holder if the log names one. The last pattern is dpkg's own message.
held_lock() {
    sed -nE 's/^E: Could not get lock (.*)\. It is held by (process [1-9].*)/\1, held by \2/p; t
        s/^E: Could not get lock (.*)(\. It is held by| - open).*/\1, held by another process/p
        s/^dpkg: error: (.* lock) was locked by (another process[[:print:]]*).*/\1, held by \2/p' "$work/log" | sed -n 1p
}
# run_apt ARGUMENT...: runs apt-get, and again while it fails on a lock. DPkg::Lock::Timeout would not do, because it
# covers neither the lock of the package lists nor that of the downloads. The locale keeps apt's messages in English.
waited_s=0
run_apt() {
    local lock announced="" began=$SECONDS
    until $sudo env LC_ALL=C.UTF-8 LANGUAGE= DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
        apt-get -qq -o DPkg::Lock::Timeout=0 "$@" >"$work/log" 2>&1; do
        lock=$(held_lock)
        if [ -z "$lock" ]; then
            tail -n 20 "$work/log" >&2
            echo "error: apt could not install the packages above, named as in Debian $release; check the network, apt's sources," \
                "and whether one conflicts with an installed package" >&2
            exit 1
        fi
        waited_s=$((waited_s + SECONDS - began)) began=$SECONDS
        if [ "$waited_s" -ge "$APT_LOCK_WAIT_S" ]; then
            echo "error: gave up after $waited_s s of waiting for $lock; repeat the command once that process has finished," \
                "or wait longer with APT_LOCK_WAIT_S=SECONDS; do not delete the lock" >&2
            exit 1
        fi
        [ "$lock" = "$announced" ] || echo "waiting up to $((APT_LOCK_WAIT_S - waited_s)) s for $lock" >&2
        announced=$lock
        sleep 1
    done
}
run_apt update
# --no-remove keeps apt from replacing a server that conflicts with one of these, and needrestart restarts none.
run_apt install -y --no-install-recommends --no-remove -o "DPkg::Path=$work:/usr/sbin:/usr/bin:/sbin:/bin" "${missing[@]}"
