/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the file of unreported key uses (docs/internals/key-usage.md). */
#include "appliance/state/uses_file.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/checksum.h"
#include "base/codec.h"
#include "base/file.h"
#include "base/syserr.h"

#define MAGIC UINT64_C(0x0100736573754b52) /* "RKuses", 0, and the format */
#define HEAD 16u
#define RECORD sizeof(struct record)
#define FILE_MAX (HEAD + LIMIT_USES * RECORD + CHECKSUM_SIZE)

struct record {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE], client[DIGEST_SIZE], handle[8], last_s[8];
};

static void encode(void *arg, const struct use *use)
{
    struct record **next = arg, *out = (*next)++;
    memcpy(out->keyring_id, use->keyring_id, ID_SIZE);
    memcpy(out->object_id, use->object_id, ID_SIZE);
    memcpy(out->client, use->client, DIGEST_SIZE);
    put_u64(out->handle, use->handle);
    put_u64(out->last_s, use->last_s);
}

enum err uses_file_save(struct uses *u, const char *path)
{
    BUF_SCOPED file = { 0 };
    uint8_t *data = NULL;
    const size_t size = HEAD + uses_queued(u) * RECORD;
    TRY(buf_reserve(&file, size + CHECKSUM_SIZE, FILE_MAX, &data));
    struct record *next = (struct record *)(data + HEAD);
    put_u64(data, MAGIC);
    put_u64(data + 8, uses_since(u, NULL));
    (void)uses_peek(u, LIMIT_USES, encode, (void *)&next);
    put_u64(data + size, checksum_of(0, bytes_of(data, size)));
    return file_replace(path, bytes_of(data, size + CHECKSUM_SIZE), 0600);
}

enum err uses_file_decode(struct uses *u, struct bytes file)
{
    REQUIRE(file.size % RECORD == HEAD + CHECKSUM_SIZE, ERR_CORRUPT);
    const struct bytes content = bytes_of(file.data, file.size - CHECKSUM_SIZE);
    struct byte_reader r = reader_of(content);
    REQUIRE(read_u64(&r) == MAGIC && get_u64(file.data + content.size) == checksum_of(0, content),
            ERR_CORRUPT);
    const uint64_t since_s = read_u64(&r);
    if (since_s != 0) {
        uses_lose(u, since_s - 1);
    }
    for (size_t i = 0; i < file.size / RECORD; i++) {
        struct use use = { 0 };
        read_bytes(&r, use.keyring_id, ID_SIZE);
        read_bytes(&r, use.object_id, ID_SIZE);
        read_bytes(&r, use.client, DIGEST_SIZE);
        use.handle = read_u64(&r);
        use.last_s = read_u64(&r);
        uses_add(u, &use);
    }
    return ERR_OK;
}

enum err uses_file_take(struct uses *u, const char *path)
{
    BUF_SCOPED file = { 0 };
    uint8_t *data = NULL;
    struct stat st;
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    REQUIRE(fd >= 0, ERR_NOTFOUND);
    REQUIRE(fstat(fd, &st) == 0 && unlink(path) == 0, syserr("remove %s", path));
    TRY(file_sync_name(path));
    size_t size = MIN((size_t)st.st_size + 1, FILE_MAX);
    TRY(buf_reserve(&file, size, FILE_MAX, &data));
    TRY(file_read(fd, data, size, &size));
    return uses_file_decode(u, bytes_of(data, size));
}
