# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034 # deploy/lib.sh sets repo, and the callers read LAST_RELEASE
# Builds earlier commits from the git history. Source after deploy/lib.sh. Each commit is built once for each Debian
# release, under RELEASE_ROOTS, where all checkouts share it. A user who cannot write there gets a cache in build/.
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
LAST_RELEASE=2911207c # 1.0.0
RELEASE_BUILDS=$(realpath -m "${RELEASE_ROOTS:-/var/cache/ringkeep}")/builds

# release_tree COMMIT [DEBIAN_RELEASE]: prints the directory of the commit's sources, which it unpacks if necessary.
# Fails if neither the cache nor this checkout has the commit.
release_tree() (
    umask 022 # members run these programs under their own users, whichever test has built them
    cache=$RELEASE_BUILDS
    mkdir -p "$cache" 2>/dev/null && [ -w "$cache" ] || cache=$repo/build/releases
    tree=$cache/${1:0:7}-debian${2:-$(debian_release)}
    mkdir -p "$cache" && exec 9>"$tree.lock" && flock 9 || exit 1
    if [ ! -d "$tree" ]; then
        git -C "$repo" cat-file -e "$1^{commit}" 2>/dev/null || fail "this checkout lacks commit $1; fetch the full git history"
        set -o pipefail
        rm -rf "$tree.new" && mkdir -p "$tree.new/build" && git -C "$repo" archive "$1" | tar -x --no-same-permissions -C "$tree.new" || exit 1
        # Tests have no network. The commit's own borrow.sh replaces a library if it requires another version.
        [ ! -d "$repo/build/borrowed" ] || cp -r "$repo/build/borrowed" "$tree.new/build" || exit 1
        mv "$tree.new" "$tree" || exit 1
    fi
    echo "$tree"
)

# release_build COMMIT TARGET...: makes each target that was not made before, and prints the directory of the sources.
# The caller's environment is withheld, so that its MODE or make flags cannot reach the cache.
release_build() (
    umask 022
    tree=$(release_tree "$1") && exec 9>"$tree.lock" && flock 9 || exit 1
    mapfile -t kept < <(env | grep -E '^(PATH|HOME|DEBIAN_(12_)?MIRROR|https?_proxy|CCACHE_[A-Z]+)=')
    targets=()
    for target in "${@:2}"; do grep -qsxF "$target" "$tree/build/targets" || targets+=("$target"); done
    if [ "${#targets[@]}" -gt 0 ]; then
        echo "making '${targets[*]}' of commit $1 in $tree, once" >&2
        env -i "${kept[@]}" make -s -C "$tree" -j"$(nproc)" "${targets[@]}" >&2 || fail "cannot make '${targets[*]}' of commit $1"
        printf '%s\n' "${targets[@]}" >>"$tree/build/targets"
    fi
    echo "$tree"
)

# release_client COMMIT DIRECTORY: copies the commit's command line and PKCS#11 module there, as ringkeep-then and
# module-then.so.
release_client() {
    local tree
    tree=$(release_tree "$1") || return
    grep -qsx programs "$tree/build/targets" || release_build "$1" build/dev/ringkeep build/dev/libringkeep-pkcs11.so >/dev/null || return
    install "$tree/build/dev/ringkeep" "$2/ringkeep-then" && install "$tree/build/dev/libringkeep-pkcs11.so" "$2/module-then.so"
}

# command_version SOURCES: prints the newest command version that these sources know.
command_version() { sed -n 's/^#define COMMAND_VERSION \([0-9]*\)u$/\1/p' "$1/keyring/store/store.h"; }
