#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the everyday commands against OpenSSL and the second implementation of the file format.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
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
t "ChaCha20 file encryption agrees with the independent implementation" both_ways chacha 100
for size in 0 65535 65536 65537 200000; do t "AES file encryption of $size bytes agrees with the independent implementation" both_ways aes "$size"; done
fresh() { user encrypt demo 0a <plain >again && [ "$(tail -c 32 again | hex)" != "$(tail -c 32 sealed | hex)" ]; }
t "encrypting a file twice gives different ciphertexts" fresh
part() { tail -c +$((125 + $1 * 65552)) "${2:-sealed}" | head -c 65552; }
bad() { refused_text 1 "$1" user decrypt demo aes --in bad --out out/file && prints_nothing ls -A out; }
for size in 20 100 124 $((124 + 65552)) 100000; do
    head -c "$size" sealed >bad
    t "a file truncated to $size bytes is refused and leaves no output" bad 'is truncated; get a complete copy|is truncated or modified after'
done
{ head -c 124 sealed && part 1 && part 0 && part 2 && part 3; } >bad
t "a file with reordered chunks is refused and leaves no output" bad modified
{ head -c 124 sealed && part 0 && part 1 again && part 2 && part 3; } >bad
t "a file with a chunk of another file is refused and leaves no output" bad 'after 65536 bytes'
{ cat sealed && echo; } >bad
t "a file with appended data is refused and leaves no output" bad modified
for at in 0:'not written by' 6:'newer format' 13:header 20:'another key' 40:'has a damaged header; get an intact copy' 100:header 500:modified; do
    cp sealed bad && flip_byte bad "${at%%:*}"
    t "a file with a changed byte at ${at%%:*} is refused and leaves no output" bad "${at#*:}"
done
t "decrypting a damaged file over an existing file fails" refused 1 user decrypt demo --in bad --out back
t "a failed decryption keeps the existing output file" cmp plain back
t "decrypt reports that the file names another key" refused_text 1 'names another key' user decrypt demo chacha --in sealed
t "encrypt does not read its input from a terminal" refused_text 2 'the input is missing' "$here/tests/lib/typist.py" -- "$BUILD/ringkeep" encrypt demo aes
t "a full disk is reported" refused_text 1 'no space' user encrypt demo aes --in plain --out /dev/full
t "256 MiB stream through encrypt and decrypt" is "$(head -c 256M /dev/zero | user encrypt demo aes | user decrypt demo | wc -c)" 268435456

# -- versions -------------------------------------------------------------------------------------
opens() { user decrypt demo "${@:2}" --in "$1" --out back && cmp plain back; }
t "an ordinary key has no HMAC secret" refused_text 1 'has no HMAC secret' user hmac demo aes --in plain
t "a key is rotated by its id" refused_text 0 'latest_version +2' user key rotate demo 0a
t "an HMAC is made" user hmac demo aes --in plain --out mac
t "the key is rotated again" user key rotate demo aes
t "a file encrypted before the rotation still decrypts" opens sealed aes
t "an HMAC made before the rotation still verifies" user hmac demo aes --in plain --signature mac
t "the old HMAC does not verify with the new key version" refused 1 user hmac demo aes@3 --in plain --signature mac
t "verifying an old HMAC reports that a pipe cannot be read twice" refused_text 1 'a pipe cannot be read again' user hmac demo aes --in <(cat plain) --signature mac
t "key show lists the versions" refused_text 0 '^3 +[0-9a-f]{32} 20' user key show demo aes
t "an unknown key version is refused" refused_text 1 "no version 4.*see 'ringkeep key show" user encrypt demo aes@4 --in plain
t "key trim requires both minimum versions to be set" refused_text 2 'must both be set.*ringkeep help key config' user key trim demo aes 2
t "the minimum versions and the rotation period are set" user key config demo aes --min-decryption 2 --min-encryption 3 --rotate-every 90d
t "a file below the minimum decryption version is refused" refused_text 1 'too old' opens sealed
t "the object id of a version below the minimum cannot encrypt" refused_text 1 'too old' user encrypt demo "$(object aes@2)" --in plain
t "the minimum decryption version is lowered" user key config demo aes --min-decryption 1
t "the old file decrypts again after the minimum is lowered" opens sealed
t "key rotate --if-due rotates nothing before the period ends" refused_text 0 'rotated: 0' user key rotate demo --if-due
t "an invalid rotation period is refused" refused_text 2 '12h or 90d' user key config demo aes --rotate-every soon
t "a duplicate key name is refused" refused_text 6 'already exists; choose another name' user key create demo aes
t "an unknown key type is refused" refused 2 user key create demo new --type des
p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" "$@"; }
t "PKCS#11 lists the versions" refused_text 0 'label: +aes@3$' p11 --login --pin "$(cat "$(pin demo)")" -O --type secrkey

# -- wrapping -------------------------------------------------------------------------------------
t "a wrapping key is generated" user key create demo --type aes:256 --usage wrap --label kek
t "a wrapping key can be rotated" user key rotate demo kek
t "a retired version is not wrapped" refused_text 1 'below a minimum version' user key wrap demo aes@1 --with kek --out wrapped
t "its minimum is lowered" user key config demo aes --min-encryption 0
t "a key is wrapped" user key wrap demo aes@1 --with kek --out wrapped
t "the minimum is raised again" user key config demo aes --min-encryption 3
t "the wrapped key is unwrapped" user key unwrap demo --with kek --in wrapped --type aes:256 --label copy
t "the unwrapped copy decrypts the file" opens sealed copy
t "unwrapping with another version of the wrapping key fails" refused_text 1 'NAME@N' user key unwrap demo --with kek@1 --in wrapped --type aes:256
t "a non-extractable key cannot be wrapped" refused_text 1 '--extractable' user key wrap demo chacha --with kek --out wrapped
openssl genrsa -out peer.key 3072 2>/dev/null && openssl pkey -in peer.key -pubout -out peer.pub
echo "${key:0:32}" >short.hex
t "a peer's public key is imported for wrapping" user key import demo peer.pub --usage wrap --label peer
t "an extractable key is imported to send to the peer" user key import demo short.hex --type aes:128 --label short --extractable
to_peer() { user key wrap demo short --with peer --out wrapped "$@"; }
t "a public key cannot be rotated" refused_text 2 'is not a secret or private key' user key rotate demo "$(object peer)"
t "an untrusted public key cannot wrap" refused_text 1 'key trust' to_peer
t "the KRSO trusts the peer's public key" user key trust demo "$(object peer)"
t "the trusted public key wraps a key" to_peer
t "the trusted public key wraps with plain RSA-OAEP" to_peer --mechanism RSA_PKCS_OAEP
t "OpenSSL unwraps the OAEP-wrapped key" is "$(openssl pkeyutl -decrypt -inkey peer.key -in wrapped -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 | hex)" "${key:0:32}"

# -- trimming and destroying ----------------------------------------------------------------------
t "the minimum decryption version is raised" user key config demo aes --min-decryption 3
t "key trim --dry-run lists the versions to destroy" refused_text 0 'versions 1 to 2' user key trim demo aes 3 --dry-run
t "key trim --dry-run destroys nothing" refused_text 0 'aes@2' user key list demo
t "old key versions are trimmed" user key trim demo aes 3
t "a file of a trimmed version no longer decrypts" refused_text 1 trimmed opens sealed aes
t "decrypting without a key name reports that the key may have been trimmed" refused_text 5 'if it was trimmed or destroyed' opens sealed
t "a named key is protected against deletion" refused_text 1 'deletion allow' user key destroy demo aes
t "key config allows deletion" user key config demo aes --deletion allow
t "the named key is destroyed" user key destroy demo aes
t "destroying a named key removes all its versions" prints_no aes user key list demo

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
t "the CSR has the requested subject" refused_text 0 'O=Müller, Inc., CN=a.example' openssl req -in csr -noout -subject -nameopt utf8
t "the CSR has the requested alternative names" refused_text 0 'DNS:a.example, IP Address:0:0:0:0:0:0:0:1' openssl req -in csr -noout -text
t "a CSR for a secret key is refused" refused_text 1 'cert request: the type of key' user cert request demo kek --subject /CN=a
if [ "${#types[@]}" -gt 3 ]; then
    t "an ML-DSA key pair is generated" user key create demo --type ml-dsa:44 --label half
    t "the ML-DSA public key is destroyed" user key destroy demo "$(user key list demo | awk '$2 == "public" && $4 == "half" { print $1 }')"
    t "a CSR for an ML-DSA key without its public key is refused" refused_text 5 'needs exactly one public key' user cert request demo half --subject /CN=a
fi
t "cert request refuses an invalid subject" refused 2 user cert request demo ed25519 --subject /C=Germany
t "cert request refuses an invalid alternative name" refused 2 user cert request demo ed25519 --subject /CN=a --san IP:a.example
t "RSA encrypts a file" user encrypt demo rsa:2048 --in plain --out sealed
t "RSA decrypts the file" opens sealed
t "a signing key cannot encrypt files" refused_text 1 'cannot encrypt files' user encrypt demo ed25519 --in plain

# -- hmac and random ------------------------------------------------------------------------------
t "an HMAC key is imported" user key import demo key.hex --type hmac:256 --label mac --id 0c
t "the HMAC matches OpenSSL's" is "$(user hmac demo mac --in plain)" "$(openssl dgst -sha256 -mac HMAC -macopt "hexkey:$key" -binary plain | hex)"
t "random prints hex" refused_text 0 '^[0-9a-f]{64}$' client random
t "two calls of random give different output" test "$(client --json random 16)" != "$(client --json random 16)"
t "random prints base64" is "$(client random 100000 --format base64 | base64 -d | wc -c)" 100000
t "random refuses an invalid count" refused 2 client random 1x

# -- a Crypto User --------------------------------------------------------------------------------
echo 'first password' >first && echo 'second password' >cu
cu() { client "$@" --role cu --pin-file cu; }
t "a CU is created" user role set demo cu --new-pin-file first
t "the CU changes its first password" client keyring password demo --role cu --pin-file first --new-pin-file cu
t "the CU can use named keys" cu decrypt demo rsa:2048 --in sealed --out back
t "the CU cannot rotate named keys" refused_text 1 'role' cu key rotate demo ed25519
t "the CU cannot configure named keys" refused_text 1 'role' cu key config demo ed25519 --deletion allow
public=$(user key list demo | awk '$2 == "public" && $4 == "rsa:2048@2" { print $1 }')
t "the CU cannot destroy the public key of a named key" refused_text 1 'role' cu key destroy demo "$public"
e2e_finish
