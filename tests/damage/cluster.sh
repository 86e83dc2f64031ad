#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cluster.sh SEED TRIAL...: runs the trials one after the other on one cluster. Trials of a disk need a mount namespace.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
end() {
    local code=$?
    [ "$code" -eq 0 ] || e2e_failed=1
    "$here/deploy/down.sh" >/dev/null 2>&1
    [ "$code" -eq 0 ] || tail -n 25 "$DIR"/m?/log/{run,ringkeepd}.log
    findmnt -rno TARGET | grep -F "$DIR/" | xargs -r umount -l
    e2e_end
}
trap end EXIT
cd "$DIR" && chmod 711 . && mkdir -m 700 secrets && gcc -D_GNU_SOURCE -shared -fPIC -o one_member.so "$here/tests/lifecycle/one_member.c" || exit 1
APPLICATION_PRELOAD="$(foreign printenv LD_PRELOAD) ./one_member.so" PYTHONPATH=$here/tests/lifecycle:$here/tests/lib \
    /usr/bin/python3 -B -u "$here/tests/damage/main.py" "$@"
