# SPDX-License-Identifier: Apache-2.0
# One member of a cluster: built here from the sources, run without compiler or make.
# Context: the repository (.dockerignore lets through what is needed and no more).
# deploy/compose/image.sh builds it and deploy/compose.yaml runs it; docs/internals/decisions.md
# explains its two modes and their users. BASE: Debian 12 or 13 (trixie).
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS packages
COPY deploy/toolchain/packages.txt /packages.txt
RUN . /etc/os-release && for kind in build image; do \
    awk -v kind="$kind" -v release="${VERSION_ID:-14}" '$1 == kind && ($3 == "" || $3 == release) { print $2 }' /packages.txt >/"$kind"; \
    done

# What is copied in here decides whether apt runs again: the list, not the file.
FROM ${BASE} AS build
COPY --from=packages /build /packages
RUN apt-get update -qq \
 && DEBIAN_FRONTEND=noninteractive xargs apt-get install -y -qq --no-install-recommends </packages >/dev/null
WORKDIR /src
COPY deploy/toolchain/borrow.sh deploy/toolchain/borrowed.txt deploy/toolchain/debian.sh deploy/toolchain/
COPY deploy/lib.sh deploy/
ARG DEBIAN_12_MIRROR
RUN deploy/toolchain/borrow.sh raft source && deploy/toolchain/borrow.sh llhttp && { [ "$(dpkg --print-architecture)" != amd64 ] || deploy/toolchain/borrow.sh crypto-mb; }
COPY . .
RUN make -s -j"$(nproc)" programs && make -s install DESTDIR=/out PREFIX=/usr P11_MODULES=/usr/lib/pkcs11 && find /out/usr/bin /out/usr/libexec /out/usr/lib/pkcs11 -type f ! -name ringkeep-tamper -exec strip {} +

FROM ${BASE}
COPY --from=packages /image /packages
RUN apt-get update -qq \
 && DEBIAN_FRONTEND=noninteractive xargs apt-get install -y -qq --no-install-recommends </packages >/dev/null \
 && rm -rf /packages /var/lib/apt/lists/* /var/cache/apt/* /var/log/* \
 && useradd --system --uid 990 --no-create-home --shell /usr/sbin/nologin ringkeep \
 && useradd --system --uid 991 --no-create-home --shell /usr/sbin/nologin ringkeep-core \
 && useradd --system --uid 992 --no-create-home --shell /usr/sbin/nologin ringkeep-gateway \
 && install -d -m 0711 /var/lib/ringkeep \
 && install -d -o ringkeep /var/lib/ringkeep-daemon /run/ringkeep \
 && install -d -o ringkeep-core /var/lib/ringkeep-core /var/lib/ringkeep-mtk /run/ringkeep-link \
 && ln -s /var/lib/ringkeep/ctl/admin.sock /run/ringkeep/admin.sock && chown -h ringkeep /run/ringkeep/admin.sock
COPY --from=build /out/usr/libexec/ringkeep /usr/libexec/ringkeep
COPY --from=build /out/usr/bin/ringkeep /usr/bin/ringkeep
COPY --from=build /out/usr/bin/ringkeep-gateway /usr/bin/ringkeep-gateway
COPY --from=build /out/usr/lib/pkcs11/libringkeep-pkcs11.so /usr/lib/pkcs11/libringkeep-pkcs11.so
COPY --from=build /out/usr/share/doc/ringkeep/NOTICE /out/usr/share/doc/ringkeep/licenses /usr/share/doc/ringkeep/licenses/
COPY deploy/compose/container.sh /usr/libexec/ringkeep/container
# Known cores of a `ringkeep` that is run in here; the rest is read-only.
ENV HOME=/tmp
VOLUME /var/lib/ringkeep
EXPOSE 1792 1793 1794 1795
ENTRYPOINT ["/usr/libexec/ringkeep/container"]
