#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `setup --audit-to` with a real rsyslog that gives up root, as on Ubuntu, and whose site loads imfile and impstats itself.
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
rsyslog_host /etc/rsyslog.conf || exit
install -d -o daemon "$SYSLOG/sender"
site() { # site USER [LAST_LINE]
    printf '%s\n' 'module(load="impstats" interval="3600")' "\$PrivDropToUser $1" "\$PrivDropToGroup daemon" \
        "\$IncludeConfig /etc/rsyslog.d/*.conf" "${2:-}" >/etc/rsyslog.conf
}
as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }

MEMBERS=1 t "a member is up" checklist_up
log_server_certificate localhost
t "the log server starts" log_server
site daemon 'module(load="imfile")'
t "setup refuses a site that loads imfile too late" refused_text 70 "loads imfile only after the files of" audit_to localhost
site no-such-user
t "setup refuses an unknown user" refused_text 70 "lacks the user or group" audit_to localhost
site daemon && chmod o-x "$DIR"
t "setup names a directory that rsyslog cannot enter" refused_text 70 "who cannot enter a directory above" audit_to localhost
chmod o+x "$DIR"
echo 'module(load="imfile")' >/etc/rsyslog.d/site.conf
t "setup succeeds" refused_text 0 "rsyslog sends the audit log to localhost" audit_to localhost
t "a record has arrived" wait_ok 10 "the record" grep '"n":' "$SYSLOG/received"
t "rsyslog finds no fault in the configuration" rsyslogd -N1 -f "$SYSLOG/sender.main"
t "rsyslog has given up root" is "$(ps -o user= -p "$(<"$SYSLOG/sender.pid")")" daemon
rotated() { mv m1/audit/*.log . && wait_ok 20 "a new file" compgen -G "m1/audit/*.log" && arrives in-a-new-file; }
t "the records of a new file arrive" rotated
t "rsyslog cannot change the files" prints_nothing as daemon find "$DIR/m1/audit" -writable
t "other users cannot read them" refused_text 2 "Permission denied" as bin ls "$DIR/m1/audit"
t "the check names missing permissions" breaks audit-forwarding "its user has no permission to read the audit files" chmod 700 m1/audit
rm /etc/rsyslog.d/site.conf
t "setup loads imfile once the site does not" audit_to localhost
t "one file is left" is "$(echo /etc/rsyslog.d/*.conf)" /etc/rsyslog.d/ringkeep-audit.conf

# -- certificates that OpenSSL can accept, and rsyslog does not --
log_server_certificate logs IP:127.0.0.1 && log_server anon
t "setup refuses a server that is named by its IP address" refused_text 70 "rsyslog ignores a certificate's IP addresses" audit_to 127.0.0.1
issue() { # issue FILE NAME [ISSUER]
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$2" ${3:+-CA "$3.crt" -CAkey "$3.key"} \
        -keyout "$1.key" -out "$1.crt" 2>/dev/null
}
issue root root && issue issuing issuing root && issue "$SYSLOG/server" localhost issuing && log_server anon
t "setup refuses a CA file without the root" refused_text 70 "rsyslog also needs the root" audit_to localhost issuing.crt
t "the check names that cause" wait_ok 20 "the finding" says audit-forwarding "rsyslog also needs the root"
cat issuing.crt root.crt >chain.crt
t "setup succeeds with the root" audit_to localhost chain.crt

mkdir 'm1/a*' && printf '[audit]\nfolder = a*\n' >>"$(readlink -f m1/ringkeepd.conf)"
t "setup refuses a directory that rsyslog would take for a pattern" refused_text 2 "rsyslog's settings cannot name" audit_to localhost chain.crt
e2e_finish
