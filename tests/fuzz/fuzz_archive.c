/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the reader of partition archives. */
#include "proto/backup/archive.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct archive_head head;
    struct bytes transfers;
    if (archive_read(bytes_of(data, size), &head, &transfers) == ERR_OK) {
        fuzz_must(transfers.data + transfers.size < data + size, "the transfers are in the file");
    }
    return 0;
}

void fuzz_seeds(void)
{
    BUF_SCOPED file = { 0 };
    const uint8_t head[sizeof(struct archive_head)] = ARCHIVE_MAGIC;
    uint8_t one[CONTAINER_TRANSFER_HEAD + CONTAINER_HEADER + 48 + CONTAINER_TAG] =
        CONTAINER_ARCHIVE;
    const struct container_header h = { .purpose = CONTAINER_MASKING_KEYS,
                                        .count = 1,
                                        .body_size = 48 };
    container_header_write(&h, one + CONTAINER_TRANSFER_HEAD);
    fuzz_must(buf_append(&file, bytes_of(head, sizeof head), LIMIT_ARCHIVE) == ERR_OK &&
                  archive_add(&file, bytes_of(one, sizeof one)) == ERR_OK &&
                  archive_end(&file) == ERR_OK,
              "a seed is written");
    fuzz_seed("masking-key", buf_bytes(&file));
}
