#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the everyday commands against OpenSSL and the second implementation of the file format.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
cd "$DIR" && umask 077 && mkdir out || exit 1
user() { client "$@" --pin-file "$(pin demo)"; }
object() { user --json key show demo "$1" | json 'd["object"]'; }
key=$(printf '%02x' {0..31})
echo "$key" >key.hex
second() { /usr/bin/python3 "$here/tests/lib/encrypted_file.py" "$1" "$2" "$key"; }

# -- files ----------------------------------------------------------------------------------------
t "an AES key is imported" user key import demo key.hex --type aes:256 --label aes --id 0a --extractable
t "a ChaCha20 key is imported" user key import demo key.hex --type chacha20 --label chacha --id 0b
both_ways() {
    head -c "$2" /dev/urandom >plain
    user encrypt demo "$1" --in plain --out sealed && second open "$1" <sealed >back && cmp plain back &&
        second seal "$1" <plain | user decrypt demo "$1" --out back && cmp plain back
}
t "ChaCha20 agrees with the second implementation" both_ways chacha 100
for size in 0 65535 65536 65537 200000; do t "so do $size bytes under AES" both_ways aes "$size"; done
fresh() { user encrypt demo 0a <plain >again && [ "$(tail -c 32 again | hex)" != "$(tail -c 32 sealed | hex)" ]; }
t "each file has its own key" fresh
part() { tail -c +$((125 + $1 * 65552)) "${2:-sealed}" | head -c 65552; }
bad() { refused_text 1 "$1" user decrypt demo aes --in bad --out out/file && prints_nothing ls -A out; }
for size in 20 100 124 $((124 + 65552)) 100000; do
    head -c "$size" sealed >bad
    t "a file cut at $size leaves nothing" bad 'is truncated; get a complete copy|is truncated or modified after'
done
{ head -c 124 sealed && part 1 && part 0 && part 2 && part 3; } >bad
t "nor do reordered chunks" bad modified
{ head -c 124 sealed && part 0 && part 1 again && part 2 && part 3; } >bad
t "nor a chunk of another file" bad 'after 65536 bytes'
{ cat sealed && echo; } >bad
t "nor appended data" bad modified
for at in 0:'not written by' 6:'newer format' 13:header 20:'another key' 40:'has a damaged header; get an intact copy' 100:header 500:modified; do
    cp sealed bad && flip_byte bad "${at%%:*}"
    t "nor a changed byte at ${at%%:*}" bad "${at#*:}"
done
t "a failure" refused 1 user decrypt demo --in bad --out back
t "keeps an existing file" cmp plain back
t "a wrong key is named" refused_text 1 'names another key' user decrypt demo chacha --in sealed
t "a terminal is no input" refused_text 2 'the input is missing' "$here/tests/lib/typist.py" -- "$BUILD/ringkeep" encrypt demo aes
t "a full disk is reported" refused_text 1 'no space' user encrypt demo aes --in plain --out /dev/full
t "256 MiB stream through" is "$(head -c 256M /dev/zero | user encrypt demo aes | user decrypt demo | wc -c)" 268435456

# -- versions -------------------------------------------------------------------------------------
opens() { user decrypt demo "${@:2}" --in "$1" --out back && cmp plain back; }
t "an ordinary key has no HMAC secret" refused_text 1 'has no HMAC secret' user hmac demo aes --in plain
t "a key is rotated by its id" refused_text 0 'latest_version +2' user key rotate demo 0a
t "an HMAC is made" user hmac demo aes --in plain --out mac
t "it is rotated again" user key rotate demo aes
t "the old file opens" opens sealed aes
t "the old HMAC verifies" user hmac demo aes --in plain --signature mac
t "but not with the new secret" refused 1 user hmac demo aes@3 --in plain --signature mac
t "a pipe is read only once" refused_text 1 'a pipe cannot be read again' user hmac demo aes --in <(cat plain) --signature mac
t "key show lists the versions" refused_text 0 '^3 +[0-9a-f]{32} 20' user key show demo aes
t "an unknown version" refused_text 1 "no version 4.*see 'ringkeep key show" user encrypt demo aes@4 --in plain
t "a trim needs the minimums" refused_text 2 'must both be set.*ringkeep help key config' user key trim demo aes 2
t "they are set" user key config demo aes --min-decryption 2 --min-encryption 3 --rotate-every 90d
t "the old file is refused" refused_text 1 'too old' opens sealed
t "so is an old version's id" refused_text 1 'too old' user encrypt demo "$(object aes@2)" --in plain
t "a minimum is lowered" user key config demo aes --min-decryption 1
t "and the file opens again" opens sealed
t "nothing is due" refused_text 0 'rotated: 0' user key rotate demo --if-due
t "a bad period" refused_text 2 '12h or 90d' user key config demo aes --rotate-every soon
t "a name is unique" refused_text 6 'already exists; choose another name' user key create demo aes
t "an unknown type" refused 2 user key create demo new --type des
p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" "$@"; }
t "PKCS#11 lists the versions" refused_text 0 'label: +aes@3$' p11 --login --pin "$(cat "$(pin demo)")" -O --type secrkey

# -- wrapping -------------------------------------------------------------------------------------
t "a wrapping key" user key generate demo --type aes:256 --usage wrap --label kek
t "can be rotated" user key rotate demo kek
t "a key is wrapped" user key wrap demo aes@1 --with kek --out wrapped
t "and unwrapped" user key unwrap demo --with kek --in wrapped --type aes:256 --label copy
t "the copy opens the file" opens sealed copy
t "another version does not unwrap" refused_text 1 'NAME@N' user key unwrap demo --with kek@1 --in wrapped --type aes:256
t "other keys stay inside" refused_text 1 '--extractable' user key wrap demo chacha --with kek --out wrapped
openssl genrsa -out peer.key 3072 2>/dev/null && openssl pkey -in peer.key -pubout -out peer.pub
echo "${key:0:32}" >short.hex
t "a peer's public key" user key import demo peer.pub --usage wrap --label peer
t "and a key for the peer" user key import demo short.hex --type aes:128 --label short --extractable
to_peer() { user key wrap demo short --with peer --out wrapped "$@"; }
t "a public key has no versions" refused_text 2 'is not a secret or private key' user key rotate demo "$(object peer)"
t "it must be trusted" refused_text 1 'key trust' to_peer
t "the KRSO trusts it" user key trust demo "$(object peer)"
t "it wraps" to_peer
t "also by OAEP alone" to_peer --mechanism RSA_PKCS_OAEP
t "which OpenSSL unwraps" is "$(openssl pkeyutl -decrypt -inkey peer.key -in wrapped -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 | hex)" "${key:0:32}"

# -- trimming and destroying ----------------------------------------------------------------------
t "the minimum is raised" user key config demo aes --min-decryption 3
t "a dry run" refused_text 0 'versions 1 to 2' user key trim demo aes 3 --dry-run
t "destroys nothing" refused_text 0 'aes@2' user key list demo
t "a trim" user key trim demo aes 3
t "is final" refused_text 1 trimmed opens sealed aes
t "and the key is gone" refused_text 5 'if it was trimmed or destroyed' opens sealed
t "a named key is protected" refused_text 1 'deletion allow' user key destroy demo aes
t "until that is lifted" user key config demo aes --deletion allow
t "it is destroyed" user key destroy demo aes
t "with all versions" prints_no aes user key list demo

# -- signatures and certificate requests ----------------------------------------------------------
request() {
    user key create demo "$1" --type "$1" && user sign demo "$1" --in key.hex --out signature &&
        user key rotate demo "$1" && user verify demo "$1" --in key.hex --signature signature &&
        refused 1 user verify demo "$1@2" --in key.hex --signature signature &&
        user cert request demo "$1" --subject 'CN=a.example, O=Müller\, Inc.' --san a.example --san ::1 --out csr &&
        openssl req -in csr -noout -verify 2>&1 | grep 'verify OK' &&
        is "$(openssl req -in csr -noout -pubkey)" "$(user key export-public demo "$1@2")"
}
types=(ec:P-384 ed25519 rsa:2048)
openssl list -signature-algorithms | grep -q ML-DSA && types+=(ml-dsa:44)
for type in "${types[@]}"; do t "$type: old signatures verify, and OpenSSL accepts the CSR" request "$type"; done
t "with its subject" refused_text 0 'O=Müller, Inc., CN=a.example' openssl req -in csr -noout -subject -nameopt utf8
t "and names" refused_text 0 'DNS:a.example, IP Address:0:0:0:0:0:0:0:1' openssl req -in csr -noout -text
t "a secret key has no CSR" refused_text 1 'cert request: the type of key' user cert request demo kek --subject /CN=a
if [ "${#types[@]}" -gt 3 ]; then
    t "an ML-DSA pair" user key generate demo --type ml-dsa:44 --label half
    t "loses its public key" user key destroy demo "$(user key list demo | awk '$2 == "public" && $4 == "half" { print $1 }')"
    t "and has no CSR" refused_text 5 'needs exactly one public key' user cert request demo half --subject /CN=a
fi
t "a bad subject" refused 2 user cert request demo ed25519 --subject /C=Germany
t "a bad name" refused 2 user cert request demo ed25519 --subject /CN=a --san IP:a.example
t "RSA encrypts a file" user encrypt demo rsa:2048 --in plain --out sealed
t "and decrypts it" opens sealed
t "a signing key does not" refused_text 1 'cannot encrypt files' user encrypt demo ed25519 --in plain

# -- hmac and random ------------------------------------------------------------------------------
t "an HMAC key is imported" user key import demo key.hex --type hmac:256 --label mac --id 0c
t "its HMAC is OpenSSL's" is "$(user hmac demo mac --in plain)" "$(openssl dgst -sha256 -mac HMAC -macopt "hexkey:$key" -binary plain | hex)"
t "random prints hex" refused_text 0 '^[0-9a-f]{64}$' client random
t "that differs" test "$(client --json random 16)" != "$(client --json random 16)"
t "or base64" is "$(client random 100000 --format base64 | base64 -d | wc -c)" 100000
t "a bad count" refused 2 client random 1x

# -- a Crypto User --------------------------------------------------------------------------------
echo 'first password' >first && echo 'second password' >cu
cu() { client "$@" --role cu --pin-file cu; }
t "a CU is created" user role set demo cu --new-pin-file first
t "with its own password" client keyring passwd demo --role cu --pin-file first --new-pin-file cu
t "it uses named keys" cu decrypt demo rsa:2048 --in sealed --out back
t "but does not rotate" refused_text 1 'role' cu key rotate demo ed25519
t "or configure them" refused_text 1 'role' cu key config demo ed25519 --deletion allow
public=$(user key list demo | awk '$2 == "public" && $4 == "rsa:2048@2" { print $1 }')
t "or remove their public keys" refused_text 1 'role' cu key destroy demo "$public"
e2e_finish
