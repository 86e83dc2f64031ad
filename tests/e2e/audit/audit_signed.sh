#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `audit search --signed` and `--known`: what marked keys signed, and every reason why the answer may be incomplete.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/audit_signed.sh
. "$here/tests/lib/audit_signed.sh"
t "three members are up" up
clients_at m3
cd "$DIR" && mkdir -p pki/issued empty archive || exit 1
issue() { user cert issue demo "$1" --issuer "pki/$1.crt" --request web.csr --profile server --out "$2"; }
body() { openssl asn1parse -in "$1" -strparse 4 -noout -out "$2"; }
save() { admin m1 --json audit heads >heads.json && admin m1 audit export --all-members >archive/now.log; }
offline=(--in archive --heads heads.json)
openssl req -new -newkey ed25519 -nodes -keyout web.key -subj /CN=web.example -addext subjectAltName=DNS:web.example -out web.csr 2>/dev/null
openssl req -x509 -key web.key -subj /CN=foreign -out foreign.crt

t "without a marked key, nothing counts as explained" says 3 'no such marked key' --known pki
for ca in ec:P-521 rsa:2048 ec:Ed25519; do
    name=k${ca#*:}
    t "a marked $ca key issues certificates" eval "make_ca $name $ca && issue $name pki/issued/$name.crt"
done
t "each is found, with its keyring and client" field \
    '[(x["verdict"], x["records"][0]["keyring_label"], "client_name" in x["records"][0]) for x in d["documents"]].count(("signed", "demo", True))' 6 --signed pki
t "a foreign certificate was not signed" says 8 'not signed while marked' --signed foreign.crt
t "a CA limits itself to other names" user cert issue demo k2048 --self-signed --from pki/k2048.crt \
    --extension 'nameConstraints=critical,permitted;DNS:team.example' --out pki/limited.crt
t "it refuses a request before it signs" refused_text 1 'permitted subtree' \
    user cert issue demo k2048 --issuer pki/limited.crt --request web.csr --profile server
unsaved() {
    ! issue k2048 missing/web.crt 2>unsaved.txt && grep 'the key has signed already' unsaved.txt &&
        openssl x509 -in unsaved.txt -out pki/issued/unsaved.crt
}
t "a certificate that cannot be written is printed" unsaved
t "the CA's directory explains all, since the mark" says 0 'marked since 2' --known pki keyring=demo

# -- a recovery key --
t "a recovery key is created" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "the heads list only members" is "$(admin m1 --json audit heads | json 'len(d["rows"])')" 3
t "the recovery key is no gap" search --known pki

# -- forms of input --
openssl x509 -in pki/k2048.crt -outform DER -out ca.der
openssl x509 -in pki/k2048.crt -text | sed 's/$/\r/' | iconv -t UTF-16 >ca.txt
openssl crl2pkcs7 -nocrl -certfile pki/k2048.crt -out ca.p7b
base64 ca.der >ca.b64
t "DER, UTF-16, PKCS#7 and base64 are read" search --signed ca.der --signed ca.txt --signed ca.p7b --signed ca.b64
{ cat pki/k2048.crt && head -n 3 foreign.crt; } >cut.pem
t "a truncated bundle is not called signed" says 3 'no matching END line' --signed cut.pem
t "among known files, it gets a warning" says 0 'warning: not fully read: cut.pem' --known pki --known cut.pem
mkdir odd && mkfifo odd/pipe && ln -s . odd/loop
t "a pipe and a loop are skipped" says 0 'warning: skipped odd/pipe' --known pki --known odd
head -c 300 ca.der >cut.der
t "a truncated certificate is not called unsigned" says 3 'incomplete DER' --signed cut.der
t "an empty file is not called unsigned" says 3 'it is empty' --signed /dev/null
echo release >pki/release.txt
t "m3 signs a file" "$BUILD/ringkeep" --config "$(at m3)" sign demo k2048 --in pki/release.txt --out sig --pin-file "$(pin demo)"
t "the file is found in m3's log" says 0 'client=at-m3 .*member=m3' --signed pki/release.txt
t "the shell finds its digest" refused_text 0 'digest\): signed' admin m1 shell <<<"audit search --check digest=$(sha256sum <pki/release.txt | cut -c-64)"
t "a short digest is refused" says 2 'give the complete digest' --check digest=abcd
t "an empty directory is refused" says 2 'has no files to look up' --signed empty
t "a misspelled path is refused" says 2 'No such file' --known pkl
t "a term that would hide signatures is refused" says 2 'cannot narrow a search for signatures' --known pki member=m1
t "--check without a question is refused" says 2 'check has nothing to check' --check
t "two questions are refused" says 2 'give one of --signed, --known' --known pki --signed ca.der

# -- signatures that the CA does not know --
t "a certificate is issued behind the CA's back" issue k2048 rogue.crt
body rogue.crt rogue.body
t "only its signature is listed" field '{r["digest"] for r in d["unexplained"]}' "{'$(sha256sum <rogue.body | cut -c-64)'}" --known pki
t "another key is not blamed" user --socket "$DIR/m1/ctl/admin.sock" audit search --known pki keyring=demo key=kP-521
openssl x509 -in rogue.crt -outform DER | LC_ALL=C sed 's/web\.example/www.example/g' >altered.der
t "other content with its signature does not explain it" says 8 'Unexplained: [1-9]' --known pki --known altered.der
t "altered content is not called signed" says 3 'with another digest' --signed altered.der
mv rogue.crt pki
body foreign.crt foreign.body
t "a marked key signs the foreign certificate's content" user sign demo kEd25519 --in foreign.body --out sig2
t "that is not the certificate's signature" says 8 'not signed while marked' --signed foreign.crt
t "the foreign certificate explains no record" says 8 'Unexplained: [1-9]' --known pki --known foreign.crt
mv foreign.body pki
request() { user cert request demo kP-521 --subject /CN=sub --hash "$1" --out "$2"; }
t "one request is signed twice, and with another hash" eval 'request sha256 pki/sub.csr && request sha256 again.csr && request sha384 other.csr'
t "only the records of its own hash are listed" field '{len(r["digest"]) for r in d["documents"][0]["records"]}' '{64}' --signed pki/sub.csr
t "only the other hash is unexplained" field '{len(r["digest"]) for r in d["unexplained"]}' '{96}' --known pki
mv other.csr pki

# -- archives --
t "the logs are archived" save
t "an archive needs no member" "$BUILD/ringkeep" --socket /nowhere audit search --known pki "${offline[@]}"
json 'json.dumps({**d, "rows": d["rows"] + [{"member": "(removed)", "core": "fe" * 8 + k * 8, "identity": "11" * 32} for k in ("00", "ff")]})' <heads.json >old.json
t "recovery keys in an earlier release's heads are no gap" search --known pki --in archive --heads old.json
sed "s/$(sha256sum <pki/release.txt | cut -c-64)/$(sha256sum <sig | cut -c-64)/" archive/now.log >edited.log
t "an edited record is no evidence" says 3 'was edited' --signed sig --in edited.log --heads heads.json
{ echo garbage && cat archive/now.log; } >damaged.log
t "records after a damaged line still count" says 0 'INCOMPLETE' --signed pki --in damaged.log --heads heads.json
t "one member's files are not the cluster's" gaps missing --in m1/audit --heads heads.json
t "a log grows" admin m2 audit note later
t "an archive that is older than the heads is truncated" gaps unverified --in archive
t "records that are newer than the heads are no gap" gaps '' --heads heads.json

# -- progress --
truncate -s 2M large
yes -- "$(<foreign.crt)" | head -n $(($(wc -l <foreign.crt) * 3000)) >bundle.pem
terminal() { "$here/tests/lib/typist.py" -- "$BUILD/ringkeep" --socket m1/ctl/admin.sock --pins secrets/cores audit search "$@"; }
shows() { terminal "${@:2}" | grep -Eo "$1"; }
t "--signed shows progress in a large file" shows 'Reading: [0-9.]+ of 2.0 MiB' --signed large
t "--known shows progress in a large bundle" shows 'Comparing: [0-9]+ documents' --known bundle.pem
t "JSON shows no progress" eval '! shows Reading: --signed large --json'
t "a pipe gets no progress" eval '! search --known large 2>&1 | grep Reading:'

# -- gaps --
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
has_two_files() { [ "$(find m1/audit -name '*.log' -size +0 | wc -l)" -ge 2 ]; }
t "m1 begins a new file" eval 'auditor auditor init --all-members && auditor audit rotate && wait_ok 20 "the file" has_two_files'
oldest=$(find m1/audit -name '*.log' | sort | head -n 1)
mv "$oldest" oldest.log
t "a deleted file is a gap" says 3 'm1: records 1 to .* were deleted' --signed foreign.crt
mv oldest.log "$oldest"
# If m3 was slow, the client also asked another member, whose record of the file remains.
release_code=$(search --json --signed pki/release.txt | json '3 if {r["member"] for r in d["documents"][0]["records"]} == {"m3"} else 0')
t "m3 is removed" retry_ok 60 "the cluster is settled" admin m1 member remove m3 --po-pin-file "$(pin po)"
t "its log is missed" says "$release_code" 'm3: log .* of this removed member is missing' --signed pki/release.txt
t "without that log, nothing is called unsigned" says 3 'm3: log .* of this removed member is missing' --signed foreign.crt
t "its files record that it left" wait_ok 20 "the record" grep -rq 'core left the cluster' m3/audit
cp m3/audit/*.log archive
t "the logs are archived again" save
t "an archive with its files is complete" gaps '' "${offline[@]}"
t "a mark is removed" user key config demo k2048 --record-signatures off
t "that gap has no end, unlike the removed member's" gaps unmarked after=2999
t "the records are encrypted" auditor audit encryption on --out auditor.key
t "encrypted records are a gap" eval 'admin m1 audit note secret && gaps "encrypted missing unmarked"'
t "the Auditor's key closes it" gaps 'missing unmarked' --decrypt-key auditor.key
t "m2 stops" stop_member m2
t "a member that is down is named" says 3 'm2: its log was not read' --signed foreign.crt --heads heads.json
