#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stands in for systemctl and journalctl with ringkeep.service, under either name. LAUNCHER is the service's command, and the file
# JOURNAL has the output of its last start. SLOW_START delays a start by that many seconds, and NO_STOP makes a stop fail.
member=/var/lib/ringkeep
pid=$(cat $member/run.pid 2>/dev/null)
case "${0##*/} $1" in
    journalctl*) cat "$JOURNAL" ;;
    "systemctl enable")
        : >"$JOURNAL"
        sleep "${SLOW_START:-0}"
        mtk=$(sed -n 's/^Environment="MTK=\(.*\)"/\1/p' /etc/systemd/system/ringkeep.service.d/mtk.conf 2>/dev/null)
        # shellcheck disable=SC2086
        setsid $LAUNCHER --dir $member --log - $mtk </dev/null >>"$JOURNAL" 2>&1 &
        ;;
    "systemctl reload") kill -HUP "$pid" ;;
    "systemctl stop")
        [ -z "${NO_STOP:-}" ] || exit 1
        [ -z "$pid" ] || { kill "$pid" && flock -w 60 $member true; }
        ;;
esac
