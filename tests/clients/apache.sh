#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Apache serves TLS from two processes, with keys stored in the PKCS#11 token.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
write_openssl_conf
t "a P-256 key pair is generated" pair EC:prime256v1 ec 02
t "an RSA key pair is generated" pair rsa:2048 rsa 01
t "the EC key self-signs a certificate" self_signed ec ec.pem
t "the RSA key self-signs a certificate" self_signed rsa rsa.pem
user_lines=
[ "$(id -u)" -ne 0 ] || { user_lines=$'User www-data\nGroup www-data'; chown -R www-data: "$STATE" && chown www-data: "$PIN_FILE"; }
mkdir html && printf 'served by a token' >html/index.html
modules=/usr/lib/apache2/modules
host() { # PORT CERTIFICATE LABEL
    cat <<END
<VirtualHost 127.0.0.1:$1>
  SSLEngine on
  SSLCertificateFile $WORK/$2
  SSLCertificateKeyFile "$(key_uri "$3")"
</VirtualHost>
END
}
cat >apache.conf <<END
ServerRoot $WORK
ServerName localhost
PidFile $WORK/apache.pid
DefaultRuntimeDir $WORK
ErrorLog $WORK/error.log
LoadModule mpm_prefork_module $modules/mod_mpm_prefork.so
LoadModule authz_core_module $modules/mod_authz_core.so
LoadModule dir_module $modules/mod_dir.so
LoadModule socache_shmcb_module $modules/mod_socache_shmcb.so
LoadModule ssl_module $modules/mod_ssl.so
$user_lines
StartServers 2
MinSpareServers 1
MaxSpareServers 2
MaxRequestWorkers 2
Listen 127.0.0.1:$PORT
Listen 127.0.0.1:$((PORT + 1))
DocumentRoot $WORK/html
DirectoryIndex index.html
SSLCryptoDevice pkcs11
SSLSessionCache none
SSLSessionTickets off
<Directory $WORK/html>
  Require all granted
</Directory>
$(host "$PORT" ec.pem ec)
$(host "$((PORT + 1))" rsa.pem rsa)
END
# Apache kills its process group on shutdown, so setsid gives it its own.
OPENSSL_CONF=$WORK/openssl.cnf PKCS11_MODULE_PATH=$MODULE setsid apache2 -f "$WORK/apache.conf" -DFOREGROUND </dev/null >apache.log 2>&1 &
pids+=($!)
serving() { until_true listens "$PORT" && return 0; cat apache.log error.log; return 1; }
t "Apache starts" serving
get() { # PORT CERTIFICATE
    local i
    for i in 1 2 3 4 5 6 7 8 9 10; do
        within curl -sS --fail --cacert "$2" --resolve "localhost:$1:127.0.0.1" "https://localhost:$1/" >"got$i" || { tail -n 5 error.log; return 1; }
        grep -q 'served by a token' "got$i" || return 1
    done
}
t "Apache serves ten GETs with ECDSA" get "$PORT" ec.pem
t "Apache serves ten GETs with RSA" get "$((PORT + 1))" rsa.pem
children() { pgrep -P "${pids[0]}" | sort; }
two() { children; [ "$(children | wc -l)" -eq 2 ]; }
t "Apache runs two worker processes" two
e2e_finish
