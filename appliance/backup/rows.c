/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the rows of a backup file in order. A row may span chunks. Runs on the job's thread. */
#include "appliance/backup/internal.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "keyring/store/export.h"

#define CHANGED "it was modified after it was created, or is damaged"
#define MAX_ROW_SIZE (BACKUP_ROW_HEAD + 255u + LIMIT_COMMAND)

struct backup_rows {
    int fd;
    struct backup_reader *file;
    uint8_t key[CRYPT_KEY];
    uint64_t chunks;
    bool ended; /* the last chunk was decrypted */
    struct buf plain;
    size_t at;
    struct digest *digest;
    uint64_t rows, objects;
};

void backup_row_head(unsigned table,
                     struct bytes key,
                     struct bytes value,
                     uint8_t out[BACKUP_ROW_HEAD])
{
    out[0] = (uint8_t)table;
    out[1] = (uint8_t)key.size;
    put_u32(out + 2, (uint32_t)value.size);
}

static enum err with_reason(const char **why, enum err e, const char *text)
{
    *why = text;
    return e;
}

enum err backup_rows_open(const char *path,
                          const uint8_t key[CRYPT_KEY],
                          struct backup_rows **out,
                          const char **why)
{
    struct backup_rows *r = calloc(1, sizeof *r);
    if (r == NULL) {
        return with_reason(why, ERR_NOMEM, "there is not enough memory to process it");
    }
    memcpy(r->key, key, CRYPT_KEY);
    r->digest = digest_begin();
    r->fd = open(path, O_RDONLY | O_CLOEXEC);
    enum err e;
    if (r->fd >= 0) {
        e = backup_reader_open(r->fd, &r->file, why);
    } else {
        e = with_reason(why, ERR_IO, "it cannot be read");
    }
    if (e != ERR_OK) {
        backup_rows_close(r);
        return e;
    }
    *out = r;
    return ERR_OK;
}

void backup_rows_close(struct backup_rows *r)
{
    if (r == NULL) {
        return;
    }
    backup_reader_close(r->file);
    digest_drop(r->digest);
    buf_drop(&r->plain);
    file_close(&r->fd);
    bytes_wipe(r, sizeof *r);
    free(r);
}

static enum err open_chunk(struct backup_rows *r, const char **why)
{
    struct bytes sealed;
    uint8_t *buffer = NULL;
    const uint8_t *id = backup_reader_head(r->file)->backup_id;
    buf_consume(&r->plain, r->at);
    r->at = 0;
    TRY(backup_reader_next(r->file, &sealed, &r->ended, why));
    if (buf_reserve(&r->plain, sealed.size, MAX_ROW_SIZE + 2 * LIMIT_BACKUP_CHUNK, &buffer) !=
        ERR_OK) {
        return with_reason(why, ERR_NOMEM, "there is not enough memory to process it");
    }
    if (backup_chunk_open(r->key, id, r->chunks++, r->ended, sealed, buffer) != ERR_OK) {
        return with_reason(why, ERR_DATA_INVALID, CHANGED);
    }
    r->plain.size += sealed.size - CRYPT_TAG;
    return ERR_OK;
}

/* Decrypts chunks until `size` bytes follow r->at. Returns ERR_NOTFOUND at a clean end of data. */
static enum err ensure_buffered(struct backup_rows *r, size_t size, const char **why)
{
    while (r->plain.size - r->at < size) {
        if (r->ended) {
            REQUIRE(r->plain.size != r->at, ERR_NOTFOUND);
            return with_reason(why, ERR_DATA_INVALID, CHANGED);
        }
        TRY(open_chunk(r, why));
    }
    return ERR_OK;
}

/* Verifies the row counts and digest against the trailer. Returns ERR_NOTFOUND if they match. */
static enum err check_end(struct backup_rows *r, const char **why)
{
    struct bytes sealed;
    uint8_t digest[DIGEST_SIZE];
    bool last = false;
    const enum err e = backup_reader_next(r->file, &sealed, &last, why);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return with_reason(why, ERR_DATA_INVALID, CHANGED);
    }
    const struct backup_end *end = backup_reader_end(r->file);
    digest_end(r->digest, digest);
    r->digest = NULL;
    const bool same =
        end->rows == r->rows && end->objects == r->objects &&
        bytes_equal(bytes_of(digest, sizeof digest), bytes_of(end->digest, sizeof digest));
    REQUIRE(!same, ERR_NOTFOUND);
    return with_reason(why, ERR_DATA_INVALID, CHANGED);
}

enum err backup_rows_next(struct backup_rows *r, struct backup_row *out, const char **why)
{
    const enum err e = ensure_buffered(r, BACKUP_ROW_HEAD, why);
    if (e != ERR_OK) {
        if (e != ERR_NOTFOUND) {
            return e;
        }
        return check_end(r, why);
    }
    const uint8_t *head = r->plain.data + r->at;
    const size_t key = head[1], value = get_u32(head + 2);
    if (value > LIMIT_COMMAND) {
        return with_reason(why, ERR_DATA_INVALID, CHANGED);
    }
    const size_t size = BACKUP_ROW_HEAD + key + value;
    const enum err rest = ensure_buffered(r, size, why);
    if (rest != ERR_OK) {
        if (rest != ERR_NOTFOUND) {
            return rest;
        }
        return with_reason(why, ERR_DATA_INVALID, CHANGED);
    }
    const uint8_t *at = r->plain.data + r->at;
    if (r->rows > 0) {
        digest_add(r->digest, bytes_of(at, size));
    }
    out->table = at[0];
    out->key = bytes_of(at + BACKUP_ROW_HEAD, key);
    out->value = bytes_of(at + BACKUP_ROW_HEAD + key, value);
    r->at += size;
    r->rows++;
    if (out->table == EXPORT_OBJECT) {
        r->objects++;
    }
    return ERR_OK;
}
