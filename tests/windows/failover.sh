#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills and freezes members under 16 threads, and unloads and reloads the DLL.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
wine_begin
t "a cluster of three is up" up
t "a key is created" make_key signer
use_config "$DIR/client/ringkeep.conf"
killed() { kill -KILL "$(daemon_pid "$1")" && threads_sign; }
frozen() { # its connections stay open, so only the client's timers can notice
    local pid code
    pid=$(daemon_pid "$1") && kill -STOP "$pid" && threads_sign
    code=$?
    kill -CONT "$pid" && return $code
}
threads_begin demo
t "16 threads sign" threads_sign
for fault in killed frozen; do
    for m in $(members); do
        t "they continue when $m is $fault" $fault "$m"
        t "$m returns" wait_ok 60 "$m" member_is "$m" authorized
    done
done
threads_end
t "the DLL signs after each of many reloads" refused_text 0 reloaded signer demo reload
e2e_finish
