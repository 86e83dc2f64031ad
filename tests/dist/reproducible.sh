#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the packages and archives of HEAD twice, one after the other and without a compiler cache. The builds differ in
# directory, its setgid bit, umask, time zone and locale, and must give identical files.
# Then checks the SBOM in each of them.
# OPT_dev=-O0 shortens the builds, and KEEP=1 keeps both after a failure.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$here/deploy/toolchain/debian.sh"
"$here/deploy/install.sh" dist sbom-test || exit 1
cd "$DIR" || exit 1
first=$DIR/first second=$DIR/second/with-a-longer-name
commit=$(git -C "$here" rev-parse HEAD) || exit 1
targets=(deb)
if [ "$(debian_release)" = 12 ]; then targets+=(dist); else skip "the archives" "make dist needs Debian 12"; fi

build() ( # DIRECTORY UMASK VARIABLE=VALUE...
    umask "$2"
    git clone -q --shared --no-checkout "$here" "$1" && cd "$1" && git checkout -q --detach "$commit" || exit 1
    for target in "${targets[@]}"; do
        env -u DIR -u BUILD -u BIN -u MAKEFLAGS -u SOURCE_DATE_EPOCH -u SIGNING_KEY CCACHE_DISABLE=1 "${@:3}" \
            make -s "$target" ${OPT_dev:+"OPT_dev=$OPT_dev"} || exit 1
    done
)
mkdir -m 2755 "${second%/*}"
# The two time zones are 26 hours apart, so their dates always differ.
t "the first build succeeds" build "$first" 022 TZ=WEST+12 LC_ALL=C
t "the second build succeeds" build "$second" 077 TZ=EAST-14 LC_ALL=C.UTF-8
[ "$e2e_failed" -eq 0 ] || e2e_finish
shopt -s nullglob
products() { (cd "$1/build" && printf '%s\n' deb/*.deb dist/*); }
t "both builds write the same list of files" is "$(products "$first")" "$(products "$second")"
for file in $(products "$first"); do t "${file#*/} is identical" cmp "$first/build/$file" "$second/build/$file"; done

# -- the SBOMs ----------------------------------------------------------------------------------
fetch_schema() ( # Debian 12 has no package with the schema
    mkdir apt && cd apt && private_apt_begin "$(dpkg --print-architecture)" 13 && private_apt "the schema" update &&
        private_apt "the schema" download python3-cyclonedx-lib && dpkg-deb -x ./*.deb "$DIR/schema"
)
t "Debian supplies the schema of CycloneDX" fetch_schema
valid() { "$here/tests/dist/sbom_schema.py" "$DIR/schema" "$1"; }
names() { jq -r --arg linkage "$2" '.components[] | select(.properties[0].value | test($linkage)) | .name' "$1.json" | sort -u; }
contained() { names "$1" 'static|bundled' | grep -vE '^(glibc|gcc-.*)$' | xargs; }
declares() { # DEB SBOM
    is "$(dpkg-deb -f "$1" Static-Built-Using)" \
        "$(jq -r '[.components[] | select(.licenses) | "\(.name) (= \(.version))"] | unique | join(", ")' "$2")"
}
for file in "$first"/build/{deb/*.deb,dist/*.tar.gz}; do
    name=${file##*/}
    if [[ $name == *.deb ]]; then
        name=${name%%_*}
        dpkg-deb --fsys-tarfile "$file" | tar -xO "./usr/share/doc/$name/sbom.cdx.json" >"$name.json"
        t "$name declares the libraries that its SBOM says it contains" declares "$file" "$name.json"
    else
        name=${name%.tar.gz}
        tar -xOf "$file" --wildcards '*/sbom.cdx.json' >"$name.json"
    fi
    t "the SBOM of $name follows the schema" valid "$name.json"
    t "the SBOM of $name describes it" is "$(jq -r .metadata.component.name "$name.json")" "${name/-$(<"$first/VERSION")/}"
    t "the SBOM of $name names the Debian release" is \
        "$(jq -r '.components[] | select(.type == "operating-system") | "\(.name) \(.version)"' "$name.json")" "debian $(debian_release)"
    t "the SBOM of $name has no path and no address" no_match -E '"/| /|://' "$name.json"
done
jq '.components[0].licenses = [{license: {id: "no such license"}}]' ringkeep.json >wrong.json
t "the schema refuses an unknown license" refused_text 1 "no such license" valid wrong.json

crypto_mb=
[ "$(uname -m)" != x86_64 ] || crypto_mb="ipp-crypto "
t "the member contains its libraries" is "$(contained ringkeep)" "${crypto_mb}node-undici raft wabt"
t "the client contains only protobuf-c" is "$(contained ringkeep-client)" protobuf-c
t "the gateway contains only llhttp" is "$(contained ringkeep-gateway)" node-undici
t "the member depends on the system's OpenSSL" grep -x openssl <(names ringkeep system)
t "the export depends on Python's cryptography" grep -x python3-cryptography <(names ringkeep-export runtime)
for sbom in ringkeep-server-*.json; do
    t "the server's archive contains its libraries" is "$(contained "${sbom%.json}")" \
        "${crypto_mb}jansson libbsd libedit libuv1 lmdb lz4 ncurses nghttp2 node-undici protobuf-c raft wabt"
done
e2e_finish
