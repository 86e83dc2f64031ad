# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for Debian release numbers and for the mirror that this machine's apt uses. Source it after lib.sh, unless
# only debian_release is needed. That function selects the package names for this machine, and treats anything other
# than Debian 12 as 13.
debian_release() {
    # shellcheck source=/dev/null
    (. /etc/os-release && [ "${ID:-} ${VERSION_ID:-}" = "debian 12" ] && echo 12) || echo 13
}

debian_name() { # 12
    case $1 in
        12) echo bookworm ;;
        13) echo trixie ;;
        *) fail "Debian '$1' is not supported: use 12 or 13" ;;
    esac
}

# What apt's own sources name for Debian: "" for its releases, "-security" for their updates.
debian_site() {
    # Who is the origin is known once apt has its lists; before, the first source is taken.
    # shellcheck disable=SC2016 # apt fills them in
    targets() { apt-get indextargets "$@" --format '$(ORIGIN) $(RELEASE) $(COMPONENT) $(SITE)' 'Created-By: Packages' 2>/dev/null || true; }
    { targets && targets --no-release-info; } |
        awk -v suffix="$1" '/^(Debian|\$\(ORIGIN\)) / && sub(/^[a-z]+/, "", $2) && $2 == suffix && $3 == "main" && !found++ { print $4 }'
}
# The mirror to take packages from. DEBIAN_MIRROR=URL names another.
debian_mirror() {
    local site=${DEBIAN_MIRROR:-$(debian_site "")}
    [ -n "$site" ] || fail "apt's sources name no mirror of Debian; give one: DEBIAN_MIRROR=URL"
    echo "$site"
}
# A proxy that apt uses on this host, for builds as well; "" where there is none.
apt_proxy() {
    local proxy=""
    eval "$(apt-config shell proxy Acquire::http::Proxy 2>/dev/null)"
    printf '%s' "${proxy:-${http_proxy:-}}"
}
