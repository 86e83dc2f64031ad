#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make quick-start-test [RELEASE=12|13]`: runs the README's quick start up to `make test` as a new user would, on a
# copy of the sources in a Debian root that has only the essential packages. The default is the release that this
# machine does not run. The root is deleted afterward, unless KEEP is set.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
"$repo/deploy/install.sh" container
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
DEADLINE_S=1200
release=${1:-$(other_release)}
why=$(release_unavailable_reason)
[ -z "$why" ] || fail "cannot create a Debian $release root: $why"
commands=$(awk '/^```sh/ { inside = 1; next } /^(```|make test)/ && inside { exit } inside' "$repo/README.md")
grep -q '^make demo' <<<"$commands" || fail "the first commands of README.md do not include make demo"

RELEASE_ROOTS=$RELEASE_ROOTS/quick-start
tree=$RELEASE_ROOTS/$release/root/ringkeep
release_remove "$release"
[ -n "${KEEP:-}" ] || trap 'release_remove "$release"' EXIT
release_make "$release"
mkdir "$tree"
tar -C "$repo" --anchored --exclude={./.git,./build,./run,'./run-*'} -cf - . | tar -C "$tree" -xf -

# Unlike -v and -x, this does not print the gateway's token.
show_commands="trap 'echo \"+ \$BASH_COMMAND\"' DEBUG"
# apt needs this machine's network, so BASE moves the ports away from a cluster that may run here. The process
# namespace ends whatever a failure leaves running.
if in_release "$release" env -C /root/ringkeep BASE=$((10000 + (RANDOM % 50) * 100)) DEBIAN_FRONTEND=noninteractive \
    timeout -k 10 "$DEADLINE_S" unshare --pid --mount-proc --kill-child bash -ec "$show_commands; $commands" </dev/null; then
    echo "ok the quick start runs on a bare Debian $release ($SECONDS s)"
else
    tail -n 10 "$tree"/run/m*/log/run.log 2>/dev/null || true
    echo "not ok the quick start runs on a bare Debian $release"
    exit 1
fi
