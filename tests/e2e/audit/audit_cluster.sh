#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reading the audit logs of a cluster: every log is checked against its head, in any order of files;
# proofs; searches by name; encrypted exports; members that are down or removed.
# FULL=1 adds a real rsyslog relay.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "three members are up" up
po=(--po-pin-file "$(pin po)")
offline() { "$BUILD/ringkeep" --socket /nowhere "$@"; }
by_heads() { offline audit verify --heads "$DIR/$1" --in "$DIR/$2" "${@:3}"; }
save_heads() { admin m1 --json audit heads >"$DIR/$1"; }
note() { admin "$1" audit note "$2"; }
# cut_before FILE TEXT: prints the log up to the last seal before the record that contains TEXT.
cut_before() { awk -v w="$2" 'index($0, w) { exit } { b = b $0 "\n" } /^{"seal"/ { printf "%s", b; b = "" }' "$1"; }
# spoil HEADS FIELD: prints the heads with the first digit of FIELD changed.
spoil() { json "json.dumps(dict(rows=[dict(r, $2='01'[r['$2'][0] == '0'] + r['$2'][1:]) for r in d['rows']]))" <"$DIR/$1"; }

# -- the whole cluster ------------------------------------------------------------------------------
t "each member records a note" eval 'note m1 one && note m2 two && note m3 three'
t "one command verifies all logs" eval "admin m2 --json audit verify --all-members --check >'$DIR/report'"
t "the heads cover every member's log to its last record" is "$(json 'sorted(l["member"] for l in d["logs"] if l["vouched_to"] == l["last"])' <"$DIR/report")" "['m1', 'm2', 'm3']"
t "one command searches all members' logs" is "$(admin m1 audit search --all-members class=external note=three | json 'd["member"]')" m3
t "a search can select one member's log" is "$(admin m1 audit search member=m2 class=external what=note | json 'd["note"]')" two
t "the audit heads are saved" save_heads heads
t "one command exports all members' logs" admin m3 audit export --all-members --out "$DIR/all"
t "the export has every member's log" by_heads heads all --all-members --check
t "an offline search finds one member's records in the export" is "$(offline audit search --in "$DIR/all" --heads "$DIR/heads" member=m2 class=external what=note | json 'd["note"]')" two
t "another member's log is exported" admin m1 audit export m2 --out "$DIR/m2.log"
t "verify --all-members fails on an export of one log" refused_text 1 'current log is missing' by_heads heads m2.log --all-members
t "a search for an unknown member is refused" refused_text 5 'is not a member: see ringkeep audit heads' admin m1 audit search member=m9
t "a search with two member= terms is refused" refused_text 2 'give member= once' admin m1 audit search member=m1 member=m2

# -- truncated logs --
t "m1 records a note at the end of its log" note m1 latest
t "m1's log is exported" admin m1 audit export --out "$DIR/m1.log"
cut_before "$DIR/m1.log" latest >"$DIR/m1.cut"
t "truncation of the most recent records is detected" refused_text 1 '(the log is truncated|the end was cut off).*\(m1\)' admin m2 audit verify --in "$DIR/m1.cut"
t "verification with older heads reports how far they cover the log" refused_text 0 'up to record .*truncation there would not be detected' by_heads heads m1.log
t "verify --check fails with outdated heads" refused 8 by_heads heads m1.log --check
t "newer heads are saved" save_heads heads2
for first in m1.cut m2.log; do
    rm -rf "$DIR/mixed" && mkdir "$DIR/mixed" && cp "$DIR/m1.cut" "$DIR/mixed/b.log" && cp "$DIR/m2.log" "$DIR/mixed/c.log"
    [ "$first" = m1.cut ] || mv "$DIR/mixed/c.log" "$DIR/mixed/a.log"
    t "a truncated log is detected beside an intact one, $first first" refused_text 1 '(the log is truncated|the end was cut off).*\(m1\)' by_heads heads2 mixed
done

# -- proofs -----------------------------------------------------------------------------------------
n=$(admin m1 audit search class=external note=one | json 'd["n"]')
t "the log grows" note m1 later
t "an inclusion proof is created for a record" admin m1 audit prove "$n" --out "$DIR/proof"
t "the newest heads are saved" save_heads heads3
for heads in heads2 heads3; do
    t "the inclusion proof verifies against $heads" by_heads "$heads" proof --check
    spoil "$heads" root >"$DIR/wrong"
    t "an inclusion proof fails against a modified root" refused_text 1 'recorded a different log' by_heads wrong proof
done
spoil heads3 log >"$DIR/wrong"
t "an inclusion proof fails against another log's heads" refused_text 1 'other logs of this core' by_heads wrong proof
t "verify --check reports heads that do not cover the proof" refused_text 8 'NOT vouched for' by_heads heads proof --check
t "the log grows again" note m1 again
t "a member verifies the proof against its newest head" admin m2 audit verify --in "$DIR/proof" --check
t "a consistency proof is created from the first heads" admin m2 audit prove consistency m1 --heads "$DIR/heads" --out "$DIR/grew"
t "the consistency proof verifies" refused_text 0 'extends the head of' by_heads heads grew --check
sed -E '1s/\["[0-9a-f]{8}/["00000000/' "$DIR/grew" >"$DIR/grew.bad"
t "a consistency proof with a modified hash fails" refused_text 1 'does not lead to the root' by_heads heads grew.bad
t "prove requires a member name if the input has several logs" refused_text 2 'the input has the logs of several members' offline audit prove 1 --in "$DIR/all"
t "prove refuses a member that is not in the heads" refused_text 5 'the heads contain no member' offline audit prove 1 m2 --in "$DIR/all"

# -- files out of order -----------------------------------------------------------------------------
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
has_files() { [ "$(find "$DIR/m1/audit" -name '*.log' -size +0 | wc -l)" -ge "$1" ]; }
rotate() { auditor audit rotate && wait_ok 20 "file $1" has_files "$1" && note m1 "in file $1"; }
t "the log has three files" eval 'auditor auditor init && rotate 2 && rotate 3 && save_heads heads4'
mkdir "$DIR/clock"
i=9
for f in "$DIR"/m1/audit/*.log; do cp "$f" "$DIR/clock/$((i--)).log"; done
t "log files verify although their names sort backward" by_heads heads4 clock --check
t "a search of misordered files returns records in order" eval "offline audit search --in '$DIR/clock' | cut -d, -f1 | cut -d: -f2 | sort -nc"
t "m2's current log is exported" eval "admin m1 audit export m2 >'$DIR/m2.now'"
paste -d '\n' "$DIR"/clock/*.log "$DIR/m2.now" | sed '/^$/d; s/^/2026-12-21T10:15:02Z host ringkeep-audit /' >"$DIR/received"
t "logs verify when interleaved and prefixed as by syslog" by_heads heads4 received --check
rm "$DIR/clock/8.log"
t "a missing log file is detected" refused_text 1 'lines are missing' by_heads heads4 clock

# -- names ------------------------------------------------------------------------------------------
id=$(admin m1 --json keyring list | json 'd["rows"][0]["keyring"]')
t "a client logs in" make_key k
same_records() { local a; a=$("${@:3}" "$1") && [ -n "$a" ] && is "$a" "$("${@:3}" "$2")"; }
t "a search by keyring name matches a search by id" same_records keyring=demo "keyring=$id" admin m1 audit search --all-members result=OK
t "an offline search also resolves keyring names" same_records keyring=demo "keyring=$id" offline audit search --in "$DIR/all" result=OK
read -r name hash < <(admin m1 --json client list | json 'd["rows"][0]["name"] + " " + d["rows"][0]["client"]')
t "a search by client name matches a search by hash" same_records "client=$name" "client=$hash" admin m1 audit search --all-members class=access
t "after= and before= select records by date" eval "is \"\$(admin m1 audit search n=1 after=2001 before=2999-01-01T01:00+01:00 | wc -l) \$(admin m1 audit search after=2999 | wc -l)\" '1 0'"

# -- encrypted exports ------------------------------------------------------------------------------
cd "$DIR" || exit 1
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=auditor -keyout rsa.key -out rsa.pub 2>/dev/null
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.key && openssl pkey -in ec.key -pubout -out ec.pub
cp rsa.key rsa-bare.key && openssl pkey -in rsa.key -pubout -out rsa-bare.pub
cp ec.key ec-cert.key && openssl req -x509 -key ec.key -subj /CN=auditor -out ec-cert.pub
for k in rsa ec rsa-bare ec-cert; do
    t "an export is encrypted to $k" offline audit export --in all --encrypt-to $k.pub --out $k.cms
    t "an encrypted export contains no plaintext record" is "$(grep -c '"class"' $k.cms)" 0
    t "openssl decrypts the export" eval "openssl cms -decrypt -binary -inform DER -in $k.cms -inkey $k.key | cmp - all"
    t "an encrypted export verifies with its private key" by_heads heads $k.cms --decrypt-key $k.key --all-members
done
t "all members' logs are exported encrypted" admin m1 audit export --all-members --encrypt-to ec.pub --out now.cms
openssl pkey -in ec.key -aes256 -passout "file:$(pin auditor)" -out locked.key
t "an encrypted export is searched with a password-protected key" refused_text 0 '"three"' offline audit search three --in now.cms --decrypt-key locked.key --file-pin-file "$(pin auditor)"
t "a wrong password for the decryption key is refused" refused_text 4 'wrong password for this key' offline audit search --in now.cms --decrypt-key locked.key --file-pin-file "$(pin po)"
t "an encrypted export cannot be searched without a key" refused_text 2 'is encrypted: give the private key' offline audit search --in now.cms
unreadable='it is for another key, or it was modified or truncated'
t "an encrypted export cannot be searched with another key" refused_text 1 "$unreadable" offline audit search --in now.cms --decrypt-key rsa.key
flip_byte now.cms 2000
t "a modified encrypted export is refused" refused_text 1 "$unreadable" offline audit search --in now.cms --decrypt-key ec.key

# -- rsyslog ----------------------------------------------------------------------------------------
# The shipped files, with this test's paths and a receiver on its own loopback.
shipped() {
    echo "global(workDirectory=\"$DIR\")"
    sed "s|/etc/rsyslog.d/ca.crt|$DIR/ca.crt|; s|/var/lib/ringkeep|$DIR/m1|; s|/var/log|$DIR|g; s|target=\"[a-z.]*\" port=\"6514\"|target=\"127.0.0.1\" port=\"$((BASE + 99))\"|" \
        "$here"/deploy/package/rsyslog/{audit,tls}.conf
}
relay() {
    local pids=() code
    cat >receiver.conf <<END
global(defaultNetstreamDriverCAFile="$DIR/ca.crt" defaultNetstreamDriverCertFile="$DIR/ca.crt" defaultNetstreamDriverKeyFile="$DIR/ca.key")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="anon")
input(type="imtcp" address="127.0.0.1" port="$((BASE + 99))")
if \$programname == "ringkeep-audit" then action(type="omfile" file="$DIR/relayed")
END
    for c in receiver both; do
        rsyslogd -n -f "$DIR/$c.conf" -i "$DIR/$c.pid" &
        pids+=($!)
    done
    wait_ok 60 "all lines arrive" by_heads heads4 relayed
    code=$?
    kill "${pids[@]}" && wait "${pids[@]}"
    return "$code"
}
if command -v rsyslogd >/dev/null; then
    openssl req -x509 -key ec.key -subj /CN=audit.example.com -out ca.crt && cp ec.key ca.key
    shipped >both.conf
    t "audit.conf and tls.conf work together" rsyslogd -N1 -f "$DIR/both.conf"
    [ -z "${FULL:-}" ] || t "a log relayed by rsyslog over TLS verifies" relay
else
    skip "audit.conf and tls.conf work together" "rsyslogd is not installed"
fi

# -- a member that is damaged, down or removed ------------------------------------------------------
newest=$(find "$DIR/m2/audit" -name '*.log' | sort | tail -n 1)
at=$(grep -b -o '"two"' "$newest" | head -n 1 | cut -d: -f1)
flip_byte "$newest" $((at + 1))
t "verify names the member whose log was edited" refused_text 1 "not every member's log verifies.*was edited \(m2\)" admin m1 audit verify --all-members
flip_byte "$newest" $((at + 1))
t "m2 stops" stop_member m2
t "verify names the member that is down" refused_text 3 'did not return their audit log: m2$' admin m1 audit verify --all-members
t "search reports that a member is not responding" refused_text 3 'm2: not responding: start it, or read its files' admin m1 audit search --all-members three
t "export fails when a member is down" refused 3 admin m1 audit export --all-members --out "$DIR/partial"
t "a partial export keeps the other members' logs" grep -q '"three"' "$DIR/partial"
t "a stopped member's files verify, with a warning about later records" refused_text 0 'later records' admin m1 audit verify --in "$DIR/m2/audit"
start_member m2
t "all logs verify after m2 restarts" wait_ok 60 "its log verifies" admin m1 audit verify --all-members --check
t "m3 records a last note" note m3 farewell
t "m3 is removed from the cluster" retry_ok 60 "the cluster is settled" admin m1 member remove m3 "${po[@]}"
cat "$DIR"/m3/audit/*.log >"$DIR/m3.log"
t "a removed member's log verifies against the heads" refused_text 0 '^m3, log .*vouched for by the heads' admin m1 audit verify --in "$DIR/m3.log"
cut_before "$DIR/m3.log" farewell >"$DIR/m3.cut"
t "truncation of a removed member's log is detected" refused_text 1 '(the log is truncated|the end was cut off).*\(m3\)' admin m1 audit verify --in "$DIR/m3.cut"
t "verify --all-members lists the removed member as not verified" refused_text 0 '^m3, .*NOT verified.*was removed' admin m1 audit verify --all-members
mv "$DIR/m2/audit" "$DIR/m2/moved" && touch "$DIR/m2/audit"
t "verify names a member whose log files are missing" refused_text 3 'm2: this member has no such audit log file' admin m1 audit verify --all-members
e2e_finish
