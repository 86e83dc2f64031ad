#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the member image ringkeep:VERSION, and prints its id as the last line. The build reaches the Debian mirror
# over the host's network. RELEASE: Debian 12 or 13, by default this machine's. With RELEASE or FROM_SOURCES=yes,
# Ringkeep is compiled inside the image's own Debian.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/compose/engine.sh
. "$repo/deploy/compose/engine.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
base=debian:$(debian_name "${RELEASE:-$(debian_release)}")-slim
"$repo/deploy/base-image.sh"
name=ringkeep:$(cat "$repo/VERSION")
proxy=$(apt_proxy)
log=$(mktemp)
ids=$(mktemp -d)
context=$repo
trap 'rm -rf "$log" "$ids"; [ "$context" = "$repo" ] || rm -rf "$context"' EXIT

# Binaries built on this machine run on the same Debian release, so the last stage of deploy/Dockerfile copies them
# from a directory instead of from the build stage.
take_programs() {
    context=$(mktemp -d)
    make -s -C "$repo" install "DESTDIR=$context/out" PREFIX=/usr P11_MODULES=/usr/lib/pkcs11 >"$log" 2>&1 || { cat "$log" >&2; fail "make install"; }
    find "$context"/out/usr/{bin,libexec,lib/pkcs11} -type f ! -name ringkeep-tamper -exec strip {} +
    awk -v release="$(debian_release)" '$1 == "image" && ($3 == "" || $3 == release) { print $2 }' "$repo/deploy/toolchain/packages.txt" >"$context/image"
    install -D "$repo/deploy/compose/container.sh" "$context/deploy/compose/container.sh"
    { echo "ARG BASE" && sed -n '/^FROM ${BASE}$/,$p' "$repo/deploy/Dockerfile" | sed 's,--from=packages /,,; s,--from=build /,,'; } >"$context/Dockerfile"
}
if [ -z "${RELEASE:-}${FROM_SOURCES:-}" ]; then
    echo "building $name"
    take_programs
else
    echo "building $name (the first build takes a few minutes)"
fi
file=$context/Dockerfile
[ "$context" != "$repo" ] || file=$repo/deploy/Dockerfile

# Shows one line per build step, for both the legacy builder and BuildKit.
show() { grep --line-buffered -E '^Step [0-9]+/|^#[0-9]+ \[' | sed -u -E 's/^#[0-9]+ //; s/^(.{100}).*/  \1/; s/^(Step|\[)/  \1/'; true; }
if ! docker build --network=host --build-arg "BASE=$base" ${DEBIAN_12_MIRROR:+--build-arg DEBIAN_12_MIRROR} --iidfile "$ids/id" ${proxy:+--build-arg "http_proxy=$proxy"} -f "$file" -t "$name" "$context" 2>&1 | tee "$log" | show; then
    tail -n 25 "$log" >&2
    fail "the image could not be built; the end of the build output is shown above"
fi
cat "$ids/id" && echo
