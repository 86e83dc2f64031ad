# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Common setup for the scripts in tests/clients. Each script runs once per side (Ringkeep and SoftHSM) with:
#   MODULE         the PKCS#11 module
#   TOKEN          the label of a fresh token
#   PIN_FILE       the user's PIN (SO_PIN_FILE has the SO's), with no trailing newline
#   STATE          the directory that the module reads, for applications that switch users
#   WORK           an empty working directory
#   BUILD          the directory of the command `ringkeep`
#   HERE           tests/clients
#   PORT           the first of ten reserved ports on 127.0.0.1
# It prints `ok NAME` or `not ok NAME` for each check, with the same names on both sides.
# shellcheck source=tests/lib/tally.sh
. "$HERE/../lib/tally.sh"
cd "$WORK" || exit 2
PIN=$(cat "$PIN_FILE")
SO_PIN=$(cat "$SO_PIN_FILE")
export PIN SO_PIN
# Runs a command with a timeout that is long enough for a busy machine.
within() { timeout -k 5 120 "$@"; }

# Background processes, which are killed when the script exits.
pids=()
client_end() {
    local pid
    for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null; done
    for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null; done
}
trap client_end EXIT
# until_true COMMAND...: retries the command until it succeeds, for at most a minute.
until_true() {
    local end=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || return 1
        sleep 0.1
    done
}
# await_start_signal READY_FILE: creates the file, then waits until kills.sh starts all applications' load.
await_start_signal() {
    local end=$((SECONDS + 600))
    touch "$1"
    until [ -e "$(dirname "$1")/kills.go" ]; do [ "$SECONDS" -lt "$end" ] || return 1; sleep 0.2; done
}
listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

p11tool_uri() { printf 'pkcs11:token=%s' "$TOKEN"; }
# key_uri LABEL: prints the private key's URI for OpenSSL's engine.
key_uri() { printf 'pkcs11:token=%s;object=%s;type=private;pin-source=file:%s' "$TOKEN" "$1" "$PIN_FILE"; }
tool() { within pkcs11-tool --module "$MODULE" --token-label "$TOKEN" "$@"; }
user() { tool --login --pin env:PIN "$@"; }
# pair TYPE LABEL ID: generates a key pair in the PKCS#11 token.
pair() { user --keypairgen --key-type "$1" --label "$2" --id "$3"; }
# The sections of openssl.cnf that define certificate requests and extensions.
requests="[req]
distinguished_name = dn
x509_extensions = ca
[dn]
[ca]
basicConstraints = critical,CA:true
keyUsage = critical,keyCertSign,cRLSign,digitalSignature
[server]
basicConstraints = critical,CA:false
subjectAltName = DNS:localhost"
engine=$(find /usr/lib -name pkcs11.so -path '*engines-3*' 2>/dev/null | head -n 1)
# Writes an openssl.cnf that loads the pkcs11 engine.
write_openssl_conf() {
    cat >openssl.cnf <<END
openssl_conf = init
[init]
engines = engines
[engines]
pkcs11 = pkcs11
[pkcs11]
engine_id = pkcs11
dynamic_path = $engine
MODULE_PATH = $MODULE
init = 1
$requests
END
}
# shellcheck disable=SC2034 # read by provider.sh and nginx_lib.sh
provider=$(find /usr/lib -name pkcs11.so -path '*ossl-modules*' 2>/dev/null | head -n 1)
# write_provider_conf FILE [LINES]: writes an openssl.cnf that loads the pkcs11 provider (Debian 13 and later).
write_provider_conf() {
    local quirks="" # SoftHSM crashes if it is finalized at exit
    [[ $MODULE != *softhsm* ]] || quirks="pkcs11-module-quirks = no-deinit no-operation-state"
    printf '\n' | cat "$PIN_FILE" - >pin # the provider requires a trailing newline
    cat >"$1" <<END
openssl_conf = init
[init]
providers = providers
[providers]
default = usual
pkcs11 = pkcs11
[usual]
activate = 1
[pkcs11]
activate = 1
pkcs11-module-path = $MODULE
pkcs11-module-encode-provider-uri-to-pem = true
$quirks
${2:-}
$requests
END
}
# The provider binds a module to the allocator of the C library, which crashes SoftHSM in a program with jemalloc.
# shellcheck disable=SC2034 # read by bind.sh and haproxy.sh
if [[ $MODULE == *softhsm* ]]; then preload=$MODULE; else preload=${LD_PRELOAD:-}; fi
# uri LABEL [TYPE]: prints an object's URI for the provider.
uri() { printf 'pkcs11:token=%s;object=%s;type=%s' "$TOKEN" "$1" "${2:-private}"; }
ssl() { within env OPENSSL_CONF="$WORK/openssl.cnf" openssl "$@"; }
self_signed() { # LABEL OUT
    ssl req -new -x509 -engine pkcs11 -keyform engine -key "$(key_uri "$1")" -subj "/CN=localhost" -addext subjectAltName=DNS:localhost -days 30 -out "$2"
}
