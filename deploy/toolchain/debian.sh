# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for Debian release numbers and for the mirror that this machine's apt uses. Source it after lib.sh, unless
# only debian_release is needed. That function selects the package names for this machine, and treats other systems
# as Debian 13. Testing and unstable have no VERSION_ID, and count as 14.
debian_release() {
    # shellcheck source=/dev/null
    case $(. /etc/os-release && echo "${ID:-} ${VERSION_ID:-14}") in
        "debian 12") echo 12 ;;
        "debian 14") echo 14 ;;
        *) echo 13 ;;
    esac
}

is_debian() { grep -qsxE 'ID="?debian"?' /etc/os-release; }
has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

debian_name() { # prints the code name of a release number
    case $1 in
        12) echo bookworm ;;
        13) echo trixie ;;
        14) echo forky ;;
        testing) echo testing ;;
        *) fail "Debian '$1' is not supported: use 12, 13, 14 or testing" ;;
    esac
}

# debian_site SUFFIX: prints the Debian mirror in apt's sources. SUFFIX is "", or "-security" for security updates.
debian_site() {
    # apt knows a source's origin only after `apt-get update`. Until then, use the first source, but only on Debian.
    # shellcheck disable=SC2016 # apt expands these placeholders
    targets() { apt-get indextargets "$@" --format '$(ORIGIN) $(RELEASE) $(COMPONENT) $(SITE)' 'Created-By: Packages' 2>/dev/null || true; }
    { targets && if is_debian; then targets --no-release-info; fi; } |
        awk -v suffix="$1" '/^(Debian|\$\(ORIGIN\)) / && sub(/^[a-z]+/, "", $2) && $2 == suffix && $3 == "main" && !found++ { print $4 }'
}
# Prints the mirror to download from. A URL in the variable that mirror_variable names overrides it.
mirror_variable=DEBIAN_MIRROR
debian_mirror() {
    local site=${!mirror_variable:-$(debian_site "")} template=/usr/share/python-apt/templates/Debian.info
    # Ubuntu's sources name no Debian mirror, but its templates for them do.
    [ -n "$site" ] || [ ! -r $template ] || site=$(awk '$1 == "BaseURI:" && $2 ~ /\/debian\/?$/ { print $2; exit }' $template)
    [ -n "$site" ] || fail "this system names no mirror of Debian; give one: DEBIAN_MIRROR=URL"
    echo "${site%/}"
}
# Prints the HTTP proxy that apt uses on this host, if any, so that image builds can use it too.
apt_proxy() {
    local proxy=""
    eval "$(apt-config shell proxy Acquire::http::Proxy 2>/dev/null)"
    printf '%s' "${proxy:-${http_proxy:-}}"
}

# private_apt_begin ARCHITECTURE RELEASE...: sets up separate apt sources, lists and cache in the current directory.
private_apt_begin() {
    local architecture=$1 work=$PWD release mirror keyring=${DEBIAN_KEYRING:-/usr/share/keyrings/debian-archive-keyring.gpg}
    local type=deb target=Packages
    [ "$architecture" != source ] || type=deb-src target=Sources architecture=amd64
    mkdir lists cache
    mirror=$(debian_mirror)
    for release in "${@:2}"; do
        echo "$type [arch=$architecture target=$target signed-by=$keyring] $mirror $(debian_name "$release") main"
    done >sources
    # Proxies and passwords come from the host's apt configuration, but its update hooks are disabled.
    cat >conf <<END
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
APT::Update::Error-Mode "any";
Acquire::AllowInsecureRepositories "false";
APT::Get::AllowUnauthenticated "false";
APT::Architecture "$architecture";
Dir::Etc::SourceList "$work/sources";
Dir::Etc::SourceParts "/dev/null";
Dir::State::Lists "$work/lists";
Dir::State::Status "/dev/null";
Dir::Cache "$work/cache";
END
}
private_apt() { # private_apt WHAT ARGUMENT...: runs apt-get, and shows its output only on failure
    apt-get -c "$PWD/conf" -qq "${@:2}" >log 2>&1 </dev/null && return 0
    tail -n 5 log >&2
    ! grep -qE 'NO_PUBKEY|is not signed' log ||
        fail "cannot verify Debian's signature at $(debian_mirror); update debian-archive-keyring, or set DEBIAN_KEYRING=FILE"
    fail "apt could not fetch $1 from $(debian_mirror); check that it is reachable, or set $mirror_variable=URL"
}
