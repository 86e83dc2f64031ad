#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make service-test [RELEASE=12|13]`: builds this tree's and the last release's packages in that Debian release,
# creates a minimal root file system for it, and runs systemd_service, with its slow checks, systemd_unseal_long and
# production_long there.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=tests/lib/release_root.sh
. "$repo/tests/lib/release_root.sh"
# shellcheck source=tests/lib/release_build.sh
. "$repo/tests/lib/release_build.sh"
release=${1:-$(debian_release)}
"$repo/deploy/install.sh" build run test container service
make -C "$repo" -s -j"$(nproc)" build/dev/ringkeep-bench-p11
SERVICE_PACKAGES=$repo/build/deb
if [ "$release" = "$(debian_release)" ]; then
    make -C "$repo" --no-print-directory deb
    released=$(release_build "$LAST_RELEASE" deb)
else
    release_make "$release"
    SERVICE_PACKAGES=$RELEASE_ROOTS/$release/build/deb
    in_release "$release" sh -c 'command -v make || { apt-get update -qq && apt-get install -y -qq --no-install-recommends make; }' >/dev/null
    in_release "$release" make -C "$repo" --no-print-directory deb
    # That root may have neither git nor the history, so the sources are unpacked into its cache from here.
    released=$(RELEASE_BUILDS=$RELEASE_ROOTS/$release/var/cache/ringkeep/builds release_tree "$LAST_RELEASE" "$release")
    # shellcheck disable=SC2016
    in_release "$release" bash -c '. "$0/deploy/lib.sh" && . "$0/tests/lib/release_build.sh" && release_build "$LAST_RELEASE" deb' "$repo"
fi
echo "lintian" && lintian --allow-root --fail-on error,warning "$SERVICE_PACKAGES"/*.deb
export SERVICE_PACKAGES RELEASED_PACKAGES=$released/build/deb RELEASE=$release WHOLE=yes RELEASE_ROOTS
(
    # shellcheck source=tests/lib/service.sh
    . "$repo/tests/lib/service.sh"
    why=$(service_unavailable_reason)
    [ -z "$why" ] || fail "no machines can be made here: $why"
    SERVICE_MORE="ca-certificates curl rsyslog rsyslog-relp rsyslog-openssl snmp openssh-server openssh-client libnss-extrausers swtpm tpm2-tools libtss2-tcti-swtpm0 clevis tang" \
        service_root "$release" {"$SERVICE_PACKAGES","$RELEASED_PACKAGES"}/*.deb
)
for name in systemd_service systemd_unseal_long production_long; do
    RINGKEEP_TEST_BUILD=$BUILD unshare --net sh -c 'ip link set lo up && exec "$0"' "$repo"/tests/e2e/*/"$name.sh"
done
