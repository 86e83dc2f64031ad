#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the answers of hsm-sim/core/multibuf/selftest.c, computed with Python's integers alone."""
import hashlib

LANES = 8
EDGES = [(0, 0, 1), (0, 0, 2), (0, 0xFF, 0xFF), (0xFF, 0, 0), (0x55, 0xAA, 1), (0, 0x80, 0), (0x7F, 0xFF, 3), (0x11, 0x22, 4)]


def edge(i, size):
    front, back, last = EDGES[i % LANES]
    out = bytearray([front] * (size // 2) + [back] * (size - size // 2))
    out[0] = 0
    out[-1] = last
    return bytes(out)


def number(b):
    return int.from_bytes(b, "big")


def answer(name, outs, good=True):
    print(f'    "{hashlib.sha256(b"".join(bytes([good]) + o for o in outs)).hexdigest()}", /* {name} */')


# -- curves y^2 = x^3 - 3x + b ------------------------------------------------------------
class Curve:
    def __init__(self, name, size, p, n, b, gx, gy):
        self.name, self.size, self.p, self.n, self.b, self.g = name, size, p, n, b, (gx, gy)
        assert (gy * gy - gx**3 + 3 * gx - b) % p == 0

    def add(self, a, b):
        if a is None or b is None:
            return a or b
        if a[0] == b[0]:
            if (a[1] + b[1]) % self.p == 0:
                return None
            slope = (3 * a[0] * a[0] - 3) * pow(2 * a[1], -1, self.p)
        else:
            slope = (b[1] - a[1]) * pow(b[0] - a[0], -1, self.p)
        x = (slope * slope - a[0] - b[0]) % self.p
        return x, (slope * (a[0] - x) - a[1]) % self.p

    def times(self, k, point):
        out = None
        while k:
            out = self.add(out, point) if k & 1 else out
            point, k = self.add(point, point), k >> 1
        return out

    def text(self, x):
        return x.to_bytes(self.size, "big")

    def sign(self, key, digest, nonce):
        r = self.times(nonce, self.g)[0] % self.n
        return self.text(r) + self.text(pow(nonce, -1, self.n) * (number(digest) + r * key) % self.n)

    def answers(self):
        n = self.size
        keys = [number(edge(i, n)) for i in range(7)] + [self.n - 1]
        nonces = [number(edge(3 * i + 1, n)) for i in range(7)] + [self.n - 1]
        points = [self.times(k, self.g) for k in keys]
        answer(f"{self.name} pair", [self.text(k) + b"\4" + self.text(q[0]) + self.text(q[1]) for k, q in zip(keys, points)])
        answer("signature", [self.sign(k, edge(5 * i + 2, min(n, 64)), nonces[i]) for i, k in enumerate(keys)])
        answer("verification", [b""] * LANES)
        answer("agreement", [self.text(self.times(keys[i % 7], points[(i + 1) % LANES])[0]) for i in range(LANES)])


CURVES = [
    Curve("P-256", 32, 2**256 - 2**224 + 2**192 + 2**96 - 1, 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551,
          0x5AC635D8AA3A93E7B3EBBD55769886BC651D06B0CC53B0F63BCE3C3E27D2604B,
          0x6B17D1F2E12C4247F8BCE6E563A440F277037D812DEB33A0F4A13945D898C296, 0x4FE342E2FE1A7F9B8EE7EB4A7C0F9E162BCE33576B315ECECBB6406837BF51F5),
    Curve("P-384", 48, 2**384 - 2**128 - 2**96 + 2**32 - 1,
          0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFC7634D81F4372DDF581A0DB248B0A77AECEC196ACCC52973,
          0xB3312FA7E23EE7E4988E056BE3F82D19181D9C6EFE8141120314088F5013875AC656398D8A2ED19D2A85C8EDD3EC2AEF,
          0xAA87CA22BE8B05378EB1C71EF320AD746E1D3B628BA79B9859F741E082542A385502F25DBF55296C3A545E3872760AB7,
          0x3617DE4A96262C6F5D9E98BF9292DC29F8F41DBD289A147CE9DA3113B5F0B8C00A60B1CE1D7E819D7A431D7C90EA0E5F),
    Curve("P-521", 66, 2**521 - 1,
          2**521 - 0x5AE79787C40D069948033FEB708F65A2FC44A36477663B851449048E16EC79BF7,
          0x0051953EB9618E1C9A1F929A21A0B68540EEA2DA725B99B315F3B8B489918EF109E156193951EC7E937B1652C0BD3BB1BF073573DF883D2C34F1EF451FD46B503F00,
          0x00C6858E06B70404E9CD9E3ECB662395B4429C648139053FB521F828AF606B4D3DBAA14B5E77EFE75928FE1DC127A2FFA8DE3348B3C1856A429BF97E7E31C2E5BD66,
          0x011839296A789A3BC0045C8A5FB42C7D1BD998F54449579B446817AFBD17273E662C97EE72995EF42640C550B9013FAD0761353C7086A272C24088BE94769FD16650),
]


# -- RSA: each prime is given by its distance below a power of two --
def rsa(bits, below):
    primes = [2 ** (bits // 2) - b for b in below]
    n = primes[0] * primes[1]
    d = pow(65537, -1, (primes[0] - 1) * (primes[1] - 1))
    data = [edge(5 * i + 2, bits // 8) for i in range(LANES)]
    results = [pow(number(m), d, n).to_bytes(bits // 8, "big") for m in data]
    answer(f"RSA-{bits} signature", results)
    answer("verification", data)
    answer("decryption", results)


for curve in CURVES:
    curve.answers()
for bits, below in ((2048, (105, 179)), (3072, (3453, 4977)), (4096, (1557, 2543))):
    rsa(bits, below)
