#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep dev` for an ordinary user, from a copy in the layout of the archive and from the build tree.
# shellcheck disable=SC2016 # the inner shells expand the variables
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
copy="$DIR/an archive"
install -D -t "$copy/bin" "$BUILD"/ringkeep{,-gateway}
install -D -t "$copy/libexec/ringkeep" "$BUILD"/ringkeep{d,-run}
install -D -t "$copy/lib/pkcs11" "$BUILD/libringkeep-pkcs11.so"
cp -a "$BUILD/development" "$copy/libexec/ringkeep"
chmod 755 "$DIR" && mkdir -m 777 "$DIR/tmp" "$DIR/work" && cd "$DIR/work" || exit 1
export TMPDIR=$DIR/tmp HOME=$DIR/tmp PATH=$copy/bin:$PATH
user=(prlimit --memlock=8388608)
[ "$EUID" -ne 0 ] || user+=(setpriv --reuid 65534 --regid 65534 --clear-groups)
dev() { "${user[@]}" ringkeep dev "$@" </dev/null; }
start() { # runs it in the background, with its output in $DIR/out
    : >"$DIR/out"
    "${user[@]}" ringkeep dev "$@" </dev/null >"$DIR/out" 2>&1 &
    pid=$!
}
prints() { wait_ok 30 "$1" grep -q "$1" "$DIR/out" || { cat "$DIR/out" && false; }; }
stop() {
    kill "-$1" "$pid"
    wait "$pid" 2>/dev/null
    code=$?
}
nothing_is_left() { prints_nothing ls -A "$TMPDIR" && ! find /proc/[0-9]*/exe -lname "$copy/*" 2>/dev/null | grep .; }
generate='ringkeep key create "$RINGKEEP_KEYRING" --label first --pin-file "$RINGKEEP_PIN_FILE"'
transit() { curl -fsS --noproxy '*' --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1"; }
export -f transit foreign

t "a command uses the keyring, the module, the gateway and the admin socket" refused_text 0 vault:v1: dev -- bash -ec "$generate"'
    foreign pkcs11-tool --module "$RINGKEEP_MODULE" --list-objects | grep first
    ringkeep --socket "$RINGKEEP_SOCKET" --secrets "$RINGKEEP_SECRETS" --pins pins client register other --out other
    transit keys/k {} && transit encrypt/k "{\"plaintext\": \"aGk=\"}"'
t "nothing is left after a command" nothing_is_left
t "the command keeps its arguments, directory and exit code" refused_text 42 "^$PWD partition --version 1 .* 30$" \
    dev -- sh -c 'echo "$(pwd) $*"; exit 42' sh partition --version {1..30}
t "a missing command gives 127, from the build tree" refused_text 127 'cannot run' "$BUILD/ringkeep" dev -- ./none

start -- bash -c 'trap "$0 && exit 9" TERM; echo waiting; for _ in {1..600}; do sleep 0.2; done' "$generate"
t "a command waits" prints waiting
stop TERM
t "it receives SIGTERM while the cluster still serves" is "$code" 9
start
t "a member starts" wait_ok 30 "the launcher" compgen -G "$TMPDIR/*/member/run.pid"
stop TERM
t "nothing is left after SIGTERM during the start" nothing_is_left
start --json
t "--json prints the variables" prints '"variables": {"RINGKEEP_CONF"'
stop KILL
t "nothing is left after SIGKILL" wait_ok 30 "the cleanup" nothing_is_left

kept="it's $(printf 'long%.0s' {1..30})"
start --dir "$kept"
t "without a command, it prints exports" prints '^# Ready'
t "the exports work in a shell" "${user[@]}" bash -ec "$(<"$DIR/out")"$'\n'"$generate; transit keys/k {}"
t "a directory in use is refused" refused_text 6 "another 'ringkeep dev'" dev --dir "$kept" -- true
stop TERM
t "SIGTERM stops it successfully" is "$code" 0
t "no process is left" nothing_is_left
again='transit keys/k/rotate {} && ringkeep key list dev --pin-file "$RINGKEEP_PIN_FILE"'
t "--dir keeps the keys and the token" refused_text 0 first dev --dir "$kept" -- bash -c "$again"
mv "$kept" moved && rm moved/ports
t "the directory works elsewhere and on other ports" refused_text 0 first dev --dir moved -- bash -c "$again"
t "a directory with other files is refused" refused_text 2 'holds other files' dev --dir other -- true
t "a directory that others may write is refused" refused_text 2 'others may write' dev --dir "$TMPDIR" -- true
VAULT_NAMESPACE=own t "the caller's Vault settings are removed" prints_no VAULT_NAMESPACE dev --dir moved -- env
rm "$copy/bin/ringkeep-gateway"
t "it works without the gateway's package" refused_text 0 'no gateway' \
    "${user[@]}" env PATH="$copy/bin" ringkeep dev --dir moved -- ringkeep slots
mv moved $'\xff'
t "a path that JSON cannot hold is refused" refused_text 2 'path is not UTF-8' dev --dir $'\xff' -- true
mv $'\xff' moved
rm "$copy/libexec/ringkeep/ringkeepd"
t "a member that cannot start shows why" refused_text 3 'cannot open.*ringkeepd' dev -- true
t "the error says how to keep the logs" refused_text 3 'see the logs above' dev -- true
t "an unusable directory is refused" refused_text 2 'cannot use the directory' dev --dir none/below -- true
mkdir -m 555 closed
t "a read-only directory is refused" refused_text 2 'cannot write in' dev --dir closed -- true
rm moved/secrets
t "lost passwords are not replaced" refused_text 2 'has lost the file secrets' dev --dir moved -- true
t "nothing is left after a failure" nothing_is_left
e2e_finish
