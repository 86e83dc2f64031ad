/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a backup file sequentially and verifies it without any secret key. Truncated, added, moved
 * or modified data is detected by the end of the file at the latest. */
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "proto/backup/backup.h"
#include "proto/backup/migration.h"

#define LAST_BIT (UINT32_C(1) << 31)
#define TRUNCATED "it is truncated: copy it again, or use another one"

struct backup_reader {
    int fd;
    struct backup_head head;
    struct backup_share_manifest share_manifest;
    struct backup_end end;
    struct digest *hash;
    uint64_t chunks;
    bool ended;
    enum err end_result; /* of the trailer check, which runs only once */
    const char *end_why;
    size_t front_size;
    uint8_t front[LIMIT_BACKUP_FRONT];
    uint8_t chunk[LIMIT_BACKUP_CHUNK + CRYPT_TAG];
};

static enum err fail_with(const char **why, enum err e, const char *text)
{
    *why = text;
    return e;
}

static enum err read_exactly(struct backup_reader *r, uint8_t *out, size_t size, const char **why)
{
    size_t got = 0;
    if (file_read(r->fd, out, size, &got) != ERR_OK) {
        return fail_with(why, ERR_IO, "it cannot be read");
    }
    if (got == size) {
        return ERR_OK;
    }
    return fail_with(why, ERR_DATA_INVALID, TRUNCATED);
}

/* -- header, share manifest and sealed keys -- */

static enum err read_front(struct backup_reader *r, const char **why)
{
    size_t got = 0;
    if (file_read(r->fd, r->front, BACKUP_HEAD, &got) != ERR_OK) {
        return fail_with(why, ERR_IO, "it cannot be read");
    }
    const enum err e = backup_head_parse(bytes_of(r->front, got), &r->head);
    if (e != ERR_OK) {
        return fail_with(why, ERR_DATA_INVALID,
                         e == ERR_UNSUPPORTED
                             ? "it comes from a newer release: use that release's ringkeep"
                             : "it is not a Ringkeep backup");
    }
    const size_t rest = (size_t)r->head.share_manifest_size + r->head.box_size;
    TRY(read_exactly(r, r->front + BACKUP_HEAD, rest, why));
    r->front_size = BACKUP_HEAD + rest;
    const struct bytes share_manifest =
        bytes_of(r->front + BACKUP_HEAD, r->head.share_manifest_size);
    struct migration_request request;
    if ((r->head.migration
             ? migration_request_read(share_manifest, &request)
             : backup_share_manifest_parse(share_manifest, &r->share_manifest)) != ERR_OK) {
        return fail_with(why, ERR_DATA_INVALID, "its header was modified");
    }
    digest_add(r->hash, backup_reader_front(r));
    return ERR_OK;
}

enum err backup_reader_open(int fd, struct backup_reader **out, const char **why)
{
    struct backup_reader *r = calloc(1, sizeof(*r));
    if (r == NULL) {
        return fail_with(why, ERR_NOMEM, "there is not enough memory to process it");
    }
    r->fd = fd;
    r->hash = digest_begin();
    const enum err e = read_front(r, why);
    if (e != ERR_OK) {
        backup_reader_close(r);
        return e;
    }
    *out = r;
    return ERR_OK;
}

void backup_reader_close(struct backup_reader *r)
{
    if (r != NULL) {
        digest_drop(r->hash);
        free(r);
    }
}

const struct backup_head *backup_reader_head(const struct backup_reader *r)
{
    return &r->head;
}

const struct backup_share_manifest *backup_reader_share_manifest(const struct backup_reader *r)
{
    return &r->share_manifest;
}

struct bytes backup_reader_front(const struct backup_reader *r)
{
    return bytes_of(r->front, r->front_size);
}

const struct backup_end *backup_reader_end(const struct backup_reader *r)
{
    return &r->end;
}

/* -- chunks and trailer ---------------------------------------------------------------- */

static enum err read_end(struct backup_reader *r, const char **why)
{
    uint8_t end[BACKUP_END + 1], hash[DIGEST_SIZE];
    size_t got = 0;
    digest_end(r->hash, hash);
    r->hash = NULL;
    if (file_read(r->fd, end, sizeof(end), &got) != ERR_OK) {
        return fail_with(why, ERR_IO, "it cannot be read");
    }
    if (got != BACKUP_END) {
        return fail_with(why, ERR_DATA_INVALID,
                         got < BACKUP_END ? TRUNCATED : "it has trailing data");
    }
    if (backup_end_verify(&r->head, bytes_of(end, BACKUP_END), &r->end) != ERR_OK) {
        return fail_with(why, ERR_DATA_INVALID,
                         "its signature does not match the core that it names");
    }
    const bool intact = r->end.chunks == r->chunks && memory_equal(hash, r->end.hash, sizeof(hash));
    REQUIRE(!intact, ERR_NOTFOUND);
    return fail_with(why, ERR_DATA_INVALID, "it was modified after it was created, or is damaged");
}

enum err backup_reader_next(struct backup_reader *r,
                            struct bytes *sealed,
                            bool *last,
                            const char **why)
{
    uint8_t head[4];
    if (r->ended) {
        if (r->hash != NULL) {
            r->end_result = read_end(r, &r->end_why);
        }
        REQUIRE(r->end_result != ERR_NOTFOUND, ERR_NOTFOUND);
        return fail_with(why, r->end_result, r->end_why);
    }
    TRY(read_exactly(r, head, sizeof(head), why));
    const uint32_t size = get_u32(head) & ~LAST_BIT;
    if (size > LIMIT_BACKUP_CHUNK) {
        return fail_with(why, ERR_DATA_INVALID,
                         "it was modified after it was created, or is damaged");
    }
    TRY(read_exactly(r, r->chunk, size + CRYPT_TAG, why));
    *sealed = bytes_of(r->chunk, size + CRYPT_TAG);
    *last = (get_u32(head) & LAST_BIT) != 0;
    digest_add(r->hash, bytes_of(head, sizeof(head)));
    digest_add(r->hash, *sealed);
    r->chunks++;
    r->ended = *last;
    return ERR_OK;
}

enum err backup_read_end(int fd, uint8_t out[BACKUP_END])
{
    const off_t at = lseek(fd, -(off_t)BACKUP_END, SEEK_END);
    REQUIRE(at >= 0 && pread(fd, out, BACKUP_END, at) == (ssize_t)BACKUP_END, ERR_IO);
    return ERR_OK;
}
