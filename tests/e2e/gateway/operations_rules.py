# SPDX-License-Identifier: Apache-2.0
"""The clients of gateway_operations_long.sh. Its gateway expects the PROXY protocol from 127.0.2.0/25, and believes
X-Forwarded-For from 127.0.3.0/24. Addresses outside 127.0.0.0/8 appear only inside headers."""
import base64
import contextlib
import http.client
import ipaddress
import json
import os
import pathlib
import re
import resource
import select
import signal
import socket
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from gateway_fixture import Gateway, check, failed

G = Gateway("gateway")
os.chdir(G.directory)
ROOT, PID = pathlib.Path("token").read_text().strip(), int(pathlib.Path("gateway.pid").read_text())
TLS, MIB, ENCRYPT = G.tls(), 2**20, "transit/encrypt/k"


def eventually(condition):
    deadline = time.monotonic() + 60
    while not (met := condition()) and time.monotonic() < deadline:
        time.sleep(0.05)
    return bool(met)


def connect(source="127.0.0.1", header=(), port=G.port, tls=TLS, flags=0):
    s = socket.create_connection(("127.0.0.1", port), 120, (source, 0))
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for part in header:
        s.sendall(part, flags)
        time.sleep(0.002)  # lets the parts arrive separately
    return tls.wrap_socket(s, server_hostname="localhost")


def head(path, token, *lines, method="PUT"):
    return "\r\n".join((f"{method} /v1/{path} HTTP/1.1", "Host: h", f"X-Vault-Token: {token}", *lines, "", "")).encode()


def answer(s):
    response = http.client.HTTPResponse(s)
    response.begin()
    return response.status, json.loads(response.read() or "{}")


def send(s, path, body=b"", *lines, token=ROOT, method="PUT"):
    s.sendall(head(path, token, f"Content-Length: {len(body)}", *lines, method=method))
    s.sendall(body)
    return answer(s)


def announce(s, size, *lines, token=ROOT, path=ENCRYPT):
    """Sends only a head. The status 100 means that the gateway has reserved memory for the body."""
    s.sendall(head(path, token, f"Content-Length: {size}" if size else "Transfer-Encoding: chunked", "Expect: 100-continue", *lines))
    return int(s.recv(4096).split()[1])


def page(path):
    c = http.client.HTTPConnection("127.0.0.1", G.port + 1, timeout=60)
    c.request("GET", path)
    response = c.getresponse()
    return response.status, response.read().decode()


def metric(name):
    return int(re.search(rf"^ringkeep_gateway_{re.escape(name)}\S* (\S+)", page("/metrics")[1], re.M)[1])


def log_count(pattern):
    return len(re.findall(pattern, pathlib.Path("gateway.log").read_text()))


def v1(client):
    return f"PROXY TCP{ipaddress.ip_address(client).version} {client} {client} 1 2\r\n".encode()


def v2(client, command=0x21):
    rest = 2 * ipaddress.ip_address(client).packed + bytes(4) + b"\x04\x00\x01x"
    return b"\r\n\r\n\0\r\nQUIT\n" + bytes((command, 0x21 if ":" in client else 0x11, 0, len(rest))) + rest


def kmip(certificate):
    tls = G.tls()
    tls.load_cert_chain(certificate, "client.key")
    return {"port": G.port + 2, "tls": tls}


def is_refused(*arguments, **options):
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        connect(*arguments, **options).recv(1)
        return False
    return True


def sees(client, s, *lines):
    request_id = send(s, "transit/random", b"", *lines)[1]["request_id"]
    return eventually(lambda: G.logged(request_id)) and G.logged(request_id, client)


def proxies():
    for version in (v1, v2):
        for client in ("192.0.2.1", "2001:db8::1"):
            header, name = version(client), f"PROXY {version.__name__} names {client}"
            check(f"{name} in one segment with TLS", sees(client, connect("127.0.2.1", [header], flags=socket.MSG_MORE)))
            check(f"{name} byte by byte", sees(client, connect("127.0.2.127", [bytes([b]) for b in header])))
    for header in (b"PROXY UNKNOWN\r\n", v2("192.0.2.1", 0x20)):
        check("a proxy's own request keeps its address", sees("127.0.2.1", connect("127.0.2.1", [header])))
    check("an unlisted peer cannot send a PROXY header", is_refused("127.0.2.128", [v1("192.0.2.1")]))
    check("a listed proxy must send one", is_refused("127.0.2.1") and log_count("PROXY protocol header peer=127.0.2.1"), 1)
    with connect("127.0.2.1", [v2("192.0.2.7")], **kmip("client.crt")) as s:
        s.sendall(bytes(8))
        check("KMIP logs the real client", eventually(lambda: G.logged("kmip", "192.0.2.7")))
    s = connect("127.0.3.1")
    for client, *values in (("192.0.2.2", "192.0.2.1, 192.0.2.2:80, 127.0.3.9"), ("2001:db8::2", "192.0.2.1", "[2001:db8::2]"),
                            ("127.0.3.1", "192.0.2.1, unknown"), ("127.0.3.1",)):
        check(f"X-Forwarded-For {values} means {client}", sees(client, s, *("X-Forwarded-For: " + v for v in values)))
    check("an unlisted peer's X-Forwarded-For is ignored", sees("127.0.0.1", connect(), "X-Forwarded-For: 192.0.2.1"))
    send(s, "auth/approle/role/bound", b'{"role_id":"r","bind_secret_id":false,"token_bound_cidrs":"192.0.2.0/31,2001:db8::/33"}')
    token = send(s, "auth/approle/login", b'{"role_id":"r"}')[1]["auth"]["client_token"]
    for client, status in (("192.0.2.1", 200), ("192.0.2.2", 403), ("2001:db8:7fff::1", 200), ("2001:db8:8000::1", 403)):
        check(f"a bound token gets {status} from {client}, and 403 through an unlisted proxy",
              [send(way, "auth/token/lookup-self", b"", "X-Forwarded-For: " + client, token=token)[0]
               for way in (connect("127.0.2.1", [v2(client)]), s, connect())], [status, status, 403])
    streams = [connect("127.0.2.1", [v1("192.0.2.1")]), connect("127.0.3.1"), connect("127.0.3.1")]
    check("the limit of an address follows the real client",
          [announce(s, 20 * MIB, f"X-Forwarded-For: 192.0.2.{n}", token=issue()) for s, n in zip(streams, (9, 1, 2))], [100, 503, 100])


def expired(key):
    request = subprocess.check_output(["openssl", "req", "-new", "-key", key, "-subj", "/CN=old"])
    pathlib.Path("index").write_text("")
    pathlib.Path("ca.conf").write_text("[own]\ndatabase=index\nserial=serial\npolicy=any\n[any]\ncommonName=supplied\n")
    command = ("openssl ca -batch -config ca.conf -name own -cert kmip-ca.crt -keyfile kmip-ca.key -md sha256 -rand_serial -outdir . "
               "-notext -in /dev/stdin -startdate 20200101000000Z -enddate 20200102000000Z")
    return subprocess.run(command.split(), input=request, check=True, capture_output=True).stdout


def handshakes():
    pathlib.Path("old.crt").write_bytes(expired("client.key"))
    old, start = kmip("old.crt"), time.monotonic()
    check("an expired KMIP client is refused", all(is_refused(**old) for _ in range(50)))
    periods = 1 + (time.monotonic() - start) // 10
    check("its reason is logged at a bounded rate", 10 <= log_count("certificate has expired peer=127.0.0.1") <= 10 * periods)
    check("every refusal is counted", metric('handshakes_refused_total{protocol="kmip"'), 50)
    check("a transit client that distrusts the gateway is logged",
          is_refused("127.0.0.9", tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)) and eventually(lambda: log_count("peer=127.0.0.9")))


def issue(**fields):
    return send(connect(), "auth/token/create", json.dumps(fields).encode())[1]["auth"]["client_token"]


def tokens():
    for name, token in (("no", ""), ("a false", "rk." + "0" * 64), ("an unauthorized", issue(policies=["default"]))):
        check(f"{name} token is refused before the body", [announce(connect(), size, token=token) for size in (MIB, None)], [403, 403])
    for path in ("auth/approle/login", "transit/keys/k"):
        check(f"{path} refuses a large body at once", announce(connect(), 65537, path=path), 413)
    check("abandoned uploads return their memory", eventually(lambda: metric("memory_used") == 0))
    streams = [connect() for _ in range(65)]
    check("login bodies are bounded", [announce(s, 65536, token="", path="auth/approle/login") for s in streams], [100] * 64 + [503])
    check("they use none of the memory for requests", metric("memory_used"), 0)
    s, token, body = connect(), issue(), b'{"plaintext":""}'.ljust(20000)
    s.sendall(head(ENCRYPT, token, "Transfer-Encoding: chunked") + b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))
    check("a body that arrives during the token's lookup is kept", answer(s)[0], 200)
    check("a valid token may upload", announce(s, len(body), token=token), 100)
    send(connect(), "auth/token/revoke-self", token=token)
    s.sendall(body)
    check("a token that is revoked during the upload is refused", answer(s)[0], 403)


def certificates():
    check("the client's certificate is measured", metric('certificate_seconds{certificate="client"') > 0)
    server, clients, old, s = pathlib.Path("tls.crt"), pathlib.Path("kmip-ca.crt"), expired("tls.key"), connect()
    good = {path: path.read_bytes() for path in (server, clients)}
    server.write_bytes(old)
    check("health names an expired certificate", page("/health"), (503, "transit: a certificate has expired\nkmip: a certificate has expired\n"))
    check("only KMS stays ready", [page("/ready?protocol=" + p)[0] for p in ("transit", "kmip", "kms")], [503, 503, 200])
    check("sys/health fails", send(s, "sys/health", method="GET")[0], 503)
    check("the metrics show it", (metric('certificate_seconds{certificate="transit"') < 0, metric("healthy")), (True, 0))
    server.write_bytes(good[server])
    clients.write_bytes(good[clients] + old)
    check("health names an expired CA", page("/health"), (503, "kmip-clients: a certificate has expired\n"))
    server.write_text("damaged")
    check("a damaged file is reported, and the old one serves", "cannot be loaded" in page("/health")[1] and sees("127.0.0.1", connect()))
    for path, text in good.items():
        path.write_bytes(text)
    check("good files restore health", page("/health")[0], 200)


def process_bytes(field):
    return 1024 * int(re.search(field + r":\s*(\d+)", pathlib.Path(f"/proc/{PID}/status").read_text())[1])


def memory():
    text = base64.encodebytes(os.urandom(50000)).decode()
    items = [{"plaintext": text, "reference": "x" * n + '\U0001f511\u20ac\\"' * 300} for n in range(24)]
    for escapes in (True, False):
        sealed = send(connect(), ENCRYPT, json.dumps({"batch_input": items}, ensure_ascii=escapes).encode())[1]["data"]["batch_results"]
        opened = G.transit("decrypt/k", batch_input=sealed)["batch_results"]
        check("long strings with escapes are decoded exactly", opened, [{**i, "plaintext": text.replace("\n", "")} for i in items])
    assert eventually(lambda: metric("memory_used") == 0)
    body = b'{"plaintext":"%s\\n"}' % base64.b64encode(bytes(25_000_000))
    streams = [connect(f"127.0.1.{n + 1}") for n in range(24)]
    statuses = [announce(s, len(body)) for s in streams]
    check("of 24 requests of 25 MB, those that do not fit get 503", sorted(statuses), [100] + [503] * 23)
    check("small requests are served meanwhile", sees("127.0.0.1", connect()))
    s, before = streams[statuses.index(100)], process_bytes("VmHWM")
    s.sendall(body)
    check("the admitted one succeeds", answer(s)[0], 200)
    if "libasan" in pathlib.Path(os.environ["BUILD"], "ringkeep-gateway").read_text("latin-1"):
        return  # the sanitizer keeps freed memory, and cannot run under a limit
    check("it needs no more than it was charged", process_bytes("VmHWM") - before <= 4 * len(body))
    check("all memory is returned", eventually(lambda: metric("memory_used") == 0))
    limits, size, statuses = resource.prlimit(PID, resource.RLIMIT_AS), process_bytes("VmSize"), set()
    for spare in (10, 40, 70, 100, 200):
        resource.prlimit(PID, resource.RLIMIT_AS, (size + spare * MIB, limits[1]))
        statuses.add(send(connect(), ENCRYPT, body)[0])
    resource.prlimit(PID, resource.RLIMIT_AS, limits)
    check("a failed allocation gives 503", statuses, {200, 503})


def reload_retry():
    s, limits = connect(), resource.prlimit(PID, resource.RLIMIT_NOFILE)
    resource.prlimit(PID, resource.RLIMIT_NOFILE, (8, limits[1]))
    pathlib.Path("tls.crt").touch()
    check("a reload fails without file descriptors", send(s, "sys/health?strict=true", method="GET")[0], 503)
    resource.prlimit(PID, resource.RLIMIT_NOFILE, limits)
    check("it is retried although the files are unchanged", eventually(lambda: page("/health")[0] == 200))


def is_served(s):
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        return send(s, "transit/random")[0] == 200
    return False


def names(reply, status, limit):
    return reply[0] == status and limit in reply[1]["errors"][0] or reply


def credentials():
    role, limit = "auth/approle/role/busy", "too many secret ids (its limit is 10000)"

    def fill(_):
        s, replies = connect(), []
        while len(replies) < 10100 and (not replies or replies[-1][0] == 200):
            replies.append(send(s, role + "/secret-id"))
        return replies

    send(connect(), role, b'{"token_policies":["default"]}')
    with ThreadPoolExecutor(8) as pool:
        replies = sum(pool.map(fill, range(8)), [])
    check("a role gets 10,000 secret ids", len(replies) - 8 in range(10000, 10100) or len(replies))
    check("the next is refused by name", names(replies[-1], 429, limit))
    chosen = send(connect(), role + "/custom-secret-id", b'{"secret_id":"%s"}' % os.urandom(20).hex().encode())
    check("a secret id that the caller chose is refused by name", names(chosen, 429, limit))


def refusal_in_crowd(requests):
    """Sends the requests while the member is frozen, so that they pile up. Returns the last reply with status 429."""
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    streams, ready, daemon = [], select.poll(), int(os.environ["DAEMON_PID"])
    for _ in requests:
        streams.append(connect())
        send(streams[-1], "sys/health", method="GET")  # also reads the session tickets
        ready.register(streams[-1], select.POLLIN)
    os.kill(daemon, signal.SIGSTOP)
    try:
        for s, request in zip(streams, requests):
            s.sendall(request)
        ready.poll(5000)  # requests that wait for their token are refused only once it is read
    finally:
        os.kill(daemon, signal.SIGCONT)
    replies = dict(map(answer, streams))
    return (429, replies[429]) if 429 in replies else replies.popitem()


def waiting():
    body, limit = b'{"role_id":"none","secret_id":"none"}', "limit of 4096 waiting requests"
    logins = [head("auth/approle/login", "", f"Content-Length: {len(body)}") + body] * 2100
    check("a login beyond a caller's half of the queue is refused by name", names(refusal_in_crowd(logins), 429, limit))
    lookups = [head(ENCRYPT, f"rk.{n:064x}", "Content-Length: 0") for n in range(2100)]
    check("a request whose token cannot be queued for reading is refused by name", names(refusal_in_crowd(lookups), 429, limit))


def connections():
    streams = [connect() for _ in range(12)]
    served = [is_served(s) for s in streams]
    check("connections = 8 keeps eight, and prefers new ones", (sum(served), served[0], served[-1]), (8, False, True))


def shares():
    token, streams = issue(), [connect(f"127.0.1.{n + 1}") for n in range(4)]
    check("a token's uploads are limited across addresses", [announce(s, 5 * MIB, token=token) for s in streams[:2]], [100, 503])
    streams[2].sendall(head(ENCRYPT, token, "Transfer-Encoding: chunked") + b"%x\r\n" % (5 * MIB))
    check("chunked uploads count too", answer(streams[2])[0], 503)
    check("another token may upload meanwhile", announce(streams[3], 3 * MIB), 100)
    streams.clear()
    assert eventually(lambda: metric("memory_used") == 0)
    s, body = connect(), b'{"plaintext":""}'.ljust(5 * MIB)
    check("abandoned and finished uploads return the share", [send(s, ENCRYPT, body, token=token)[0] for _ in range(2)], [200, 200])
    status, reply = send(s, ENCRYPT, json.dumps({"batch_input": [{"plaintext": "AAAA" * 180}] * 10000}).encode())
    check("a batch that can never fit names the setting", (status, "memory_mib" in str(reply)), (413, True))


def memory_limits():
    reads = [head("transit/keys/k", ROOT, method="GET")] * 600
    check("a request beyond its token's share is refused by name", names(refusal_in_crowd(reads), 429, "a token has reached its limit of 16 MiB"))
    streams = [connect(f"127.0.1.{n + 1}") for n in range(3)]
    check("two uploads begin", [announce(s, 6 * MIB, token=issue()) for s in streams[:2]], [100, 100])
    streams[2].sendall(head(ENCRYPT, ROOT, f"Content-Length: {6 * MIB}", "Expect: 100-continue"))
    check("an upload beyond the gateway's memory is refused by name", names(answer(streams[2]), 503, "limit of 64 MiB"))


def responses():
    def random(size):
        return send(connect(), f"transit/random/{size}", b'{"format":"hex"}')[0]

    streams = [connect(f"127.0.1.{n + 1}") for n in range(4)]
    check("uploads fill the memory for large bodies", [announce(s, 7 * MIB // 2, token=issue()) for s in streams], [100] * 4)
    check("only a response larger than its charge is refused", [random(32), random(131072)], [200, 503])
    check("its error names the limit", names(send(connect(), "transit/random/131072", b'{"format":"hex"}'), 503, "limit of 64 MiB"))
    streams.clear()
    assert eventually(lambda: metric("memory_used") == 0)
    check("it is sent once it fits", random(131072), 200)


def kms_status():
    def health_after_status():
        subprocess.run(["curl", "-s", "-m", "60", "--noproxy", "*", "--http2-prior-knowledge", "--unix-socket", "kms.sock", "--data-binary", "@-",
                        "-H", "content-type: application/grpc", "http://localhost/v2.KeyManagementService/Status"],
                       input=bytes(5), capture_output=True, check=False)
        return page("/health")

    check("health reports a failed KMS status", health_after_status(), (503, "kms: the last Status call failed\n"))
    send(connect(), "transit/keys/etcd")
    check("a good status restores health", health_after_status()[0], 200)


def one_mount_down():
    check("the other mounts stay in the balancer", [page("/ready" + q)[0] for q in ("", "?mount=transit", "?mount=other")], [200, 200, 503])
    check("only the strict sys/health fails", [send(connect(), "sys/health" + q, method="GET")[0] for q in ("", "?strict=true")], [200, 503])
    check("the other mounts work", "ciphertext" in G.transit("encrypt/k", plaintext=""))


assert eventually(lambda: page("/ready?protocol=transit")[0] == 200)
for step in sys.argv[1:]:
    globals()[step]()
sys.exit(bool(failed))
