#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the lines that `app add` prints with nginx, Apache, OpenSSH and Java, as the Crypto User on three members.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
if [ "$(id -u)" -ne 0 ] || ! hash nginx apache2 sshd jarsigner 2>/dev/null; then
    skip "real programs run as the CU" "this needs root, and the packages of deploy/install.sh clients"
    e2e_finish
fi
t "three members are up" up
export PATH=$BUILD:$PATH JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m'
chmod 755 "$DIR"
cannot_destroy() {
    RINGKEEP_CONF=$DIR/$1/ringkeep.conf refused_text 1 'C_DestroyObject.* failed' foreign pkcs11-tool --module "$MODULE" \
        --login --pin "$(cat "$1/pin")" --delete-object --type privkey --label tls && unspent "$1"
}

are_gone() { ! ps -p "$1"; }
serves() {
    local port=$((BASE + 80)) version workers
    lines_of web --key tls --program nginx --owner www-data >nginx.lines && sed '/^# Put/,$d' nginx.lines >nginx.sh || return
    cat >nginx.conf <<END
$(sed -n '/^# Put/,/^# Add/p' nginx.lines)
user www-data; worker_processes 2; pid $DIR/nginx.pid; events {}
http { access_log off; $(printf "%s_temp_path $DIR/temp; " client_body proxy fastcgi uwsgi scgi)
server { listen 127.0.0.1:$port ssl; return 200 served;
$(sed -n '/^# Add/,$p' nginx.lines)
} }
END
    trap 'cat nginx.log; kill "$(cat nginx.pid)"' EXIT
    foreign bash -ec ". ./nginx.sh; nginx -c $DIR/nginx.conf -e $DIR/nginx.log" >>nginx.log 2>&1 && cannot_destroy web || return
    for version in 1.2 1.3; do
        is "$(curl -sS --noproxy '*' -m 60 --tls-max "$version" --cacert web.pem --resolve "web:$port:127.0.0.1" "https://web:$port")" served &&
            workers=$(pgrep -d, -P "$(cat nginx.pid)") && kill -HUP "$(cat nginx.pid)" && wait_ok 20 "a reload" are_gone "$workers" || return
    done
    answers() { is "$(curl -sS --noproxy '*' -m 60 --cacert web.pem --resolve "web:$port:127.0.0.1" "https://web:$port")" served; }
    rotate web --new-key && answers && workers=$(pgrep -d, -P "$(cat nginx.pid)") && kill -HUP "$(cat nginx.pid)" &&
        wait_ok 20 "a reload" are_gone "$workers" && answers && refused_text 1 'still used by web' rotate web --end-old || return
    kill "$(cat nginx.pid)" && wait_ok 20 "its exit" test ! -e nginx.pid &&
        foreign bash -ec "$(grep ^export nginx.sh); nginx -c $DIR/nginx.conf -e $DIR/nginx.log" >>nginx.log 2>&1 &&
        wait_ok 20 "the old logins to close" shown web old_password_users '' && rotate web --end-old && answers
}
t "nginx serves TLS, also after a reload and a rotation, with a key that its password cannot destroy" serves

# As docs/integrations/web-servers.md describes it, with the variables and files of nginx.
apache_serves() {
    local port=$((BASE + 82)) module
    {
        for module in mpm_event authz_core ssl; do echo "LoadModule ${module}_module /usr/lib/apache2/modules/mod_$module.so"; done
        if grep -q ssl_engine nginx.lines; then
            echo 'SSLCryptoDevice pkcs11'
            echo "SSLCertificateKeyFile \"pkcs11:token=web;object=tls;type=private;pin-source=file:$DIR/web/pin\""
        else
            echo 'SSLCertificateKeyFile web.uri.pem'
        fi
        printf '%s\n' 'ServerName web' 'User www-data' 'Group www-data' 'PidFile apache.pid' 'ErrorLog apache.log' \
            "Listen 127.0.0.1:$port" "DocumentRoot $DIR/pages" 'SSLEngine on' 'SSLCertificateFile web.pem'
    } >apache.conf
    mkdir pages && echo served >pages/page
    trap 'cat apache.log; kill "$(cat apache.pid)"' EXIT
    foreign bash -ec "$(grep ^export nginx.sh); apache2 -d $DIR -f apache.conf" >>apache.log 2>&1 || return
    for _ in 1 2 3; do
        is "$(curl -sS --noproxy '*' -m 60 --cacert web.pem --resolve "web:$port:127.0.0.1" "https://web:$port/page")" served || return
    done
}
t "Apache serves TLS with the same key" apache_serves

owner_runs_lines() {
    install -d -o www-data own && cp "$BUILD/ringkeep" "$MODULE" own && cd own &&
        PATH=$PWD:$PATH foreign setpriv --reuid www-data --regid www-data --clear-groups bash -ec \
            "$(sed "s|\(PKCS11_[A-Z_]*\)=.*|\1=$PWD/${MODULE##*/}|" ../nginx.sh)" &&
        openssl req -in web.csr -noout -text | grep DNS:web && prints_nothing find ../web ! -user www-data
}
t "after root, the directory's owner can run the lines too" owner_runs_lines

logs_in() {
    local port=$((BASE + 81))
    lines_of login --key tls --program openssh >ssh.lines && foreign bash -ec "$(sed '$d' ssh.lines)" >authorized &&
        ssh-keygen -q -t ed25519 -N '' -f host && mkdir -p /run/sshd && cannot_destroy login || return
    printf '#!/bin/sh\ncat %s\n' "$DIR/login/pin" >askpass && chmod 700 askpass
    trap 'cat sshd.log; kill "$(cat sshd.pid)"' EXIT
    /usr/sbin/sshd -f /dev/null -h "$DIR/host" -E "$DIR/sshd.log" -o "ListenAddress 127.0.0.1:$port" -o "PidFile $DIR/sshd.pid" \
        -o "AuthorizedKeysFile $DIR/authorized" -o 'StrictModes no' -o 'AuthenticationMethods publickey' &&
        wait_ok 20 sshd test -s sshd.pid || return
    sed "s|USER@HOST|-nF none -p $port -o UserKnownHostsFile=known -o StrictHostKeyChecking=no -o IdentityFile=none -o IdentityAgent=none root@127.0.0.1 echo in|" ssh.lines >ssh.sh
    SSH_ASKPASS=$DIR/askpass SSH_ASKPASS_REQUIRE=force foreign bash -e ssh.sh | grep -x in
}
t "OpenSSH logs in with a key that its password cannot destroy" logs_in

signs_jar() { jar cf app.jar java.sh && foreign bash -ec "$1" && jarsigner -verify app.jar | grep 'jar verified'; }
lines_of builder --key tls --program java >java.sh
t "Java signs a JAR" signs_jar "$(cat java.sh)"
export RINGKEEP_CONF=$DIR/builder/ringkeep.conf
t "Java verifies with a peer's public key" foreign java "$here/tests/lib/Verify.java" builder/java.cfg builder/pin
t "keytool cannot delete the key" refused_text 1 CKR_ foreign keytool -delete -alias tls -keystore NONE -storetype PKCS11 \
    -storepass:file builder/pin -addprovider SunPKCS11 -providerArg builder/java.cfg
t "Java still signs" signs_jar "$(tail -n 2 java.sh)"
t "no role has lost an attempt" unspent builder
e2e_finish
