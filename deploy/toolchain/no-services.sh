#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Keeps the packages that install.sh adds, and their dependencies, from starting or enabling a service. install.sh links
# this script under the name of each command through which a package does that, in a directory that comes first in
# dpkg's PATH and holds the list `installed`. Packages on that list were there before, and get the real command.
# A service ends up disabled as if by its administrator, so upgrades leave it off, and `systemctl enable` turns it on.
name=${0##*/} links=${0%/*}
PATH=${PATH#"$links":}
if grep -qxF -- "${DPKG_MAINTSCRIPT_PACKAGE:-}" "$links/installed"; then exec "$name" "$@"; fi

case "$name: $* " in
    deb-systemd-helper:*" enable "*)
        # Recording the links without creating them marks the unit as disabled.
        for unit; do
            shift
            [ "$unit" = enable ] || set -- "$@" "$unit"
        done
        "$name" update-state "$@" || exit
        # A package that was removed but not purged has left its links. Those of an administrator's own unit stay.
        [ -f "${DPKG_ROOT:-}/etc/systemd/system/$unit" ] || exec "$name" disable "$@"
        ;;
    update-rc.d:*" defaults "*) exec "$name" "$1" defaults-disabled ;;
    update-rc.d:*" enable "* | deb-systemd-invoke:* | invoke-rc.d:* | service:*) ;;
    systemctl:*start\ * | systemctl:*" enable "* | systemctl:*" reenable "* | systemctl:*" preset"*) ;;
    *) exec "$name" "$@" ;;
esac
