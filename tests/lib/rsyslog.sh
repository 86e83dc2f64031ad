# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Real rsyslog processes in $DIR/syslog: a log server for `localhost`, and the senders of members. Call rsyslog_end at exit.
SYSLOG=$DIR/syslog SYSLOG_PORT=$((BASE + 96))
mkdir -m 755 "$SYSLOG"
rsyslog_runs() { [ -s "$SYSLOG/$1.pid" ] && [ -e "/proc/$(<"$SYSLOG/$1.pid")/exe" ]; }
rsyslog_has_ended() { ! rsyslog_runs "$1" && rm -f "$SYSLOG/$1.pid"; } # without root, it leaves that file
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
log_server_certificate() { # log_server_certificate NAME [ALTERNATIVE_NAME]: a new self-signed one, in server.crt
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" -addext "subjectAltName=${2:-DNS:$1}" \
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

# rsyslog_host FILE: after clock_shift_begin, makes m1 the service of a machine with its own /run, /var/lib and /var/log. A stand-in
# for systemctl runs the rsyslog `sender` with that configuration, or the one in RSYSLOG_MAIN.
rsyslog_host() {
    local path
    for path in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs "$path" || return; done
    umask 022 && chmod a+x "$DIR" && mkdir -p "$DIR/bin" /run/systemd/{system,units} /etc/rsyslog.d /etc/systemd/system/multi-user.target.wants
    rm -rf /etc/rsyslog.d/*.conf /etc/rsyslog.conf /etc/apparmor.d/rsyslog.d && ln -s "$DIR/m1" /var/lib/ringkeep && ln -s "$BUILD/ringkeep" "$DIR/bin"
    cat >"$DIR/bin/systemctl" <<END
#!/usr/bin/env bash
$(declare -p SYSLOG && declare -f)
case \$1 in
enable) ln -sf /etc/passwd /etc/systemd/system/multi-user.target.wants/rsyslog.service ;;
restart | stop) rsyslog_stop sender && rm -f /run/systemd/units/invocation:rsyslog.service || exit ;;
esac
[ "\$1" = stop ] || [ "\$2" = --quiet ] ||
    { rsyslog_start sender "\${RSYSLOG_MAIN:-$1}" && ln -sfn id /run/systemd/units/invocation:rsyslog.service; }
END
    chmod +x "$DIR/bin/systemctl"
    export PATH=$DIR/bin:$PATH
    # shellcheck disable=SC2317 # `breaks` calls it
    paste_fix() { bash -c "$(check_field "$1" fix | sed "${FILL:-}")"; }
}
audit_to() { ringkeep setup --audit-to "$1:$SYSLOG_PORT" --audit-ca "${2:-$SYSLOG/server.crt}"; } # audit_to HOST [CA]
note() { admin m1 audit note "$1"; }
arrives() { note "$1" && wait_ok 60 "the record" grep "$1" "$SYSLOG/received"; }
