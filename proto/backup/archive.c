/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and checks partition archives. */
#include "proto/backup/archive.h"

#include <string.h>

#include "base/crypt/digest.h"

enum err archive_add(struct buf *file, struct bytes transfer)
{
    uint8_t size[4];
    put_u32(size, (uint32_t)transfer.size);
    TRY(buf_append(file, bytes_of(size, sizeof size), LIMIT_ARCHIVE));
    return buf_append(file, transfer, LIMIT_ARCHIVE);
}

enum err archive_end(struct buf *file)
{
    uint8_t sum[DIGEST_SIZE];
    const struct bytes all = buf_bytes(file);
    digest_sha256(&all, 1, sum);
    return buf_append(file, bytes_of(sum, sizeof sum), LIMIT_ARCHIVE);
}

enum err archive_transfer(struct bytes transfer, struct container_header *out)
{
    if (transfer.size < CONTAINER_TRANSFER_HEAD || !container_is_archive(transfer)) {
        return ERR_BLOB_INVALID;
    }
    return container_parse(
        bytes_of(transfer.data + CONTAINER_TRANSFER_HEAD, transfer.size - CONTAINER_TRANSFER_HEAD),
        out);
}

enum err archive_read(struct bytes file, struct archive_head *head, struct bytes *transfers)
{
    uint8_t sum[DIGEST_SIZE];
    struct container_header h;
    uint64_t objects = 0;
    if (file.size < sizeof *head + sizeof sum ||
        memcmp(file.data, ARCHIVE_MAGIC, sizeof head->magic) != 0) {
        return ERR_MALFORMED;
    }
    file.size -= sizeof sum;
    memcpy(head, file.data, sizeof *head);
    *transfers = bytes_of(file.data + sizeof *head, file.size - sizeof *head);
    struct bytes rest = *transfers, one;
    while (container_list_next(&rest, &one)) {
        if (archive_transfer(one, &h) != ERR_OK) {
            return ERR_BAD_TAG;
        }
        if (h.purpose == CONTAINER_CLONED) {
            objects += h.count;
        }
    }
    digest_sha256(&file, 1, sum);
    const bool complete = rest.size == 0 && objects == get_u64(head->objects);
    REQUIRE(complete && memcmp(sum, file.data + file.size, sizeof sum) == 0, ERR_BAD_TAG);
    return ERR_OK;
}
