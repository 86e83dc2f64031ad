/* SPDX-License-Identifier: Apache-2.0 */
/* A partition archive: transfers that cores sealed for a cloning domain, between a descriptive head
 * and a checksum. Only the transfers are authenticated. Thread-safe.
 *
 * Numbers are little-endian.
 *
 *   Bytes   Content
 *   8       `RKPART01`
 *   16, 32  keyring id, zero-padded label
 *   8, 8    Unix time, number of objects
 *   any     transfers, each after its u32 size; the masking key is first
 *   32      SHA-256 of all the above
 *
 * A transfer is that of cloning (docs/internals/blob-formats.md), requested with `RKARCHV1` in
 * place of an offer. Its 112-byte head is `RKARCHV1`, 16 zeros, the source's keyring id, 32
 * zeros, the source's u64 policy bits and 32 random bytes. The container's key is HK(domain key,
 * no salt, `domain-archive`, head). tests/lib/archive.py is a second reader. */
#ifndef RINGKEEP_PROTO_BACKUP_ARCHIVE_H
#define RINGKEEP_PROTO_BACKUP_ARCHIVE_H

#include "proto/key/container.h"

#define ARCHIVE_MAGIC "RKPART01"
/* The archive's header, which is written to the file as is. */
struct archive_head {
    uint8_t magic[8], keyring_id[ID_SIZE], label[LIMIT_LABEL], made_s[8], objects[8];
};
enum err archive_add(struct buf *file, struct bytes transfer) MUST_USE;
enum err archive_end(struct buf *file) MUST_USE;
enum err archive_transfer(struct bytes transfer, struct container_header *out) MUST_USE;
/* Validates an archive and points *transfers into it, for container_list_next. Returns
 * ERR_MALFORMED if the file is not an archive, and ERR_BAD_TAG if it is damaged or incomplete. */
enum err archive_read(struct bytes file,
                      struct archive_head *head,
                      struct bytes *transfers) MUST_USE;

#endif
