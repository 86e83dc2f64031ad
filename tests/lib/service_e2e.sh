# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # tests/lib/e2e.sh sets these variables
# Prepares a test of the packages on the machines m1 to m3. Source after e2e.sh. The test is skipped unless
# `make service-test` has built the machines' root file system. RELEASE selects the Debian release (default: the host's).
export SERVICE_NET=192.0.2 # the addresses in install.md
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
# shellcheck source=tests/lib/service.sh
. "$here/tests/lib/service.sh"
set +e +o pipefail
release=${RELEASE:-$(debian_release)}
none() { # none REASON: skips the rest of the script
    skip "the service" "$1"
    e2e_finish
}
[[ $BUILD != */asan ]] || none "packages hold the release build"
why=$(service_unavailable_reason)
[ -z "$why" ] || none "$why"
[ -e "$RELEASE_ROOTS/$release/service-root" ] || none "there is no bare Debian $release with systemd: make service-test makes one"
machines_end() {
    local m
    for m in m1 m2 m3; do machine_down "$m"; done
    e2e_end
}
trap machines_end EXIT
service_net

packages() {
    mkdir -p "$DIR/packages/1" "$DIR/packages/2"
    [ -n "${SERVICE_PACKAGES:-}" ] || { "$here/deploy/package/build.sh" && SERVICE_PACKAGES=$here/build/deb; } || return 1
    [ -z "${RELEASED_PACKAGES:-}" ] || cp -r "$RELEASED_PACKAGES" "$DIR/packages/released" || return 1
    cp "$SERVICE_PACKAGES"/*.deb "$DIR/packages/1"
}
t "the Debian packages are built" packages

starts() { # starts N [NSPAWN_OPTION...]: boots machine mN and makes apt non-interactive
    machine_up "$release" "m$1" "$1" --bind-ro="$DIR/packages:/packages" "${@:2}" &&
        on "m$1" sh -c 'cat >/etc/apt/apt.conf.d/00test' <<<'APT::Get::Assume-Yes "1"; APT::Install-Recommends "0"; quiet "2";'
}
all_well() { on "$1" ringkeep status --check; }

# at_terminal MACHINE LINE PATTERN=ANSWER...: runs LINE and answers its prompts. Appends its output to $DIR/typed.
at_terminal() {
    "$here/tests/lib/typist.py" "${@:3}" -- nsenter --target "$(machine_lead "$1")" --all --wdns=/root \
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=dumb DEBIAN_FRONTEND=noninteractive sh -c "$2" | tee -a "$DIR/typed"
    return "${PIPESTATUS[0]}"
}
