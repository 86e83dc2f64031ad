/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the file of unreported key uses (docs/internals/key-usage.md).
 *
 * Integers are little-endian.
 *
 *   Bytes            Content
 *   8                `RKuses`, 0, and the format 1
 *   8                the time since which the member has lost no use, or 0 if the cluster knows
 *                    of all its losses
 *   80 for each use  keyring id, object id, the client's key hash, the handle with its kind (u64)
 *                    and the time (u64)
 *   8                the checksum of base/checksum.h
 *
 * A key has a use for each of its last clients, oldest first. A hash of zeros stands for those
 * that have lost their place. */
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
#define ROW_MAX ((USE_CLIENTS + 1) * RECORD)
#define FILE_MAX (HEAD + LIMIT_USES * ROW_MAX + CHECKSUM_SIZE)

struct record {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE], client[DIGEST_SIZE], handle[8], last_s[8];
};

static void put_record(struct record *out,
                       const struct use *use,
                       const uint8_t *client,
                       uint64_t last_s)
{
    memcpy(out->keyring_id, use->keyring_id, ID_SIZE);
    memcpy(out->object_id, use->object_id, ID_SIZE);
    memcpy(out->client, client, DIGEST_SIZE);
    put_u64(out->handle, use->handle);
    put_u64(out->last_s, last_s);
}

/* Adding the records in this order restores the list, from which `nobody` drops out again. */
static void encode(void *arg, const struct use *use, const struct use_clients *clients)
{
    static const uint8_t nobody[DIGEST_SIZE];
    struct record **next = arg;
    if (clients == NULL) {
        put_record((*next)++, use, use->client, use->last_s);
        return;
    }
    if (clients->more_s != 0) {
        put_record((*next)++, use, nobody, clients->more_s);
    }
    for (unsigned i = clients->count; i-- > 0;) {
        put_record((*next)++, use, clients->client[i].hash, clients->client[i].last_s);
    }
}

enum err uses_file_save(struct uses *u, const char *path)
{
    BUF_SCOPED file = { 0 };
    uint8_t *data = NULL;
    TRY(buf_reserve(&file, HEAD + uses_queued(u) * ROW_MAX + CHECKSUM_SIZE, FILE_MAX, &data));
    struct record *next = (struct record *)(data + HEAD);
    put_u64(data, MAGIC);
    put_u64(data + 8, uses_since(u, NULL));
    (void)uses_peek(u, LIMIT_USES, encode, (void *)&next);
    const size_t size = (size_t)((uint8_t *)next - data);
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
