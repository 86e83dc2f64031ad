#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Imports that are refused, killed, or overtaken by another client and an SMK rollover. At first the limit of a transaction is
# lowered, so that each object is a write of its own, as in a large file.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/entries.sh
. "$here/tests/lib/entries.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
umask 077
printf changeit >pass
entry='certificate,private key,public key'
new_entry() { issue "$1-ca" 9 root && issue "$1" 5 "$1-ca" && cat "$1.key" "$1.crt" "$1-ca.crt" >"$1.pem"; }
issue root 900
export RINGKEEP_TEST_TRANSACTION_WRITES=0

# -- the Crypto User --
cu_refused() { stores_nothing 1 "$1" ring "${@:2}" --role cu; }
new_entry web && new_key spare
t "a CU is created" add_crypto_user
t "the KRCO imports an entry" ring key import web.pem
{ openssl req -x509 -key spare.key -subj /CN=good &&
    openssl req -x509 -key root.key -subj "$(printf '/OU=%060d' {1..70})"; } >long.pem
t "a bundle with an overlong subject stores nothing" cu_refused 'nothing was stored' cert import long.pem
{ openssl pkey -in spare.key -pubout && openssl genrsa 512 | openssl pkey -pubout; } >weak.pem
t "a file with a weak second public key stores nothing" cu_refused 'nothing was stored' key import weak.pem
for name in spare root; do openssl pkey -in $name.key -pubout; done >two.pem
t "a key takes the label of a file's second public key" make_key two-2
t "that file stores nothing" cu_refused 'another key has this label' key import two.pem
t "the CU imports it under free labels" ring key import two.pem --label free --role cu
openssl req -x509 -key web-ca.key -subj /CN=web-ca -CA root.crt -CAkey root.key -addext basicConstraints=CA:FALSE -out demoted.crt
t "the CU cannot replace an intermediate with a leaf" cu_refused 'as the KRCO .--role krco' cert import demoted.crt --replace
issue peer 5 root
t "the KRCO stores a peer's certificate" ring cert import peer.crt
new_key peer && issue peer 9 root
t "the CU cannot replace it with that of another key" cu_refused 'as the KRCO .--role krco' cert import peer.crt --label peer --replace
t "the KRCO can" ring cert import peer.crt --label peer --replace
new_key web-ca && issue web-ca 9 root && issue web 9 web-ca && cat web.crt web-ca.crt >chain.pem
t "the CU renews a leaf whose issuer has a new key" ring cert import chain.pem --replace --role cu
t "the new leaf is served" serves web
t "the issuer's old certificate stays" has web-ca certificate,certificate

if ! command -v gdb >/dev/null; then
    skip "interrupted imports" "gdb is not installed"
    e2e_finish
    exit
fi
# stopped N ACTION VERB ARGUMENTS...: runs `key VERB`, and a gdb command before its Nth request for a new object. Single writes are
# counted from the end of the transaction that proves too large.
stopped() {
    local start=main
    [ -z "${RINGKEEP_TEST_TRANSACTION_WRITES:-}" ] || start=client_staging_end
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 gdb -nx -batch -readnever -return-child-result \
        -iex 'set debuginfod enabled off' -ex 'handle SIGPIPE nostop' -ex "tbreak $start" -ex run \
        -ex 'break client_ops_begin_write' -ex "ignore 2 $(($1 - 1))" -ex continue -ex "$2" -ex delete -ex continue \
        --args "$BUILD/ringkeep" key "$3" demo "${@:4}" --pin-file "$(pin demo)" 2>&1
}
killed() { stopped "$1" kill "${@:2}" >gdb.out; cat gdb.out; grep -q 'killed]' gdb.out; }

# -- killed imports; the first request for each private or secret key stores nothing --
resumes() { # N CLASSES ISSUER: what is stored at that point
    new_entry "k$1" && killed "$1" import "k$1.pem" && has "k$1" "$2" && has "k$1-ca" "$3" &&
        ring key import "k$1.pem" && has "k$1" "$entry" && has "k$1-ca" certificate
}
t "an import resumes before the public key" resumes 2 '' ''
t "an import resumes before the issuer" resumes 3 'public key' ''
t "an import resumes before the leaf" resumes 4 'public key' certificate
t "an import resumes before the private key" resumes 5 'certificate,public key' certificate

keystore() { foreign keytool -J-XX:TieredStopAtLevel=1 -storetype PKCS12 -storepass:file pass -keystore "$@"; }
new_keystore() {
    keystore "$1" -genkeypair -keyalg EC -alias "$2" -dname CN=one && keystore "$1" -genseckey -keyalg AES -keysize 256 -alias data &&
        keystore "$1" -genseckey -keyalg HmacSHA256 -keysize 256 -alias mac
}
java_renews() {
    printf 'name = hsm\nlibrary = %s\nslotListIndex = 0\n' "$BUILD/libringkeep-pkcs11.so" >p11.cfg
    new_entry java && ring key import java.pem && issue java 8 java-ca && cat java.crt java-ca.crt root.crt >reply.pem &&
        RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign keytool -importcert -noprompt -alias java -file reply.pem -keystore NONE \
            -storetype PKCS11 -addprovider SunPKCS11 -providerArg p11.cfg -storepass:file "$(pin demo)"
}
if command -v keytool >/dev/null; then
    t "a keystore with secret keys is written" new_keystore java.p12 release
    t "another has different secret keys with the same aliases" new_keystore other.p12 upload
    t "the import is killed after one secret key" killed 6 import java.p12 --file-pin-file pass
    t "only the first secret key is stored" is "$(classes data),$(classes mac)" 'secret key,'
    t "the other keystore does not pass for the same" stores_nothing 6 "label 'data'" ring key import other.p12 --file-pin-file pass
    t "repeating the import completes it" refused_text 0 'already had' ring key import java.p12 --file-pin-file pass
    t "each object is stored once" is "$(classes data),$(classes mac),$(classes release)" "secret key,secret key,$entry"
    t "a third import is a duplicate" stores_nothing 6 'already contains' ring key import java.p12 --file-pin-file pass
    t "keytool renews a certificate" java_renews
    t "the entry then has two CKA_IDs" is "$(objects | jq -r 'select(.label == "java").id' | sort -u | wc -l)" 2
    t "a copy of the key takes the public key's CKA_ID" ring key import java.key --label borrower
    t "the label is then ambiguous" stores_nothing 2 'matches several keys' ring key destroy java
    t "the copy is destroyed" ring key destroy borrower
    t "the label then selects the entry" ring key destroy java
    t "nothing of the entry is left" has java ''
else
    skip "keystores with secret keys" "keytool is not installed"
fi

wraps() {
    renew_demo private_wrap=1 && admin m1 keyring delete demo destroy --confirm demo "${co[@]}" || return
    ring key create --type aes:256 --usage wrap --label kek && ring key create --type ec:P-256 --extractable --label original &&
        ring key wrap original --with kek --out wrapped
}
unwrap=(unwrap --with kek --in wrapped --type ec:P-256)
t "a private key is wrapped" wraps
is_pair() { has "$1" 'private key,public key' && is "$(objects | jq -r --arg l "$1" 'select(.label == $l).id' | uniq | wc -l)" 1; }
unwrap_resumes() { # N CLASSES LABEL [OPTIONS...]
    local command=("${unwrap[@]}" ${3:+--label "$3"} "${@:4}")
    killed "$1" "${command[@]}" && has "$3" "$2" && ring key "${command[@]}" && is_pair "$3"
}
t "unwrapping resumes before the public key" unwrap_resumes 2 '' early
t "unwrapping resumes before the private key" unwrap_resumes 3 'public key' copy
t "it resumes with a chosen CKA_ID" unwrap_resumes 3 'public key' chosen --id 77
t "it resumes without a label" unwrap_resumes 3 'public key' ''
t "the key is unwrapped again without a label" ring key "${unwrap[@]}"
t "the two copies have different CKA_IDs" is "$(objects | jq -r 'select(.label == "").id' | sort -u | wc -l)" 2
t "a repeat under a label is a duplicate" stores_nothing 6 'already contains' ring key "${unwrap[@]}" --label copy
t "the wrong type stores nothing" stores_nothing 1 'check --type' ring key unwrap --with kek --in wrapped --type rsa:2048
t "one of four unwrappings succeeds" ends_with '0 6 6 6' ring key "${unwrap[@]}" --label raced
t "they have stored one pair" is_pair raced

# -- overtaken clients --
overtaken() { # N FUNCTION VERB ARGUMENTS...: calls FUNCTION with VERB and ARGUMENTS meanwhile, and returns the slow client's exit code
    local slow code=0
    rm -f waiting go && mkfifo go
    stopped "$1" 'shell touch waiting && timeout 120 cat go' "${@:3}" &
    slow=$!
    wait_ok 30 "the breakpoint" test -e waiting && "${@:2}" || code=99
    timeout 10 tee go </dev/null
    wait $slow || code=$((code + $?))
    return $code
}
renamed() { ring key "$@" --label fast; }
new_entry slow
t "another client takes the key under another label" refused_text 6 'is kept for it' overtaken 5 renamed import slow.pem
t "that key keeps its public key and chain" is "$(classes slow),$(classes slow-ca)" 'certificate,public key,certificate'
same_key() { ring key "$@"; }
other_key() { refused_text 6 'already contains' ring key create --type ec:P-256 --label "${*: -1}"; }
t "the same key overtakes an unwrapping" refused_text 6 'already contains' overtaken 3 same_key "${unwrap[@]}" --label same_key
t "another key cannot take an unwrapping's label" overtaken 3 other_key "${unwrap[@]}" --label other_key
for rival in same_key other_key; do t "only one pair is left after $rival" is_pair $rival; done

# -- an unwrapping key that needs approval --
unset RINGKEEP_TEST_TRANSACTION_WRITES
new_approver alice
t "the unwrapping key gets a rule" po m1 approval rule key 1 alice.pub demo "$(object_id kek secret)"
approve() { asks ring key "${unwrap[@]}" --label "$1" && has "$1" '' && vote approve alice; }
t "an unwrapping is approved" approve agreed
t "one approval is enough" ring key "${unwrap[@]}" --label agreed
t "it has stored a pair" is_pair agreed
t "another unwrapping is approved" approve cut
loses_public_key() { ring key "${unwrap[@]}" --label cut && ring key destroy "$(object_id cut public)" && has cut 'private key'; }
t "its public key is lost" loses_public_key
t "repeating it adds the public key" refused_text 6 'added the missing public key' ring key "${unwrap[@]}" --label cut
t "the pair is complete" is_pair cut

# -- transactions --
echo another-first-password >initial
t "the CU is created again" ring role set cu --new-pin-file initial
t "it changes its password" client keyring password demo --role cu --pin-file initial --new-pin-file "$(pin demo)"
t "a CU's refused bundle still stores nothing" cu_refused 'nothing was stored' cert import long.pem
t "a third unwrapping is approved" approve whole
t "it is killed after the private key" killed 2 "${unwrap[@]}" --label whole
t "it has stored nothing, and is approved again" approve whole
t "that approval is enough" ring key "${unwrap[@]}" --label whole
t "the whole pair is stored" is_pair whole

# -- rollovers --
# The first key must stay under the old SMK. So a restart ends all logins, and the next login first reseals deleted keys.
delete_keys() {
    krso --policy key_grace_days=1 || return
    for _ in {1..60}; do make_key ballast && ring key destroy ballast || return; done
}
t "the keyring has many deleted keys" delete_keys
across_rollover() {
    ring key "$@" && stop_member m1 && start_member m1 && wait_ok 20 m1 member_is m1 sealed &&
        admin m1 cluster unseal "${co[@]}" && wait_ok 20 m1 member_is m1 authorized &&
        start && finish && reaches keyrings_waiting 1
}
openssl rand -out secret.bin 32
t "a rollover separates two creations" overtaken 1 across_rollover create --label once --type ec:P-256 --if-absent
t "they have created one key" has once 'private key,public key'
t "a rollover separates two imports" refused_text 6 'already contains' overtaken 1 across_rollover import secret.bin --type aes:256
t "they have stored one key" has secret 'secret key'
t "another rollover starts" start
t "four replicas create a key during it" ends_with '0 0 0 0' ring key create --label during --type ec:P-256 --if-absent
t "the replicas have created one key" has during 'private key,public key'
e2e_finish
