#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Searches for the signatures of `openssl ca` and of a busy CA that issues COUNT certificates, and after a rollback and a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/audit_encryption.sh
. "$here/tests/lib/audit_encryption.sh"
# shellcheck source=tests/lib/audit_signed.sh
. "$here/tests/lib/audit_signed.sh"
t "three members are up" up
cd "$DIR" && mkdir -p pki/newcerts || exit 1
export RINGKEEP_CONF=$DIR/client/ringkeep.conf PKCS11_MODULE_PATH=$BUILD/libringkeep-pkcs11.so
t "the keyring allows raw RSA" krso --policy raw_rsa=1
t "the emptied keyring gets a password" user keyring password demo --new-pin-file "$(pin co)"
cp "$(pin co)" "$(pin demo)"

# -- openssl ca --
printf '%s\n' '[ca]' default_ca=own '[own]' database=pki/index.txt new_certs_dir=pki/newcerts serial=pki/serial policy=names \
    default_days=9 default_crl_days=9 unique_subject=no '[names]' commonName=supplied >ca.cnf
: >pki/index.txt && echo 80 >pki/serial
openssl req -new -newkey ed25519 -nodes -keyout web.key -subj /CN=web -out web.csr 2>/dev/null
tr -d '\n' <"$(pin demo)" >engine.pin
uri() { echo "pkcs11:token=demo;object=$1;type=private;pin-source=file:$DIR/engine.pin"; }
ca() { foreign openssl ca -batch -config ca.cnf -engine pkcs11 -keyform engine -cert "pki/$1.crt" -keyfile "$(uri "$1")" "${@:2}"; }
t "two CAs have marked keys" eval 'make_ca ec ec:P-256 && make_ca rsa rsa:2048'
t "ECDSA signs a digest that is longer than its curve" ca ec -md sha512 -in web.csr
t "RSA signs a DigestInfo" ca rsa -md sha384 -in web.csr
t "RSA signs with PSS" ca rsa -md sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32 -in web.csr
t "a revocation list is signed" ca ec -md sha256 -gencrl -out pki/crl.pem
t "a request is signed" user cert request demo ec --subject /CN=ec --out pki/ec.csr
t "an OCSP response is signed" foreign openssl ocsp -index pki/index.txt -CA pki/ec.crt -rsigner pki/ec.crt \
    -rkey "org.openssl.engine:pkcs11:$(uri ec)" -issuer pki/ec.crt -serial 128 -respout pki/ocsp.der -noverify
t "each is found" field '", ".join(x["kind"] + x.get("serial", "") for x in d["documents"] if x["verdict"] == "signed")' \
    'certificate80, certificate81, certificate82, revocation list, request, OCSP response' \
    --signed pki/newcerts --signed pki/crl.pem --signed pki/ec.csr --signed pki/ocsp.der
t "the CA's directory explains every signature" search --known pki

# -- a busy CA --
t "a third CA has an Ed25519 key, which the engine could not have listed" make_ca ed ec:Ed25519
busy() { foreign python3 "$here/tests/e2e/audit/audit_signed.py" "$PKCS11_MODULE_PATH" "$(pin demo)" ed pki/ed.crt "$@"; }
busy "${COUNT:-10000}" >>pki/bundle.pem &
signer=$!
t "the CA is at work" wait_ok 30 "a certificate" test -s pki/bundle.pem
t "a search during that work has no gap" gaps ''
wait "$signer"
t "every certificate was issued" is "$?" 0
t "each has a record" search --signed pki/bundle.pem
began=$SECONDS
t "together they explain every record" search --known pki
echo "# that search took $((SECONDS - began)) s"
t "a copy of the key signs" eval 'busy 1 copy >rogue.crt'
t "a search for the original lists that signature" refused_text 8 'Unexplained: [1-9] of' \
    user --socket m1/ctl/admin.sock audit search --known pki keyring=demo key=ed
mv rogue.crt pki

head -c 256 /dev/zero | tr '\0' x >pki/block
t "raw RSA signs a block" user sign demo rsa --mechanism RSA_X_509 --in pki/block --out sig
t "that block could hide any document" says 3 'raw RSA' --signed web.csr

# -- a log that is rolled back, first with its exported files and then without them --
clients_at m2 m3
sign_at() { "$BUILD/ringkeep" --config "$(at "$1")" sign demo ec --in "$2" --out sig --pin-file "$(pin demo)"; }
has_ended_log() { admin m1 audit heads | grep -q "^$1 .* ended "; }
for m in m3 m2; do
    echo "lost at $m" >lost && echo "later at $m" >later
    t "$m stops" stop_member $m
    cp -a $m/core/audit log.$m && cp -a $m/audit files.$m
    start_member $m
    t "$m returns" wait_ok 60 "$m" member_is $m authorized
    t "$m signs" sign_at $m lost
    t "its log shows that" says 0 "member=$m" --signed lost
    t "$m stops again" stop_member $m
    cp -a log.$m $m/core/audit
    [ $m = m2 ] || { rm -r $m/audit && mv files.$m $m/audit; }
    start_member $m
    t "$m begins a new log" wait_ok 60 "the head" has_ended_log $m
    t "$m serves" wait_ok 60 "$m" member_is $m authorized
    t "$m signs again" sign_at $m later
    t "the new log is searched" says 0 "member=$m" --signed later
    t "the rollback is a gap" says 3 "INCOMPLETE until [^ ]* $m: log" --signed web.csr
    [ $m = m2 ] || t "a later period has no gap" gaps '' after=2999
done
t "the lost signature is not denied" says 3 unknown --signed - <<<"lost at m3"
t "the files that remained still show theirs" says 0 member=m2 --signed lost
t "those files have diverged, which no period excuses" gaps unverified after=2999

# -- a restore --
t "a recovery key is created" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "a backup is created" admin m1 backup create --out backup
for m in m3 m2 m1; do stop_member $m; done
t "a fourth member is initialized" new_member 4
t "it restores the backup" admin m4 backup restore backup --share shares/share-1.txt --so-pin-file "$(pin so-m1)"
AT="m4" t "earlier signatures are not denied" says 3 'the cluster was restored from a backup' --signed pki/ec.crt
AT="m4"
t "the earlier members' gaps end at the restore" field 'len({g["until"] for g in d["gaps"] if g["reason"] in ("missing", "restored")})' 1 --known pki
t "the keys are not called unmarked" says 3 'a mark can be older' --known pki
clients_at m4
t "a restored key signs" sign_at m4 pki/block
t "a later period has no gap, and the marking has no time" says 0 'marked at an unknown time, first recorded 2' --known pki after=2999
