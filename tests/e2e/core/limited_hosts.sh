#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member on an old kernel, with a small address space, and as root without the right to lock memory.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
export MEMBERS=1 WORKERS=1
linux() { "$BUILD/tests/standalone/old_kernel" "$@"; }

t "on Linux 5.4, the launcher names the minimum" refused_text 2 'needs Linux 5.10' linux 5.4 "$BUILD/ringkeep-run" --dir "$DIR" --bin "$BIN"
EPERM=1 EAGAIN=11 ENOSYS=38
denying() { DENY_CALL=$1 DENY_ERRNO=$2 linux 5.10 "${@:3}"; }
launch=(timeout 10 "$BUILD/ringkeep-run" --dir "$DIR/refused" --bin "$BIN")
mkdir refused
t "the launcher names missing AIO" refused_text 2 'needs kernel AIO.*io_setup' denying io_setup $ENOSYS "${launch[@]}"
t "it names the limit of AIO" refused_text 2 'fs.aio-max-nr' denying io_setup $EAGAIN "${launch[@]}"
if [ "$(uname -m)" = x86_64 ]; then # elsewhere, glibc may not use clone3
    t "it names a forbidden clone3" refused_text 2 'must allow clone3' denying clone3 $EPERM "${launch[@]}"
fi
t "these refusals write nothing" rmdir refused
t "a member starts on Linux 5.10, without clone3" denying clone3 $ENOSYS "$here/deploy/up.sh" 99>inherited
t "the daemon inherits no stray descriptor" test ! "/proc/$(daemon_pid m1)/fd/99" -ef inherited
add_probe() { build_modules probe && set_policy_50 1 && install_module probe; }
t "a module is loaded" add_probe
t "the module runs" gives 01 probe c

if [[ $BUILD == */asan ]] || [ "$EUID" -ne 0 ]; then
    skip "limited memory" "this needs root, and sanitizers map terabytes"
    e2e_finish
fi
stop_member m1
t "make up warns root who cannot lock memory" refused_text 0 'keys may be written to swap' \
    prlimit --as=$((1 << 39)) --memlock=65536 setpriv --inh-caps=-all --bounding-set=-ipc_lock,-sys_resource "$here/deploy/up.sh"
t "that member accepts swap" grep -qa -- --allow-swap "/proc/$(member_pid m1)/cmdline"
t "a store from a larger machine is read and written with 512 GiB of addresses" gives 02 probe c
e2e_finish
