# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs nginx with keys in the PKCS#11 token: an EC key on $PORT and an RSA key on the next port. Uses the OpenSSL
# provider if available, and the engine otherwise. Source after client.sh.
nginx_keys() {
    pair rsa:2048 rsa 01 && pair EC:prime256v1 ec 02 || return 1
    if [ -z "$provider" ]; then
        write_openssl_conf
        self_signed rsa rsa.pem && self_signed ec ec.pem
        return
    fi
    write_provider_conf openssl.cnf "pkcs11-module-token-pin = file:$WORK/pin"
    local key
    for key in rsa ec; do # nginx requires a PEM file that contains the key's URI
        ssl pkey -in "$(uri "$key")" -out "$key.key" && grep -q 'PKCS#11 PROVIDER URI' "$key.key" &&
            ssl req -new -x509 -key "$key.key" -subj /CN=localhost -addext subjectAltName=DNS:localhost -days 30 -out "$key.pem" || return 1
    done
}
nginx_key() { if [ -n "$provider" ]; then echo "$WORK/$1.key"; else echo "engine:pkcs11:$(key_uri "$1")"; fi; }
nginx_conf() {
    # Workers run as another user, which needs to read what the module reads.
    who=root
    [ "$(id -u)" -ne 0 ] || { who=www-data; chown -R www-data: "$STATE" && chown www-data: "$PIN_FILE"; [ ! -e pin ] || chown www-data: pin; }
    printf 'served by a token' >index.html
    cat >nginx.conf <<END
user $who;
worker_processes 2;
daemon off;
pid $WORK/nginx.pid;
error_log $WORK/error.log info;
$([ -n "$provider" ] || echo "ssl_engine pkcs11;")
env OPENSSL_CONF;
env $( [ -n "${RINGKEEP_CONF:-}" ] && echo RINGKEEP_CONF || echo SOFTHSM2_CONF );
events { worker_connections 128; }
http {
    access_log off;
    client_body_temp_path $WORK/body; proxy_temp_path $WORK/proxy; fastcgi_temp_path $WORK/fastcgi; uwsgi_temp_path $WORK/uwsgi; scgi_temp_path $WORK/scgi;
    server {
        listen 127.0.0.1:$PORT ssl;
        ssl_certificate $WORK/ec.pem;
        ssl_certificate_key "$(nginx_key ec)";
        ssl_protocols TLSv1.2 TLSv1.3;
        ssl_session_cache off; ssl_session_tickets off;
        root $WORK;
    }
    server {
        listen 127.0.0.1:$((PORT + 1)) ssl;
        ssl_certificate $WORK/rsa.pem;
        ssl_certificate_key "$(nginx_key rsa)";
        ssl_protocols TLSv1.2 TLSv1.3;
        ssl_session_cache off; ssl_session_tickets off;
        root $WORK;
    }
}
END
}
# Call this outside `t`, whose subshell would lose the pid that cleanup needs.
nginx_start() {
    nginx_conf
    OPENSSL_CONF=$WORK/openssl.cnf nginx -c "$WORK/nginx.conf" -e "$WORK/error.log" </dev/null >nginx.log 2>&1 &
    pids+=($!)
}
nginx_serves() {
    until_true listens "$PORT" && until_true listens "$((PORT + 1))" && return 0
    cat nginx.log error.log
    return 1
}
