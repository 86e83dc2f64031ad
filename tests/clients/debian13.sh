#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# debian13.sh install | run SCRIPT: serves the scripts with the line `# debian: 13`. On Debian 12 they run in a root with
# Debian 13, and use this machine's module and cluster. Only `install` needs the network.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
if [ "$(debian_release)" != 12 ]; then
    [ "$1" = install ] || exec "$2"
    exit 0
fi
why=$(release_unavailable_reason)
[[ $BUILD != */asan ]] || why="the root lacks this build's sanitizers"
if [ -n "$why" ]; then
    [ "$1" = install ] || echo "skip $(basename "$2" .sh) in Debian 13: $why"
elif [ "$1" = install ]; then
    release_make 13
    in_release 13 flock /build/lock "$repo/deploy/install.sh" image clients/servers
else
    # The root has a build directory of its own, which hides this machine's.
    cp "$BUILD/ringkeep" "$BUILD/libringkeep-pkcs11.so" "$WORK/"
    variables=("BUILD=$WORK" "MODULE=${MODULE/#"$BUILD"/$WORK}")
    for name in TOKEN PIN_FILE SO_PIN_FILE STATE WORK HERE PORT RINGKEEP_CONF SOFTHSM2_CONF; do
        [ -z "${!name:-}" ] || variables+=("$name=${!name}")
    done
    in_release 13 env "${variables[@]}" "$2"
fi
