# SPDX-License-Identifier: Apache-2.0
"""The bounds on what the program reads and holds. Those of a format are the same as in the product."""
SHARE_MANIFEST = 1960  # also holds a migration request
BOX = 22080
CHUNK = 1 << 20
ROW = 1 << 20  # one row's value
SHARES = 16
PASSWORD = 255
SCRYPT_LOG_N = 20  # needs 1 GiB
VERSIONS = 4096  # of one named key
TTLV_DEPTH = 12
INPUT_FILE = 65536  # a share, a password or the recipient's key
RECIPIENT_BITS = range(2048, 16385)
INDEX_CACHE_KIB = 2048
KEYRINGS_NAMED = 10  # in a message
