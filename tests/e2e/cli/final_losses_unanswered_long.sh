#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A program that types the password but not the target's name neither waits forever nor destroys the key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/losses.sh
. "$here/tests/lib/losses.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
cd "$DIR" || exit 1
types_password() { # types_password AHEAD ARGUMENT..: types AHEAD with the password, and then only waits for the end
    python3 -B - "$(pin demo)" "$1" "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" "${@:2}" <<'END'
import contextlib, os, pty, signal, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[3], sys.argv[3:])
signal.alarm(150)
output = b""
with contextlib.suppress(OSError):  # the command has ended
    while piece := os.read(terminal, 4096):
        output += piece
        if output.endswith(b"password: "):
            os.write(terminal, f"{open(sys.argv[1]).read().strip()}\n{sys.argv[2]}\n".encode())
print(output.decode())
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
END
}
MEMBERS=1 t "a member is up" up
t "the keyring has no grace period" krso --policy key_grace_days=0
t "one of two keys is used" eval 'make_key idle && make_key root && sign_by root'
t "the program destroys the unused key" types_password '' key destroy demo idle
t "an overlong answer cancels" refused_text 1 'not the name' person demo "root$(printf %0600d 0)" key destroy demo root
t "the question expires, and a name that was typed before it does not count" \
    refused_text 1 'the question got no answer.*--confirm' types_password root key destroy demo root
t "the key still signs" sign_by root
e2e_finish
