#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Searches for leaked secrets on behalf of tests/e2e/core/secret_leaks.sh. Run it as root.
  hold FILE..             keeps the secrets in these files in memory until stdin closes (positive control)
  cipher FILE             keeps libcrypto encryption and decryption contexts for the AES key in FILE,
                          but not the key itself, until stdin closes
  needles FILE            turns AES keys (one hex line each) into NEEDLES: the keys and their
                          encryption and decryption key schedules
  smk PID                 prints the 32 bytes after the marker in a key manager's memory, in hex
  memory NEEDLES PID..    searches the readable memory of processes
  files NEEDLES PATH..    searches files and directories
  capture OUT FIRST LAST  captures loopback TCP in this port range until SIGTERM
  streams NEEDLES FILE    searches a capture; also prints "ports A B .."
NEEDLES is a JSON object that maps names to hex bytes. Each match prints a line "NAME WHERE". The search itself is
done by tests/standalone/needles, which is fast enough for thousands of secrets. RINGKEEP_TEST_BUILD names its
build."""
import ctypes
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile

MARKER = b"RINGKEEP-TEST-SMK-" + b"MARKER-0123456"
LARGEST = 1 << 30  # larger mappings are a sanitizer's shadow memory
STEP = 1 << 24
SO_ATTACH_FILTER, SO_RCVBUFFORCE, SOL_PACKET, PACKET_STATISTICS = 26, 33, 263, 6


class Search:
    """Searches chunks of data for each secret, both raw and as hex text."""

    def __init__(self, path):
        self.longest = 0
        self.list = tempfile.NamedTemporaryFile("w")
        for name, value in json.load(open(path)).items():
            raw = bytes.fromhex(value)
            for form, data in (("", raw), (" (hex)", raw.hex().encode()), (" (HEX)", raw.hex().upper().encode())):
                self.list.write(f"{data.hex()} {name}{form}\n")
                self.longest = max(self.longest, len(data))
        self.list.flush()
        program = os.path.join(os.environ.get("RINGKEEP_TEST_BUILD", "build/dev"), "tests/standalone/needles")
        self.child = subprocess.Popen([program, self.list.name], stdin=subprocess.PIPE)

    def look(self, where, data):
        name = where.encode()[:500]
        for at in range(0, len(data) or 1, STEP):
            piece = data[at:at + STEP + self.longest]
            self.child.stdin.write(struct.pack("I", len(name)) + name + struct.pack("I", len(piece)) + piece)

    def end(self):
        """Returns 1 if a secret was found, otherwise 0."""
        self.child.stdin.close()
        code = self.child.wait()
        if code not in (0, 1):
            sys.exit("the search itself failed")
        return code


# -- AES-256 key schedules --


def double(b):
    return (b << 1 ^ (0x11B if b & 0x80 else 0)) & 0xFF


def times(a, b):
    out = 0
    while b:
        out, a, b = out ^ (a if b & 1 else 0), double(a), b >> 1
    return out


def make_sbox():
    box = [0x63] * 256
    for x in range(1, 256):
        inverse = next(y for y in range(1, 256) if times(x, y) == 1)
        box[x] = inverse ^ 0x63
        for turn in range(1, 5):
            box[x] ^= (inverse << turn | inverse >> (8 - turn)) & 0xFF
    return box


SBOX, MIX = [], {}


def round_keys(key):
    """Expands an AES-256 key into its fifteen 16-byte round keys (FIPS 197)."""
    if not SBOX:
        SBOX.extend(make_sbox())
    words, turn = [key[i:i + 4] for i in range(0, 32, 4)], 1
    while len(words) < 60:
        last = words[-1]
        if len(words) % 8 == 0:
            last = bytes([SBOX[last[1]] ^ turn, SBOX[last[2]], SBOX[last[3]], SBOX[last[0]]])
            turn = double(turn)
        elif len(words) % 8 == 4:
            last = bytes(SBOX[b] for b in last)
        words.append(bytes(a ^ b for a, b in zip(words[-8], last)))
    return [b"".join(words[i:i + 4]) for i in range(0, 60, 4)]


def unmix(block):
    """InvMixColumns."""
    if not MIX:
        MIX.update({n: [times(n, b) for b in range(256)] for n in (9, 11, 13, 14)})
    out = bytearray()
    for at in range(0, 16, 4):
        for i in range(4):
            a, b, c, d = (block[at + (i + k) % 4] for k in range(4))
            out.append(MIX[14][a] ^ MIX[11][b] ^ MIX[13][c] ^ MIX[9][d])
    return bytes(out)


def do_needles(path):
    out = {}
    for n, line in enumerate(open(path)):
        rounds = round_keys(bytes.fromhex(line))
        out[f"key {n}"] = line.strip()
        out[f"key {n} (encryption)"] = (rounds[2] + rounds[3]).hex()
        out[f"key {n} (decryption)"] = (unmix(rounds[12]) + unmix(rounds[11])).hex()
    print(json.dumps(out))
    return 0


def do_cipher(path):
    crypto = ctypes.CDLL("libcrypto.so.3")
    crypto.EVP_CIPHER_CTX_new.restype = crypto.EVP_aes_256_cbc.restype = ctypes.c_void_p
    key = ctypes.create_string_buffer(open(path, "rb").read(), 32)
    for encrypts in (0, 1):
        made = ctypes.c_void_p(crypto.EVP_CIPHER_CTX_new())
        if crypto.EVP_CipherInit_ex(made, ctypes.c_void_p(crypto.EVP_aes_256_cbc()), None, key, bytes(16), encrypts) != 1:
            sys.exit("no cipher")
    ctypes.memset(key, 0, 32)
    print("ready", flush=True)
    sys.stdin.read()
    return 0


def mappings(pid, access):
    for line in open(f"/proc/{pid}/maps"):
        span, mode, *rest = line.split()
        first, last = (int(x, 16) for x in span.split("-"))
        if mode.startswith(access) and last - first <= LARGEST:
            yield first, last, rest[-1] if len(rest) > 3 else "anonymous"


def memory(pid, overlap, access="r"):
    """Yields (location, bytes) for all memory of the process with that access, in overlapping chunks."""
    read = 0
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as mem:
        for first, last, name in mappings(pid, access):
            at = first
            while at < last:
                try:
                    mem.seek(at)
                    piece = mem.read(min(STEP, last - at))
                except OSError:
                    break
                if not piece:
                    break
                read += len(piece)
                yield f"{pid} {at:x} {name}", piece
                at += len(piece)
                if at < last and len(piece) > overlap:
                    at -= overlap
    if read < 100000:
        sys.exit(f"only {read} bytes of process {pid} could be read")


def all_files(paths):
    for path in paths:
        if os.path.isfile(path):
            yield path
        for directory, _, names in os.walk(path):
            for name in names:
                if os.path.isfile(os.path.join(directory, name)):  # no sockets
                    yield os.path.join(directory, name)


def do_hold(paths):
    held = [open(p, "rb").read() for p in paths]  # not stripped: a key may begin or end with whitespace bytes
    print("ready", flush=True)
    sys.stdin.read()
    return 0 if held else 1


def do_smk(pid):
    for _, data in memory(pid, 256, "rw"):  # the program's read-only data has the marker too
        at = data.find(MARKER)
        while at >= 0:
            # struct smk_set: count (1 or 2), then the primary SMK.
            follow = data[at + len(MARKER):at + len(MARKER) + 33]
            if len(follow) == 33 and follow[0] in (1, 2) and any(follow[1:]):
                print(follow[1:].hex())
                return 0
            at = data.find(MARKER, at + 1)
    return 1


def do_memory(needle_path, pids):
    search = Search(needle_path)
    for pid in pids:
        for where, data in memory(pid, search.longest):
            search.look(where, data)
    return search.end()


def do_files(needle_path, paths):
    search = Search(needle_path)
    names = list(all_files(paths))
    if not names:
        sys.exit("no file there")
    for name in names:
        search.look(name, open(name, "rb").read())
    return search.end()


def port_filter(first, last):
    """Classic BPF: IPv4, TCP, either port in the range."""
    code = [(0x28, 0, 0, 12), (0x15, 0, 9, 0x0800), (0x30, 0, 0, 23), (0x15, 0, 7, 6), (0xb1, 0, 0, 14),
            (0x48, 0, 0, 14), (0x35, 0, 1, first), (0x25, 0, 4, last),
            (0x48, 0, 0, 16), (0x35, 0, 1, first), (0x25, 0, 1, last), (0x06, 0, 0, 0), (0x06, 0, 0, 0x40000)]
    return b"".join(struct.pack("HBBI", *c) for c in code), len(code)


def do_capture(out, first, last):
    """Writes each TCP segment with a payload: ports, sequence, hex. Fails where the
    kernel dropped one."""
    raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    program, count = port_filter(first, last)
    held = ctypes.create_string_buffer(program)
    raw.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HL", count, ctypes.addressof(held)))
    raw.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 28)
    raw.bind(("lo", 0x0800))
    parent = os.getppid()
    # After SIGTERM, drain the packets that are already queued and stop.
    signal.signal(signal.SIGTERM, lambda *_: raw.setblocking(False))
    raw.settimeout(0.5)
    print("ready", flush=True)
    with open(out, "w") as sink:
        while True:
            try:
                packet, sender = raw.recvfrom(1 << 17)
            except BlockingIOError:
                break
            except TimeoutError:
                if raw.gettimeout() == 0 or os.getppid() != parent:
                    break
                continue
            if sender[2] == socket.PACKET_OUTGOING:
                continue  # the loopback shows each packet twice
            ip = packet[14:]
            tcp = ip[(ip[0] & 15) * 4:struct.unpack(">H", ip[2:4])[0] or len(ip)]
            source, target, sequence = struct.unpack(">HHI", tcp[:8])
            payload = tcp[(tcp[12] >> 4) * 4:]
            if payload:
                sink.write(f"{source} {target} {sequence} {payload.hex()}\n")
    dropped = struct.unpack("II", raw.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))[1]
    print("dropped", dropped, flush=True)
    return 1 if dropped else 0


def streams(path):
    """Payload of each direction of each connection, in the order of its bytes."""
    flows = {}
    for line in open(path):
        source, target, sequence, payload = line.split()
        flows.setdefault((int(source), int(target)), {})[int(sequence)] = bytes.fromhex(payload)
    for ends, pieces in flows.items():
        data, after = bytearray(), None
        for sequence in sorted(pieces):
            piece = pieces[sequence]
            if after is not None and sequence < after:
                piece = piece[after - sequence:]
            data += piece
            after = max(after or 0, sequence + len(pieces[sequence]))
        yield ends, bytes(data)


def do_streams(needle_path, path):
    search, ports = Search(needle_path), set()
    for ends, data in streams(path):
        ports.update(ends)
        search.look(f"{ends[0]}-{ends[1]}", data)
    print("ports", *sorted(ports), flush=True)
    return search.end()


def main():
    command, rest = sys.argv[1], sys.argv[2:]
    if command == "hold":
        return do_hold(rest)
    if command == "cipher":
        return do_cipher(rest[0])
    if command == "needles":
        return do_needles(rest[0])
    if command == "smk":
        return do_smk(int(rest[0]))
    if command == "memory":
        return do_memory(rest[0], [int(p) for p in rest[1:]])
    if command == "files":
        return do_files(rest[0], rest[1:])
    if command == "capture":
        return do_capture(rest[0], int(rest[1]), int(rest[2]))
    return do_streams(rest[0], rest[1])


if __name__ == "__main__":
    sys.exit(main())
