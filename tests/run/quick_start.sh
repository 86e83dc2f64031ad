#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make quick-start-test [RELEASE=12|13|testing]`: runs the README's quick start, except `make test`, as a new user would,
# on a copy of the sources in a Debian root that has only the essential packages. The default is the release
# that this machine does not run. The root is deleted afterward, unless KEEP is set.
#
# In Debian testing it goes on with `make check` and the tests of what differs there, and then changes to OpenSSL 4.
# All steps share one build directory, so only the sources that include OpenSSL's headers are compiled twice.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
"$repo/deploy/install.sh" container
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
DEADLINE_S=$((1200 * ${DEADLINE_FACTOR:-1})) # for each step
release=${1:-$(other_release)}
why=$(release_unavailable_reason)
[ -z "$why" ] || fail "cannot create a Debian $release root: $why"
commands=$(awk '/^```/ { inside = /sh$/; next } inside && !/^make test/' "$repo/README.md")
grep -q '^make demo' <<<"$commands" || fail "the first commands of README.md do not include make demo"

RELEASE_ROOTS=$RELEASE_ROOTS/quick-start
tree=$RELEASE_ROOTS/$release/root/ringkeep
release_remove "$release"
[ -n "${KEEP:-}" ] || trap 'release_remove "$release"' EXIT
# A kept installation of testing would soon be out of date.
[ "$release" != testing ] || [ -n "$(find "$RELEASE_BASES/testing/bootstrapped" -mtime -1 2>/dev/null)" ] || RELEASE_ROOTS=$RELEASE_BASES release_remove testing
release_make "$release"
mkdir "$tree"
tar -C "$repo" --anchored --exclude={./.git,./build,./run,'./run-*'} -cf - . | tar -C "$tree" -xf -

# Unlike -v and -x, this does not print the gateway's token.
show_commands="trap 'echo \"+ \$BASH_COMMAND\"' DEBUG"
status=0
# step NAME COMMANDS: reports their result. The process namespace ends whatever a failure leaves running.
step() {
    local began=$SECONDS
    if in_release "$release" env -C /root/ringkeep DEBIAN_FRONTEND=noninteractive ${OPT_dev:+"MAKEFLAGS=OPT_dev=${OPT_dev// /\\ }"} \
        timeout -k 10 "$DEADLINE_S" unshare --pid --mount-proc --kill-child bash -ec "$show_commands; $2" </dev/null; then
        echo "ok $1 ($((SECONDS - began)) s)"
    else
        tail -n 10 "$tree"/run/m*/log/run.log 2>/dev/null || true
        echo "not ok $1"
        status=1
    fi
}
# apt needs this machine's network, so BASE moves the ports away from a cluster that may run here.
step "the quick start runs on a bare Debian $release" "export BASE=$((10000 + (RANDOM % 50) * 100)); $commands"
[ "$release $status" = "testing 0" ] || exit "$status"

# Lint asks Git for the project's files.
step "make check passes on Debian testing" "deploy/install.sh lint/style; git init -q; git add -A; make check"
step "functionality modules and the provider's lines work on Debian testing" \
    "test -x build/dev/ringkeep-module; ONLY='^module_basic$,^module_limits_long$,^app_add$' make test"

# Until OpenSSL 4 reaches testing, it is in unstable or experimental.
use_openssl_4() {
    local version
    sed -n 's/ testing / unstable /p; s/ unstable / experimental /p' /etc/apt/sources.list >/etc/apt/sources.list.d/newer.list
    echo 'APT::Default-Release "testing";' >/etc/apt/apt.conf.d/99testing
    apt-get update -qq
    version=$(apt-cache madison libssl-dev | awk '$3 ~ /^4\./ { oldest = $3 } END { print oldest }')
    apt-get install -y -qq --no-install-recommends {libssl-dev,libssl4,openssl,openssl-provider-legacy}="${version:?Debian has no OpenSSL 4}"
    touch /usr/include/openssl/*.h # they have the package's date, which make would take for unchanged
}
step "the programs build with OpenSSL 4" "$(declare -f use_openssl_4); use_openssl_4; make -s -j$(nproc) programs
    readelf -d build/dev/ringkeep-hsm | grep -F libcrypto.so.4"
step "the smoke test and the tests of certificates and the error queue pass with OpenSSL 4" \
    "ONLY='^smoke$,^p11_guest$,^base_x509$,^base_tls$,^certificates$' make test"
exit "$status"
