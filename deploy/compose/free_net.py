#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the first three bytes of a free /24 in 10.89.0.0/16.

free_net.py SEED: reads the subnets in use (one a.b.c.d/n per line) and /proc/net/route from standard input. SEED
selects where the search starts, so that two callers rarely collide."""
import hashlib
import ipaddress
import sys


def taken(line):
    words = line.split()
    if len(words) == 1 and "/" in words[0]:
        return ipaddress.ip_network(words[0], strict=False)
    if len(words) > 7 and len(words[1]) == 8 and words[1] != "Destination":
        destination, mask = (ipaddress.IPv4Address(bytes.fromhex(words[i])[::-1]) for i in (1, 7))
        return None if int(mask) == 0 else ipaddress.ip_network(f"{destination}/{mask}", strict=False)
    return None


used = [n for n in map(taken, sys.stdin) if n is not None and n.version == 4]
begin = hashlib.sha256(sys.argv[1].encode()).digest()[0]
for i in range(256):
    net = ipaddress.ip_network(f"10.89.{(begin + i) % 256}.0/24")
    if not any(net.overlaps(n) for n in used):
        print(str(net.network_address).rsplit(".", 1)[0])
        sys.exit(0)
sys.exit(1)
