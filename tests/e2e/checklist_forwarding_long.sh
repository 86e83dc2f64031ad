#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets up audit forwarding with `setup --audit-to` and a real rsyslog, and breaks it in each way. The script has its own
# /etc, /run, /var/lib and /var/log, and a stand-in for systemctl.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/rsyslog.sh
. "$here/tests/lib/rsyslog.sh"
{ command -v rsyslogd >/dev/null && clock_shift_begin; } || { skip "audit forwarding" "it needs rsyslogd, root and an overlay file system"; e2e_finish; }
trap 'rsyslog_end; e2e_end' EXIT
cd "$DIR" || exit
CONF=/etc/rsyslog.d/ringkeep-audit.conf
export WITHIN=60
for path in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs "$path" || exit; done
umask 022 && chmod a+x "$DIR" && mkdir -p bin /run/systemd/{system,units} /etc/rsyslog.d /etc/systemd/system/multi-user.target.wants
rm -f /etc/rsyslog.d/*.conf /etc/rsyslog.conf && ln -s "$DIR/m1" /var/lib/ringkeep && ln -s "$BUILD/ringkeep" bin
cat >bin/systemctl <<END
#!/usr/bin/env bash
$(declare -p SYSLOG && declare -f)
case \$1 in
enable) ln -sf /etc/passwd /etc/systemd/system/multi-user.target.wants/rsyslog.service ;;
restart | stop) rsyslog_stop sender && rm -f /run/systemd/units/invocation:rsyslog.service || exit ;;
esac
[ "\$1" = stop ] || [ "\$2" = --quiet ] || { rsyslog_start sender $CONF && ln -sfn id /run/systemd/units/invocation:rsyslog.service; }
END
chmod +x bin/systemctl
export PATH=$DIR/bin:$PATH
paste_fix() { bash -c "$(check_field "$1" fix | sed "${FILL:-}")"; }
set_up() { ringkeep setup --audit-to "$1:$SYSLOG_PORT" --audit-ca "$SYSLOG/server.crt"; }
note() { admin m1 audit note "$1"; }
arrives() { note "$1" && wait_ok 60 "the record" grep "$1" "$SYSLOG/received"; }
examined() { check_field audit-forwarding examined | grep -- "$1"; }
passes() { wait_ok 60 "a pass" result_is audit-forwarding passed; }

MEMBERS=1 t "a member is up" checklist_up
t "the log server has a certificate" log_server_certificate localhost
t "nothing is forwarded at first" finds audit-forwarding m1
t "setup warns of a log server that is down" refused_text 0 "localhost cannot be reached.*rsyslog queues the audit log until" set_up localhost
t "no record has arrived, so the check fails" says audit-forwarding "cannot be reached at port $SYSLOG_PORT"
mkdir failing && ln -s /bin/false failing/systemctl
PATH=$DIR/failing:$PATH t "setup fails if rsyslog does" refused_text 70 "rsyslog does not start" set_up localhost
t "the log server starts" log_server
t "the check passes" passes
t "setup confirms that rsyslog sends" refused_text 0 "rsyslog sends the audit log to localhost" set_up localhost
t "its line names the evidence" examined "tried the log server and its certificate"
t "a record arrives" arrives first-note
t "the log server received only lines that verify" ringkeep audit verify --in "$SYSLOG/received"
t "the probes cause no error at the log server" no_match -iE "error|fail" "$SYSLOG/server.log"
same_as_example() {
    diff <(sed "/^#/d; s/localhost/audit.example.com/; s/$SYSLOG_PORT/6514/; s/ringkeep-audit.crt/ca.crt/" "$CONF") \
        <(sed '/^#/d' "$here/deploy/package/rsyslog/audit.conf")
}
t "setup writes what the shipped example has" same_as_example

THEN=log_server t "the check notices a stopped log server without a new record" breaks audit-forwarding "cannot be reached" rsyslog_stop server
new_certificate() { log_server_certificate "$1" && log_server; }
FILL="s|FILE|$SYSLOG/server.crt|" t "the check notices a certificate of another CA" \
    breaks audit-forwarding "fails the TLS handshake" new_certificate localhost
t "records arrive again" arrives second-note
FILL=s/HOST/localhost/ t "the check notices a name that the certificate lacks" breaks audit-forwarding "for another name" set_up 127.0.0.1
mistype() { refused_text 0 "warning: the log server locahlost is unknown" set_up locahlost && note while-mistyped; }
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
FILL=s/HOST/localhost/ t "setup and the check notice a mistyped name" breaks audit-forwarding "does not resolve" mistype
t "the records of that time arrive" wait_ok 60 "the record" grep while-mistyped "$SYSLOG/received"
t "the check notices a stopped rsyslog" breaks audit-forwarding "rsyslog is not running" systemctl stop rsyslog
t "the check notices a disabled rsyslog" breaks audit-forwarding "does not start at boot" rm /etc/systemd/system/multi-user.target.wants/rsyslog.service
runs_with() { sed "$1" "$CONF" >other.conf && rsyslog_stop sender && rsyslog_start sender "$DIR/other.conf"; }
sends_elsewhere() {
    runs_with "s/$SYSLOG_PORT/$((BASE + 97))/" && note while-stuck && wait_ok 60 "the finding" says audit-forwarding "wait unsent" &&
        refused_text 0 "rsyslog has not sent the audit log" set_up localhost
}
t "the check notices records that stay in the queue" breaks audit-forwarding "wait unsent" sends_elsewhere
t "they have arrived when it passes" wait_ok 10 "the record" grep while-stuck "$SYSLOG/received"
reads_elsewhere() { runs_with 's|/audit/|/nothing/|' && wait_ok 60 "its statistics" examined "has read no record"; }
is_unread() { reads_elsewhere && repeat_until 60 "the finding" 'says audit-forwarding "does not read"' note while-unread; }
t "the check notices records that rsyslog does not read" breaks audit-forwarding "does not read the audit files" is_unread
THEN=log_server t "the check notices a log server that demands a client certificate" \
    breaks audit-forwarding "closes the connection" log_server x509/certvalid

# -- configurations without statistics --
echo 'module(load="impstats")' >/etc/rsyslog.d/site.conf
t "setup leaves impstats to a site that uses it" refused_text 0 "check yourself that the audit log arrives" set_up localhost
t "that file does not load it again" no_match impstats "$CONF"
t "the check passes without statistics" passes
t "its line says what it left out" examined "not at whether it sends records"
ln -s id /run/systemd/units/invocation:ringkeep.service
t "systemd shows that rsyslog has stopped" breaks audit-forwarding "rsyslog is not running on m1" systemctl stop rsyslog
sed -i 's/protocol="tcp"/protocol="udp"/' "$CONF"
t "over UDP the line says that the log server was not tried" examined "could not try the log server"
e2e_finish
