#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the base image of deploy/Dockerfile, such as debian:bookworm-slim, from Debian packages (debootstrap,
# variant minbase), for machines that can reach a Debian mirror but no image registry. An existing image of that name
# is left alone. RELEASE: 12 or 13, by default this machine's. DEBIAN_MIRROR: overrides the mirror that apt uses.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/compose/engine.sh
. "$repo/deploy/compose/engine.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
name=$(debian_name "${RELEASE:-$(debian_release)}")
image=debian:$name-slim
need_engine
if docker image inspect "$image" >/dev/null 2>&1; then
    echo "$image is here"
    exit 0
fi

mirror=${DEBIAN_MIRROR:-$(debian_site "")}
mirror=${mirror:-http://deb.debian.org/debian}
security=${DEBIAN_MIRROR:+http://deb.debian.org/debian-security}
security=${security:-$(debian_site -security)}
security=${security:-http://deb.debian.org/debian-security}
"$repo/deploy/install.sh" container
command -v debootstrap >/dev/null || PATH=$PATH:/usr/sbin:/sbin
command -v debootstrap >/dev/null || fail "debootstrap is missing: apt-get install debootstrap"

echo "building $image with debootstrap from $mirror (needed once; to use the published image, run 'docker pull $image' first)"
root=$(mktemp -d)
log=$(mktemp)
finish() {
    as_root umount "$root/proc" "$root/sys" 2>/dev/null || true
    as_root rm -rf --one-file-system -- "$root"
    rm -f "$log"
}
trap finish EXIT
proxy=$(apt_proxy)
# Shows debootstrap's progress, with one line per phase and per 30 packages.
show() {
    awk '/^I: Retrieving / && ++count % 30 == 0 { print "  " count " packages retrieved"; fflush() }
        /^I: (Retrieving|Extracting|Unpacking|Configuring) / && !seen[$2]++ { print "  " tolower($2) " .."; fflush() }'
}
if ! as_root /usr/bin/env ${proxy:+"http_proxy=$proxy"} debootstrap --variant=minbase "$name" "$root" "$mirror" 2>&1 | tee "$log" | show; then
    tail -n 3 "$log" >&2
    fail "debootstrap failed with the mirror $mirror; check that it is reachable, or set DEBIAN_MIRROR=URL"
fi
as_root sh -c '
set -e
cd "$1"
printf "deb %s main\n" "$2 $4" "$2 $4-updates" "$3 $4-security" >etc/apt/sources.list
printf "path-exclude %s\n" "/usr/share/doc/*" "/usr/share/man/*" "/usr/share/info/*" "/usr/share/locale/*" >etc/dpkg/dpkg.cfg.d/slim
printf "path-include /usr/share/doc/*/copyright\n" >>etc/dpkg/dpkg.cfg.d/slim
rm -rf var/cache/apt/* var/lib/apt/lists/* var/log/* usr/share/man/* usr/share/info/* usr/share/locale/*
find usr/share/doc -type f ! -name copyright -delete
find usr/share/doc -type l -delete
rm -f etc/resolv.conf etc/hostname
' sh "$root" "$mirror" "$security" "$name"
echo "  importing .."
# Tag the image only after a complete import, so that a partial one is never reused.
if ! id=$(as_root tar -C "$root" -c . | docker import --change 'CMD ["bash"]' --message "debootstrap minbase $name" -); then
    fail "the container engine could not import the image; check the free disk space (docker system df)"
fi
docker tag "$id" "$image"
echo "$image is made: $(docker image inspect -f '{{.Size}}' "$image" | awk '{ printf "%d MB", $1 / 1000000 }')"
