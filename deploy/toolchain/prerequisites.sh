#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# prerequisites.sh PURPOSE...: names every tool and library that is missing for building the `client` or the `server`,
# or to `run` make up. It works on any distribution, and installs nothing.
set -euo pipefail
missing=()
# The last argument of both is the Debian package.
tool() { command -v "$1" >/dev/null || missing+=("the command $1 (Debian: $2)"); }
library() { ! command -v pkg-config >/dev/null || pkg-config --exists "$1" || missing+=("the library $1 (Debian: $2)"); }

check_client() {
    local compiler=${CC:-gcc}
    tool "${compiler%% *}" build-essential
    tool ar binutils
    tool pkg-config pkg-config
    tool protoc-c protobuf-c-compiler
    library 'libssl >= 3' libssl-dev
    library libprotobuf-c libprotobuf-c-dev
    library p11-kit-1 libp11-kit-dev
    library jansson libjansson-dev
    library libbsd libbsd-dev
    library libedit libedit-dev
    library libfido2 libfido2-dev
}

check_server() {
    check_client
    tool flock util-linux
    tool tar tar
    tool gzip gzip
    tool patch patch
    tool xz xz-utils
    library libuv libuv1-dev
    library liblz4 liblz4-dev
    library lmdb liblmdb-dev
    library libseccomp libseccomp-dev
    library libnghttp2 libnghttp2-dev
    library libcurl libcurl4-openssl-dev
}

check_run() {
    tool openssl openssl
    tool pgrep procps
    tool curl curl
    tool python3 python3
}

for purpose; do
    case $purpose in
        client | server | run) "check_$purpose" ;;
        *) echo "warning: without apt, the packages for '$purpose' in deploy/toolchain/packages.txt are not checked" >&2 ;;
    esac
done
[ ${#missing[@]} -gt 0 ] || exit 0
echo "error: install these, including the libraries' development files, and run make again:" >&2
printf '  %s\n' "${missing[@]}" >&2
exit 1
