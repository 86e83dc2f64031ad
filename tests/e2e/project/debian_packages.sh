#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs deploy/toolchain/borrow.sh and install.sh in a scratch directory with a mock mirror that serves a locally built
# package. Checks what is fetched and when, that only packages matching deploy/toolchain/borrowed.txt are used, and that each
# Debian release gets packages that exist in it. Then tests waiting for apt's locks and purging the package, with
# private root directories and debconf.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
pool=$DIR/mirror/pool/main/t/thing
deb=$pool/thing_2.0-1_amd64.deb
mkdir -p "$pool" "$DIR/deploy/toolchain" "$DIR/package/DEBIAN" "$DIR/package/usr/lib" "$DIR/bin"
cp "$here"/deploy/{install,lib}.sh "$DIR/deploy" && cp "$here"/deploy/toolchain/{borrow,debian,no-services}.sh "$DIR/deploy/toolchain"
printf 'Package: thing\nVersion: 1:2.0-1\nArchitecture: amd64\nMaintainer: nobody <nobody@localhost>\nDescription: a thing\n' >"$DIR/package/DEBIAN/control"
echo one >"$DIR/package/usr/lib/thing.a"
pack() { dpkg-deb --root-owner-group -b "$DIR/package" "$deb" >/dev/null && sha256sum "$deb" | cut -d' ' -f1; }
echo '#!/bin/sh' >"$DIR/bin/apt-get"
chmod +x "$DIR/bin/apt-get"
rows() { printf 'thing 12 thing 1:2.0-1 amd64 %s t/thing 1:2.\nother 13 other 1 amd64 0 o/other 1\n' "$1" >"$DIR/deploy/toolchain/borrowed.txt"; }
borrow() { DEBIAN_MIRROR=file:$DIR/nowhere "$DIR/deploy/toolchain/borrow.sh" "$@"; }
faked() { DEBIAN_MIRROR=file:$DIR/mirror "$DIR/deploy/toolchain/borrow.sh" "$@"; }
holds() { grep -qx "$1" "$DIR/build/borrowed/thing/usr/lib/thing.a"; }

pack >"$DIR/sum"
rows "$(printf '%064d' 0)"
t "a package with a wrong checksum is refused" refused_text 1 "checksum .* not 0000" faked thing amd64
t "a package with a wrong checksum is not unpacked" test ! -e "$DIR/build/borrowed/thing"
rows "$(cat "$DIR/sum")"
t "a package with the listed checksum is fetched" faked thing amd64
t "the fetched package is unpacked" holds one
t "a fetched package is not downloaded again" borrow thing amd64
BORROW_FROM=$pool t "a directory replaces the mirror" borrow thing amd64 offline
BORROW_FROM=$DIR t "the file that a directory lacks is named" refused_text 1 "lacks thing_2.0-1_amd64.deb" borrow thing amd64 lacking
echo two >"$DIR/package/usr/lib/thing.a"
pack >"$DIR/sum"
BORROW_FROM=$pool t "a changed file in a directory is refused" refused_text 1 "has the checksum" borrow thing amd64 changed
rows "$(cat "$DIR/sum")"
newer() { faked thing amd64 && holds two; }
t "a package is fetched again when its checksum in the list changes" newer
t "an unlisted package is refused" refused_text 1 "has no package for 'nothing' on amd64" borrow nothing amd64
t "a package is refused for an unlisted architecture" refused_text 1 "on arm64" borrow thing arm64
t "the error for an unreachable mirror names it" refused_text 1 "could not fetch other from file:.*DEBIAN_MIRROR" borrow other amd64

second() { DEBIAN_12_MIRROR=file:$DIR/$1 "${@:2}"; }
t "without Debian 12, the error asks for a second mirror" refused_text 1 "nowhere no longer has Debian 12.*DEBIAN_12_MIRROR=" borrow thing amd64 second
t "the second mirror is used, with a message" second mirror refused_text 0 "nowhere does not supply thing .* second mirror, file:$DIR/mirror" borrow thing amd64 second
t "its package is unpacked" grep -x two "$DIR/build/borrowed/second/usr/lib/thing.a"
t "the first mirror comes first" second nowhere prints_no "second mirror" faked thing amd64 first
t "the second mirror is only for Debian 12" second mirror refused_text 1 "could not fetch other from file:$DIR/nowhere" borrow other amd64
t "an unreachable second mirror is named" second gone refused_text 1 "from file:$DIR/gone.*DEBIAN_12_MIRROR" borrow thing amd64 neither
rows "$(printf '%064d' 0)"
t "the second mirror's package needs the listed checksum" second mirror refused_text 1 "has the checksum" borrow thing amd64 wrong

cp -r "$here/build/borrowed/raft/packages" "$DIR/borrowed" && cp "$DIR/borrowed/rows" "$DIR/deploy/toolchain/borrowed.txt"
t "the source archive's libraft needs no mirror" borrow raft source
t "dpkg-source unpacks the same package" dpkg-source -q --no-check --no-copy -x "$DIR"/borrowed/*.dsc "$DIR/reference"
t "both give the same patched files" diff -r -x .pc "$DIR/reference" "$DIR/build/borrowed/raft/raft"

release=$(. /etc/os-release && echo "${VERSION_ID:-14}")
case $release in 12 | 14) other=13 ;; *) release=13 other=12 ;; esac
printf 'run everywhere\nrun here %s\nrun elsewhere %s\ntest more\n' "$release" "$other" >"$DIR/deploy/toolchain/packages.txt"
installs() { [ "$(PATH=$DIR/bin:$PATH "$DIR/deploy/install.sh" run | tee /dev/stderr)" = "installing with apt: everywhere here" ]; }
t "install.sh installs only this Debian release's packages" installs

# -- services, with mocks of apt, of a package's script and of the commands that it calls -------
printf 'test/one server\ntest/two unused\nunit server ringkeep-test-server.service\n' >"$DIR/deploy/toolchain/packages.txt"
mock() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$DIR/bin/$1"; }
for name in deb-systemd-helper deb-systemd-invoke invoke-rc.d update-rc.d systemctl; do mock "$name" "echo $name \"\$*\" >>$DIR/calls"; done
mock sudo 'exec "$@"'
mock dpkg-query '[ $# -eq 3 ] && echo "installed present"'
mock postinst 'deb-systemd-helper enable "$1.service"; update-rc.d "$1" defaults; invoke-rc.d "$1" start
deb-systemd-invoke restart "$1.service"; systemctl enable --now "$1"; systemctl daemon-reload'
mock apt-get 'for word; do case $word in DPkg::Path=*) links=${word#*=} ;; esac; done
[ -n "${links:-}" ] || exit 0
for name in server dependency present; do DPKG_MAINTSCRIPT_PACKAGE=$name PATH=${links%%:*}:$PATH postinst "$name"; done'
t "install.sh installs only the part that is asked for" is "$(PATH=$DIR/bin:$PATH "$DIR/deploy/install.sh" test/one)" "installing with apt: server"
calls_for() { grep -E " $1([. ]|\$)" "$DIR/calls" | paste -sd ';'; }
for name in server dependency; do
    t "a new $name is recorded as disabled, and does not start" is "$(calls_for "$name")" \
        "deb-systemd-helper update-state $name.service;deb-systemd-helper disable $name.service;update-rc.d $name defaults-disabled"
done
t "the script of a package that was there is not hindered" is "$(calls_for present)" "deb-systemd-helper enable present.service;\
update-rc.d present defaults;invoke-rc.d present start;deb-systemd-invoke restart present.service;systemctl enable --now present"
masking=--quiet # a runtime mask would make package scripts believe that systemd runs
[ ! -d /run/systemd/system ] || masking+=" --runtime"
t "a network server is masked only while apt runs" is "$(sed -n '1p;$p' "$DIR/calls" | cut -d' ' -f2- | xargs)" \
    "mask $masking ringkeep-test-server.service unmask $masking ringkeep-test-server.service"
packages_of() { (cd "$here" && ANALYZERS=no tests/run/needs.py --packages "$@" | awk 'NR == FNR { needed[$1]; next } $1 in needed { print $2 }' - deploy/toolchain/packages.txt); }
t "make check installs no server and no analyzer" prints_no 'ssh|syslog|snmp|prometheus|tidy|cppcheck' packages_of lint smoke gateway_acl
t "a test of SSH accounts gets the SSH server" refused_text 0 openssh-server packages_of ssh_accounts

# -- locks, with the real apt in a private root directory, and a mock of dpkg --------------------
apt_root=$DIR/apt
mkdir -p "$apt_root"/{bin,etc/apt/{apt.conf,preferences}.d,var/{lib/{dpkg,apt/lists/partial},cache/apt/archives/partial,log/apt}}
touch "$apt_root/var/lib/dpkg/status"
cp "$DIR/bin/sudo" "$apt_root/bin" # the real one would drop APT_CONFIG
mock dpkg "case \"\$*\" in *--unpack*) echo \"\$*\" >$apt_root/unpacked; [ ! -e $apt_root/says ] || { cat $apt_root/says; exit 2; } ;; esac"
printf 'Dir "%s/";\nDir::Bin::dpkg "%s";\nAPT::Architecture "amd64";\nAPT::Sandbox::User "%s";\n' "$apt_root" "$DIR/bin/dpkg" "$(id -un)" >"$apt_root/conf"
{ dpkg-deb -f "$deb" && printf 'Filename: %s\nSize: %s\nSHA256: %s\n' "${deb##*/}" "$(stat -c %s "$deb")" "$(cat "$DIR/sum")"; } >"$pool/Packages"
echo "deb [trusted=yes] file:$pool ./" >"$apt_root/etc/apt/sources.list"
echo 'run thing' >"$DIR/deploy/toolchain/packages.txt"
in_apt_root() { APT_CONFIG=$apt_root/conf PATH=$apt_root/bin:$PATH "$@"; }
install_thing() { rm -f "$apt_root/unpacked" && in_apt_root "$DIR/deploy/install.sh" run; }
hold() { # hold LOCK: sets holder to a process that holds it until the end of the calling subshell
    read -r holder < <(exec python3 -Sc 'import fcntl, os, signal, sys
lock = open(sys.argv[1], "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
print(os.getpid(), flush=True)
signal.pause()' "$apt_root/$1" 2>&1)
    trap 'kill "$holder" 2>/dev/null' EXIT
}
waits_for() ( # LOCK
    hold "$1"
    rm -f "$DIR/waiting"
    LANGUAGE=de APT_LOCK_WAIT_S=120 install_thing >"$DIR/waiting" 2>&1 &
    wait_ok 20 "the message" grep -qsE "^waiting up to 1[0-9]{2} s for $apt_root/$1, held by process $holder \(python3" "$DIR/waiting" &&
        [ ! -e "$apt_root/unpacked" ]
    announced=$?
    kill "$holder"
    wait $! && cat "$DIR/waiting" && [ "$announced" -eq 0 ] && grep thing_2.0 "$apt_root/unpacked"
)
gives_up() (
    hold var/lib/apt/lists/lock
    APT_LOCK_WAIT_S=1 install_thing 2>"$DIR/error"
    is $? 1 && grep "^error: gave up .* for $apt_root/var/lib/apt/lists/lock, held by process $holder " "$DIR/error" && no_match network "$DIR/error"
)
t "apt is confined to the private root" is "$(in_apt_root apt-config shell a Dir::State::lists/d b Dir::State::status/f c Dir::Cache::archives/d |
    grep -c "='$apt_root/")" 3
[ "$e2e_failed" -eq 0 ] || e2e_finish # otherwise these tests could take this machine's locks
for lock in var/lib/apt/lists/lock var/lib/dpkg/lock-frontend var/lib/dpkg/lock var/cache/apt/archives/lock; do
    t "install.sh says who holds /$lock, waits for it, and installs" waits_for "$lock"
done
t "after its limit, it names the lock and not the network" gives_up
echo 'dpkg: error: dpkg database lock was locked by another process with pid 77' >"$apt_root/says"
APT_LOCK_WAIT_S=0 t "a lock that only dpkg meets is named too" refused_text 1 "gave up .* dpkg database lock, held by another process with pid 77;" install_thing
APT_LOCK_WAIT_S=10m t "a limit that is no number is refused" refused_text 1 "APT_LOCK_WAIT_S must be a number" install_thing
echo 'run ringkeep-no-such-package' >"$DIR/deploy/toolchain/packages.txt"
t "another failure is reported without a wait" refused_text 1 "error: apt could not install" install_thing

# -- documentation, installed from a tree of links as in `make deb` -----------------------------
install_docs() {
    mkdir -p "$DIR/source/docs" "$DIR/links" && touch "$DIR"/source/{NOTICE,docs/index.md} &&
        echo '[page](docs/index.md)' >"$DIR/source/CHANGELOG.md" && ln -s "$DIR"/source/* "$DIR/links" &&
        cd "$DIR/links" && "$here/deploy/package/install-docs.sh" "$DIR/installed" && is "$(cat "$DIR/installed/CHANGELOG.md")" '[page](index.md)'
}
t "the changelog is installed with its links rewritten" install_docs
t "no installed document is a symbolic link" is "$(find "$DIR/installed" -type l)" ""
t "the changelog in the source tree is unchanged" is "$(cat "$DIR/source/CHANGELOG.md")" '[page](docs/index.md)'

# -- the SBOM of a small program, which is linked like the real ones ------------------------------
link_probe() (
    mkdir -p "$DIR/probe/bin" && cd "$here" && echo 'int main(void) { return 0; }' |
        gcc -o "$DIR/probe/bin/probe" -x c - -x none -Wl,-Map="$DIR/probe.map",-u,llhttp_init,-u,protobuf_c_version \
            build/borrowed/llhttp/usr/lib/*/libllhttp.a -l:libprotobuf-c.a -l:liblz4.a -Wl,--no-as-needed -lcrypto &&
        deploy/package/libraries.sh "$DIR/probe" "$DIR" >"$DIR/libraries"
)
sbom() { (cd "$here" && SOURCE_DATE_EPOCH=86400 deploy/package/sbom.py probe 1.0 "$@"); }
sbom_says() { is "$(json "$1" <"$DIR/sbom")" "$2"; }
source_of() { dpkg-query -W -f "$2" "$1:$(dpkg --print-architecture)"; }
t "the libraries of a program are listed" link_probe
sbom --substvars "$DIR/substvars" <"$DIR/libraries" >"$DIR/sbom"
t "the SBOM has the libraries that were linked, and not the unused one" sbom_says \
    '" ".join(c["bom-ref"].split("@")[0] for c in d["components"] if not c["name"].startswith(("glibc", "gcc")))' \
    "static:node-undici system:openssl static:protobuf-c operating-system"
t "it names llhttp and its license" sbom_says \
    '[(n["name"], n["licenses"][0]["license"]["id"]) for c in d["components"] for n in c.get("components", [])]' "[('llhttp', 'MIT')]"
t "its date is SOURCE_DATE_EPOCH" sbom_says 'd["metadata"]["timestamp"]' 1970-01-02T00:00:00Z
t "the order of the libraries does not change it" cmp "$DIR/sbom" <(tac "$DIR/libraries" | sbom)
t "the control field has the source package and its version" grep -F "protobuf-c (= $(source_of libprotobuf-c-dev '${source:Version}'))" "$DIR/substvars"
t "the control field has no dynamic library" no_match openssl "$DIR/substvars"
unlicensed() { source_of libseccomp-dev 'probe static libseccomp.a ${Package} ${Version}\n' | sbom; }
t "a static library without a known license is refused" refused_text 1 "add the license of libseccomp" unlicensed
t "a binary without a linker map is refused" refused_text 1 "no linker map" "$here/deploy/package/libraries.sh" "$DIR/probe" "$DIR/none"

# -- purge ------------------------------------------------------------------------------------
root=$DIR/root info=$DIR/info
export DEBCONF_SYSTEMRC=$DIR/debconf.conf DEBIAN_FRONTEND=noninteractive
package() { # copies the maintainer scripts, with their paths moved under $root
    mkdir -p "$info" "$root"/var/lib/ringkeep/{store,core} "$root"/{var/log/ringkeep,etc/ringkeep,run}
    echo key >"$root/var/lib/ringkeep/core/mtk"
    printf 'Config: configdb\nTemplates: templatedb\n\nName: configdb\nDriver: File\nFilename: %s\n\nName: templatedb\nDriver: File\nFilename: %s\n' \
        "$DIR/config.dat" "$DIR/templates.dat" >"$DEBCONF_SYSTEMRC"
    cp "$here"/deploy/package/debian/ringkeep.templates "$info"
    for name in postinst postrm; do
        sed -E "s#(^|[ =|\"])/(var|etc|run)/#\\1$root/\\2/#g" "$here/deploy/package/debian/ringkeep.$name" >"$info/ringkeep.$name" && chmod +x "$info/ringkeep.$name"
    done
    ! grep -E '(^|[^t])/(var|etc|run)/' "$info"/ringkeep.post*
}
answers_yes() { # dpkg deletes the question's text before the purge
    "$info/ringkeep.postinst" configure "" && rm "$info/ringkeep.templates" && echo SET ringkeep/destroy-keys true | debconf-communicate ringkeep | grep '^0 '
}
purge_mounted() { # purges with the data directory as a mount point
    # shellcheck disable=SC2016
    unshare -m sh -c 'mount --bind "$1" "$1" && "$2" purge && [ -d "$1" ] && [ -z "$(ls -A "$1")" ]' sh "$root/var/lib/ringkeep" "$info/ringkeep.postrm"
}
if [ "$(id -u)" -eq 0 ] && [ -x /usr/share/debconf/frontend ]; then
    t "the maintainer scripts are confined to a scratch root" package
    [ "$e2e_failed" -eq 0 ] || e2e_finish # otherwise the scripts could delete this machine's real data
    t "installation registers the purge question with debconf" answers_yes
    t "a confirmed purge deletes the keys, even on a mount point" purge_mounted
else
    skip "the purge" "it wants root and debconf"
fi
e2e_finish
