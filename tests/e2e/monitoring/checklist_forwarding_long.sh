#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets up audit forwarding with `setup --audit-to` and a real rsyslog, and breaks it in each way. The script has its own
# /etc, /run, /var/lib and /var/log, and a stand-in for systemctl.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/rsyslog.sh
. "$here/tests/lib/rsyslog.sh"
{ command -v rsyslogd >/dev/null && clock_shift_begin; } || { skip "audit forwarding" "it needs rsyslogd, root and an overlay file system"; e2e_finish; }
trap 'rsyslog_end; e2e_end' EXIT
cd "$DIR" || exit
CONF=/etc/rsyslog.d/ringkeep-audit.conf
export WITHIN=60
rsyslog_host "$CONF" || exit
passes() { wait_ok 60 "a pass" result_is audit-forwarding passed; }
examined() { check_field audit-forwarding examined | grep -- "$1"; }

MEMBERS=1 t "a member is up" checklist_up
t "the log server has a certificate" log_server_certificate localhost
t "nothing is forwarded at first" finds audit-forwarding m1
t "setup fails while the log server is down" refused_text 70 "localhost cannot be reached.*rsyslog queues the audit log until" audit_to localhost
t "no record has arrived, so the check fails" says audit-forwarding "cannot be reached at port $SYSLOG_PORT"
mkdir failing && ln -s /bin/false failing/systemctl
PATH=$DIR/failing:$PATH t "setup fails if rsyslog does" refused_text 70 "rsyslog does not start" audit_to localhost
t "the log server starts" log_server
t "the check passes" passes
t "setup confirms that rsyslog sends" refused_text 0 "rsyslog sends the audit log to localhost" audit_to localhost
t "its line names the evidence" examined "tried the log server and its certificate"
t "a record arrives" arrives first-note
t "the log server received only lines that verify" ringkeep audit verify --in "$SYSLOG/received"
t "the probes cause no error at the log server" no_match -iE "error|fail" "$SYSLOG/server.log"
same_as_example() {
    diff <(sed "/^#/d; s/localhost/audit.example.com/; s/$SYSLOG_PORT/6514/; s/ringkeep-audit.crt/ca.crt/" "$CONF") \
        <(sed '/^#/d' "$here/deploy/package/rsyslog/audit.conf")
}
t "setup writes what the shipped example has" same_as_example
cat "$SYSLOG"/server.{key,crt} >both.pem && head -n 3 "$SYSLOG/server.crt" >cut.pem
t "setup takes a CA file that also holds a key" audit_to localhost both.pem
t "it copies only the certificate" cmp "$SYSLOG/server.crt" /etc/rsyslog.d/ringkeep-audit.crt
t "setup refuses a damaged CA file" refused_text 2 "is damaged; give --audit-ca an intact copy" audit_to localhost cut.pem
mv "$CONF" /etc/rsyslog.d/audit.conf
t "setup names another file with its rules" refused_text 70 "/etc/rsyslog.d/audit.conf already has the rules named" audit_to localhost
t "it writes none beside that" is "$(echo /etc/rsyslog.d/*.conf)" /etc/rsyslog.d/audit.conf
mv /etc/rsyslog.d/audit.conf "$CONF"

# Setup, which is the fix, succeeds only once the server has been corrected.
at_server() (
    # shellcheck disable=SC2317 # `breaks` calls it
    paste_fix() { log_server anon && bash -c "$(check_field "$1" fix)"; }
    "$@"
)
t "the check notices a stopped log server without a new record" at_server breaks audit-forwarding "cannot be reached" rsyslog_stop server
new_certificate() { log_server_certificate "$1" && log_server anon; }
FILL="s|FILE|$SYSLOG/server.crt|" t "the check notices a certificate of another CA" \
    breaks audit-forwarding "fails the TLS handshake" new_certificate localhost
t "records arrive again" arrives second-note
FILL=s/HOST/localhost/ t "the check notices a name that the certificate lacks" breaks audit-forwarding "for another name" \
    refused_text 70 "for another name" audit_to 127.0.0.1
mistype() { refused_text 70 "the log server locahlost is unknown" audit_to locahlost && note while-mistyped; }
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
FILL=s/HOST/localhost/ t "setup and the check notice a mistyped name" breaks audit-forwarding "does not resolve" mistype
t "the records of that time arrive" wait_ok 60 "the record" grep while-mistyped "$SYSLOG/received"
t "the check notices a stopped rsyslog" breaks audit-forwarding "rsyslog is not running" systemctl stop rsyslog
t "the check notices a disabled rsyslog" breaks audit-forwarding "does not start at boot" rm /etc/systemd/system/multi-user.target.wants/rsyslog.service
runs_with() { sed "$1" "$CONF" >other.conf && rsyslog_stop sender && rsyslog_start sender "$DIR/other.conf"; }
sends_elsewhere() {
    runs_with "s/$SYSLOG_PORT/$((BASE + 97))/" && note while-stuck && wait_ok 60 "the finding" says audit-forwarding "wait unsent"
}
t "the check notices records that stay in the queue" breaks audit-forwarding "wait unsent" sends_elsewhere
t "they have arrived when it passes" wait_ok 10 "the record" grep while-stuck "$SYSLOG/received"
reads_elsewhere() { runs_with 's|/audit/|/nothing/|' && wait_ok 60 "its statistics" examined "has read no record"; }
is_unread_because() { reads_elsewhere && repeat_until 60 "the finding" "says audit-forwarding '$1'" note while-unread; }
t "the check notices records that rsyslog does not read" breaks audit-forwarding "does not read the audit files" is_unread_because "does not read"
t "the check notices a log server that demands a client certificate" \
    at_server breaks audit-forwarding "closes the connection" log_server x509/certvalid

# -- setup believes only a receipt, whatever rsyslog's queue and its own trial say --
restarts_with() { sed "$1" "$CONF" >other.conf && RSYSLOG_MAIN=$DIR/other.conf refused_text 70 "rsyslog has not sent the audit log" audit_to localhost; }
t "setup fails if rsyslog reads nothing" restarts_with 's|/audit/|/nothing/|'
t "setup fails if rsyslog reads but cannot send" restarts_with "s/port=.$SYSLOG_PORT./port=\"$((BASE + 97))\"/"
t "a record joins rsyslog's queue" note while-refused
t "setup succeeds with its own configuration" audit_to localhost
t "the queued records arrive" wait_ok 60 "the record" grep while-refused "$SYSLOG/received"
long_outage() {
    local i
    sed -i 's/queue.size="1000" queue.dequeueBatchSize="128"/queue.size="100" queue.dequeueBatchSize="8"/' "$CONF" &&
        rsyslog_stop sender && rsyslog_stop server && systemctl start rsyslog || return
    for i in $(seq 150); do note "outage-$i." >/dev/null && nap 0.04 || return; done # a client has 32 notes a second
    wait_ok 60 "the queue's file" compgen -G "$SYSLOG/sender/ringkeep-audit.0*" && systemctl restart rsyslog && log_server anon &&
        wait_ok 90 "all records" has_outage
}
has_outage() { is "$(grep -o 'outage-[0-9]*\.' "$SYSLOG/received" | sort -u | wc -l)" 150; }
t "an outage that fills the queue, with a restart, loses no record" long_outage
sed -i '/load="imfile"/d' "$CONF"
t "the check names a missing imfile" is_unread_because "none of its files loads imfile"
t "its fix works" paste_fix audit-forwarding
mkdir -p /etc/apparmor.d/rsyslog.d
t "the check names missing rules for AppArmor" is_unread_because "AppArmor profile lacks"
t "its fix works too" paste_fix audit-forwarding
t "that adds the rules" grep -Fx "\"$DIR/m1/audit/*.log\" r," /etc/apparmor.d/rsyslog.d/ringkeep-audit

# -- configurations without statistics --
# shellcheck disable=SC2016 # the script expands it
printf '#!/bin/sh\n[ "$1" != -v ] || exec echo "rsyslogd  8.2112.0 (aka 2021.12)"\nexec %s "$@"\n' "$(command -v rsyslogd)" >bin/rsyslogd
chmod +x bin/rsyslogd
t "setup works with an rsyslog that cannot limit a file's size" refused_text 0 "check yourself that the audit log arrives" audit_to localhost
t "that rsyslog gets no such setting" no_match sizeLimit "$CONF"
rm bin/rsyslogd && hash -r
echo 'module(load="impstats")' >/etc/rsyslog.d/site.conf
t "setup leaves impstats to a site that uses it" refused_text 0 "check yourself that the audit log arrives" audit_to localhost
t "that file does not load it again" no_match impstats "$CONF"
t "the check passes without statistics" passes
t "its line says what it left out" examined "not at whether it sends records"
ln -s id /run/systemd/units/invocation:ringkeep.service
t "systemd shows that rsyslog has stopped" breaks audit-forwarding "rsyslog is not running on m1" systemctl stop rsyslog
sed -i 's/protocol="tcp"/protocol="udp"/' "$CONF"
t "over UDP the line says that the log server was not tried" examined "could not try the log server"

# -- a member that records no notes --
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
without_notes() {
    auditor auditor init && auditor audit classes access,manage,failure,success &&
        RSYSLOG_MAIN=$DIR/other.conf refused_text 70 "the member refuses a note for it to send" audit_to localhost
}
t "setup says why it had no record to send" without_notes
e2e_finish
