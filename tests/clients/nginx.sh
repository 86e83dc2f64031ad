#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# nginx serves TLS from two workers, with keys stored in the PKCS#11 token.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
# shellcheck source=tests/clients/nginx_lib.sh
. "$HERE/nginx_lib.sh"
t "nginx's keys and certificates are created" nginx_keys
nginx_start
t "nginx starts and listens on both ports" nginx_serves
get() { # PORT CERTIFICATE
    within python3 -c '
import socket, ssl, sys
port, ca, version = int(sys.argv[1]), sys.argv[2], getattr(ssl.TLSVersion, sys.argv[3])
context = ssl.create_default_context(cafile=ca)
context.check_hostname = False
context.minimum_version = context.maximum_version = version
for _ in range(20):
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), 60)) as s:
        s.sendall(b"GET / HTTP/1.0\r\n\r\n")
        answer = b""
        while more := s.recv(4096):
            answer += more
        assert answer.endswith(b"served by a token"), answer' "$@" || { tail -n 5 error.log; return 1; }
}
t "nginx serves twenty GETs over TLS 1.3 with ECDSA" get "$PORT" ec.pem TLSv1_3
t "nginx serves twenty GETs over TLS 1.2 with ECDSA" get "$PORT" ec.pem TLSv1_2
t "nginx serves twenty GETs over TLS 1.3 with RSA-PSS" get "$((PORT + 1))" rsa.pem TLSv1_3
t "nginx serves twenty GETs over TLS 1.2 with RSA" get "$((PORT + 1))" rsa.pem TLSv1_2
workers() { pgrep -P "${pids[0]}" | sort; }
before=$(workers)
two() { [ "$(workers | wc -l)" -eq 2 ]; }
t "nginx runs two workers" two
reloads() { kill -HUP "${pids[0]}" && until_true changed; }
changed() { [ "$(workers | wc -l)" -eq 2 ] && [ -z "$(comm -12 <(printf '%s\n' "$before") <(workers))" ]; }
t "a reload replaces both nginx workers" reloads
t "nginx serves after a reload" get "$PORT" ec.pem TLSv1_3
e2e_finish
