#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An output never replaces another file of its command, and "-" never becomes a file. The unit test cli_outputs tries
# every command and option; this script checks what real commands leave on disk.
# shellcheck disable=SC2094 # reading and writing one file is the subject
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
user() { client "$@" --pin-file user.pin; }
keeps() { # keeps FILE COMMAND...: the command is refused because of FILE, which stays as it was
    cp "$1" before && refused_text 6 'is also .* nothing was written' "${@:2}" && cmp before "$1"
}
into() { "${@:2}" >"$1"; }
onto() { "${@:2}" >>"$1"; }
over() { "${@:2}" 1<>"$1"; }
cp -p "$(pin demo)" user.pin
po=(--po-pin-file "$(pin po)")
head -c 100000 /dev/urandom | tee original >data
t "a keyring allows masking" admin m1 keyring create own --policy private_masking=1 --co-pin-file "$(pin co)" --password-pin-file "$(pin po)"
t "the client may use it" admin m1 keyring assign own demo-client "${po[@]}"
t "its first password is changed" client keyring password own --pin-file "$(pin po)" --new-pin-file user.pin
t "a signing key is created" user key create own --label sign
t "a named key is created" user key create own named

t "sign keeps its input" keeps data user sign own sign --in data --out data
t "hmac keeps its input" keeps data user hmac own named --in data --out data
t "redirected standard input is kept" keeps data user sign own sign --in - --out data <data
t "the file behind /dev/stdin is kept" keeps data user sign own sign --in /dev/stdin --out data <data
t "standard output does not overwrite the input" keeps data over data user sign own sign --in data --out /dev/stdout
for file in user.pin client/{ringkeep.conf,client.key,client.crt,ca.crt,login.state}; do
    t "sign keeps $file" keeps "$file" user sign own sign --in data --out "$file"
done
t "nothing is appended to a password file" keeps user.pin onto user.pin user sign own sign --in data --out -
t "a delegation token does not replace the password" keeps "$(pin po)" admin m1 po delegate 'client register' "${po[@]}" --out "$(pin po)"
t "seal has the same rule" keeps "$(pin po)" admin m1 seal po delegate 'client register' "${po[@]}" --out "$(pin po)"
t "the shell keeps its pinned cores" keeps secrets/cores admin m1 shell <<<'backup create --out secrets/cores'
echo 'backup create --out script' >script
t "the shell keeps its script" keeps script admin m1 shell <script

cp data signature
t "another file is still replaced" user sign own sign --in data --out signature
t "it holds the signature" user verify own sign --in data --signature signature
t "encrypt may replace its input" user encrypt own named --in data --out data
t "decrypt may replace its input" user decrypt own named --out data <data
t "that restores the input" cmp data original
t "encrypt does not lock away its own password" keeps user.pin user encrypt own named --in user.pin --out user.pin
echo short >small
t "encrypt does not read its own output" keeps small onto small user encrypt own named --in small
t "a signature may be appended to its input" onto data user sign own sign --in data --out -
t "that signature is valid" user verify own sign --in original --signature <(tail -c +100001 data)

issue() { user cert issue own sign "$@"; }
verifies() { "${@:2}" --out "$1" && openssl verify -check_ss_sig -trusted ca.crt "$1"; }
openssl req -new -newkey ed25519 -nodes -keyout leaf.key -subj /CN=a.example -out leaf.csr 2>/dev/null
cp leaf.csr leaf.crt && cat leaf.key leaf.csr >both.pem
t "a root is drafted" issue --self-signed --profile ca --subject /CN=CA --draft --out ca.crt
t "cert sign replaces its draft" verifies ca.crt user cert sign own sign --in ca.crt
t "cert issue replaces its request" verifies leaf.crt issue --issuer ca.crt --profile server --request leaf.crt
cp leaf.crt old.crt
t "it replaces the certificate that it renews" verifies leaf.crt issue --issuer ca.crt --request leaf.csr --from leaf.crt
t "that certificate is new" refused 1 cmp leaf.crt old.crt
cat leaf.crt ca.crt >chain.pem
t "replacing a chain is refused" refused_text 6 'a chain or other data that would be lost' issue --issuer ca.crt --request leaf.csr --from chain.pem --out chain.pem
t "that leaves the chain" cmp chain.pem <(cat leaf.crt ca.crt)
cp leaf.crt old.crt
t "a renewal fails" refused 1 issue --issuer ca.crt --request leaf.csr --from leaf.crt --serial keep --out leaf.crt
t "that leaves the old certificate" cmp leaf.crt old.crt
t "a draft replaces the certificate that it renews" refused_text 0 'kept as .*leaf.crt.1' \
    issue --issuer ca.crt --request leaf.csr --from leaf.crt --draft --out leaf.crt
t "the signed certificate is kept" cmp leaf.crt.1 old.crt
t "the issuer's certificate is kept" keeps ca.crt issue --issuer ca.crt --profile server --request leaf.csr --out ca.crt
t "a request's file is kept if it has the key" keeps both.pem issue --issuer ca.crt --profile server --request both.pem --out both.pem
t "the message says why" refused_text 6 'has a key, a chain or other data that would be lost' user cert request own sign --from - --out both.pem <both.pem
t "cert request replaces the request that it copies" user cert request own sign --from leaf.csr --out leaf.csr
t "that request is for the keyring's key" cmp <(openssl req -in leaf.csr -noout -pubkey) <(user key export-public own sign)

t "a policy template goes to standard output" into template admin m1 policy export --out - --json
t "it goes to a file" admin m1 policy export --out template.file
t "both are equal" cmp template template.file
t "an audit log goes to standard output" into log admin m1 audit export --out -
t "a proof from it goes there" into proof admin m1 audit prove 1 --in log --out - --json
t "the proof is valid" admin m1 audit verify --in proof
t "a cloning secret goes there" into domain admin m1 domain create --out -
t "it is the only line" is "$(wc -l <domain)" 1
t "a keyring request goes there" into request admin m1 keyring request --out -
t "another goes to a file" admin m1 keyring request --out request.file
t "both have the same size" is "$(wc -c <request)" "$(wc -c <request.file)"
t "a holder's key is created" admin m1 ped key create alice --out alice.ped --new-pin-file user.pin
t "its public key goes to standard output" cmp alice.ped.pub <(admin m1 ped key check alice.ped --pin-file user.pin --out -)
t "a holder's key does not replace its passphrase" refused_text 2 'does not exist yet' admin m1 ped key create bob --out user.pin --new-pin-file user.pin
t "a key is not destroyed for a blob in a pipe" refused_text 2 'must be on disk' user key extract own sign --out - --destroy
t "without --destroy, the blob goes there" into blob user key extract own sign --out -
t "the key is destroyed" user key destroy own sign
t "the blob brings it back" user key insert own blob
t "a directory cannot be standard output" refused_text 2 'names a directory' admin m1 backup key 2 a,b --out - "${po[@]}"
t "nothing is named -" test ! -e ./-

t "a recovery key is created" admin m1 backup key 2 a,b --out shares "${po[@]}"
t "a backup goes to the member's own directory" into reply admin m1 backup create --out m1/backup --json
t "it is not deleted as the member's copy" admin m1 backup verify "$(json 'd["backup"]' <reply)"

# -- what may be the only way back --
sets_aside() { # sets_aside FILE WHAT COMMAND...: the command replaces FILE, and keeps it as FILE.1
    cp "$1" before && refused_text 0 "$1 was $2; the earlier file is kept as $1.1" "${@:3}" --out "$1" && cmp before "$1.1" &&
        ! cmp -s before "$1" && is "$(stat -c %a "$1.1")" 600
}
only_replaces() { "${@:2}" --out "$1" && prints_nothing find . -name "$1.*"; }
backup=(admin m1 backup create)
t "a backup is taken" "${backup[@]}" --out daily
t "the next one replaces it" only_replaces daily "${backup[@]}"
echo notes >notes
t "a signature replaces an ordinary file" only_replaces notes user sign own sign --in data
for name in foreign signed; do cp daily $name; done
flip_byte foreign 8
t "another cluster's backup is kept" sets_aside foreign "another cluster's backup" "${backup[@]}"
t "a backup is kept from a signature" sets_aside signed "a backup" user sign own sign --in data
sed 1d shares/share-2.txt | tr '[:lower:]' '[:upper:]' | iconv -t UTF-16 >typed
t "a share is kept" sets_aside shares/share-1.txt "a recovery share" "${backup[@]}"
t "a share that its holder has typed is kept" sets_aside typed "a recovery share" user encrypt own named --in data
iconv -t UTF-16LE shares/share-2.txt >unmarked
t "a share in UTF-16 without a mark is kept" sets_aside unmarked "a recovery share" user encrypt own named --in data
printf '# mine\r\npo = one\r\nco = two\r\n' | tee passwords >plain
t "a secrets file is kept" sets_aside passwords "a secrets file" "${backup[@]}"
t "encrypting it in place leaves no plaintext" only_replaces plain user encrypt own named --in plain
t "it is decrypted" user decrypt own named --in plain --out again
t "the same content needs no copy" only_replaces again user decrypt own named --in plain
cp user.pin web.officer.pin && cp client/client.key other.pem
t "a password file is kept" sets_aside web.officer.pin "a password file" user key export-public own sign
t "a private key is kept" sets_aside other.pem "a private key" user key export-public own sign
echo lusab-babad-gutih-tugad-gutuk-bisog-mudof-sakat >words
t "a cluster secret is kept" sets_aside words "a cluster secret" "${backup[@]}"
t "a blob is kept" sets_aside blob "a file of sealed keys" "${backup[@]}"
t "a holder's key is kept" sets_aside alice.ped "a key holder's key" "${backup[@]}"
wrap() { user key wrap own "$1" --with kek "${@:2}"; }
t "a wrapping key is created" user key create own --type aes:256 --usage wrap --label kek
for name in one two; do t "key $name is extractable" user key create own --type aes:256 --extractable --label $name; done
touch key.bin
t "a wrapped key replaces an empty file" only_replaces key.bin wrap one
t "wrapping it again needs no copy" only_replaces key.bin wrap one
t "another key's result keeps it" sets_aside key.bin "possibly a wrapped key" wrap two
cp key.bin two.wrapped
t "other commands know a wrapped key by its name" sets_aside two.wrapped "a wrapped key" user sign own sign --in data
t "the recovery key is replaced" admin m1 backup key 1 a --out later "${po[@]}"
t "a backup that the old shares open is kept" sets_aside daily "a backup that other shares open" "${backup[@]}"
cp daily.1 daily
t "an earlier copy is never replaced" refused_text 0 'kept as daily.2' "${backup[@]}" --out daily
cp signed.1 busy && touch busy.{1..1000}
t "a job that has used up all numbers keeps working" refused_text 0 'kept as busy.1000' user sign own sign --in data --out busy
t "the last copy is the file that it replaced" cmp signed.1 busy.1000
cp user.pin po.pin.1
t "the copy of a password file is kept too" refused_text 0 'kept as po.pin.1.1' user sign own sign --in data --out po.pin.1
cp signed.1 full && touch full.{1..999} && mkdir full.1000
t "a file that cannot be kept is not replaced" refused_text 70 'was not replaced, because it cannot be kept as' user sign own sign --in data --out full
t "it is unchanged" cmp signed.1 full
cp -p user.pin shop.officer.pin
add() { admin m1 app add "$1" "${po[@]}" --co-pin-file "$(pin co)" 2>&1; }
t "a new keyring inherits no password file in silence" refused_text 0 'shop.officer.pin exists already, so the KRCO of the new keyring' add shop
t "a keyring's own file needs no warning" prints_no 'exists already' add shop
e2e_finish
