# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Real rsyslog processes in $DIR/syslog: a log server for `localhost`, and the senders of members. Call rsyslog_end at exit.
SYSLOG=$DIR/syslog SYSLOG_PORT=$((BASE + 96))
mkdir -m 755 "$SYSLOG"
rsyslog_runs() { [ -s "$SYSLOG/$1.pid" ] && kill -0 "$(<"$SYSLOG/$1.pid")" 2>/dev/null; }
rsyslog_has_ended() { [ ! -e "$SYSLOG/$1.pid" ]; }
rsyslog_start() { # rsyslog_start NAME CONFIGURATION_FILE: returns once it has opened its inputs
    rsyslog_runs "$1" && return
    mkdir -p "$SYSLOG/$1" && printf 'global(workDirectory="%s")\ninclude(file="%s")\n' "$SYSLOG/$1" "$2" >"$SYSLOG/$1.main" &&
        rsyslogd -f "$SYSLOG/$1.main" -i "$SYSLOG/$1.pid" >>"$SYSLOG/$1.errors" 2>&1 && wait_ok 20 "rsyslog" rsyslog_runs "$1"
}
rsyslog_stop() { ! rsyslog_runs "$1" || { kill "$(<"$SYSLOG/$1.pid")" && wait_ok 60 "the end of rsyslog" rsyslog_has_ended "$1"; }; }
rsyslog_end() {
    local file
    for file in "$SYSLOG"/*.pid; do [ ! -s "$file" ] || kill -KILL "$(<"$file")" 2>/dev/null; done
}
log_server_certificate() { # log_server_certificate NAME: a new self-signed one, in server.crt
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" -addext "subjectAltName=DNS:$1" \
        -keyout "$SYSLOG/server.key" -out "$SYSLOG/server.crt" 2>/dev/null && chmod 644 "$SYSLOG/server.crt"
}
log_server_listens() { ss -Hltn "sport = $SYSLOG_PORT" | grep -q .; }
log_server() { # log_server [AUTH_MODE]: starts it again; it appends to $SYSLOG/received
    cat >"$SYSLOG/server.conf" <<END
global(defaultNetstreamDriverCAFile="$SYSLOG/server.crt" defaultNetstreamDriverCertFile="$SYSLOG/server.crt"
       defaultNetstreamDriverKeyFile="$SYSLOG/server.key" net.enableDNS="off" processInternalMessages="on")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="${1:-anon}")
input(type="imtcp" address="127.0.0.1" port="$SYSLOG_PORT" ruleset="received")
ruleset(name="received") { action(type="omfile" file="$SYSLOG/received") }
action(type="omfile" file="$SYSLOG/server.log")
END
    rsyslog_stop server && rsyslog_start server "$SYSLOG/server.conf" && wait_ok 20 "the log server" log_server_listens
}
forward_member() { # forward_member MEMBER: the shipped example in /etc/rsyslog.d, and an rsyslog for this member alone
    sed "s|/var/lib/ringkeep|$DIR/$1|; s|/var/log/ringkeep-audit|$SYSLOG/$1|g; s|/etc/rsyslog.d/ca.crt|$SYSLOG/server.crt|
         s/audit.example.com/localhost/; s/6514/$SYSLOG_PORT/" "${here:?}/deploy/package/rsyslog/audit.conf" >"/etc/rsyslog.d/$1.conf" &&
        rsyslog_start "$1" "/etc/rsyslog.d/$1.conf"
}
