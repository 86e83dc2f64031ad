/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, loads and saves the identity file.
 *
 * store/identity and raft/identity both record who the member and its peers are. The copy with
 * the higher sequence number wins.
 *
 * Each holds "RKIDENT1", u64 sequence, u64 store index, u32 highest store format, cluster id,
 * recovery epoch, member id, data uuid, u64 Raft id, key hash, u64 membership version, u32
 * count, members, SHA-256 of all that. Each member's entry holds its id, key hash, data uuid,
 * u64 Raft id, u8 has uuid, u8 non-voting, and its name and three addresses, each after a u32
 * length. Integers are little-endian. */
#include "cluster/link/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/codec.h"
#include "base/file.h"
#include "base/syserr.h"

#define FILE_NAME "identity"
#define MAGIC "RKIDENT1"
#define MAGIC_SIZE 8u
#define WHEN_SIZE 16u /* the sequence number and the index */

_Static_assert(sizeof(struct identity) + LIMIT_MEMBERS * sizeof(uint32_t[4]) + MAGIC_SIZE +
                       DIGEST_SIZE <=
                   IDENTITY_FILE_MAX,
               "the largest identity fits");

/* -- the format -- */

static void write_text(struct byte_writer *w, const char *text)
{
    write_u32(w, (uint32_t)strlen(text));
    write_bytes(w, text, strlen(text));
}

static void encode_row(struct byte_writer *w, const struct directory_row *row)
{
    write_bytes(w, row->member_id, ID_SIZE);
    write_bytes(w, row->spki_hash, X509_SPKI_HASH);
    write_bytes(w, row->data_uuid, ID_SIZE);
    write_u64(w, row->raft_id);
    write_u8(w, row->has_uuid);
    write_u8(w, row->non_voting);
    write_text(w, row->name);
    write_text(w, row->client_address);
    write_text(w, row->peer_address);
    write_text(w, row->join_address);
}

size_t identity_encode(const struct identity *id, uint8_t *out)
{
    struct byte_writer w = writer_of(out, IDENTITY_FILE_MAX);
    write_bytes(&w, MAGIC, MAGIC_SIZE);
    write_u64(&w, id->sequence);
    write_u64(&w, id->index);
    write_u32(&w, id->format);
    write_bytes(&w, id->self.cluster_id, ID_SIZE);
    write_bytes(&w, id->self.recovery_epoch, ID_SIZE);
    write_bytes(&w, id->self.member_id, ID_SIZE);
    write_bytes(&w, id->self.data_uuid, ID_SIZE);
    write_u64(&w, id->self.raft_id);
    write_bytes(&w, id->spki_hash, X509_SPKI_HASH);
    write_u64(&w, id->members.membership_version);
    write_u32(&w, id->members.count);
    for (unsigned i = 0; i < id->members.count; i++) {
        encode_row(&w, &id->members.row[i]);
    }
    const struct bytes content = bytes_of(out, IDENTITY_FILE_MAX - w.left);
    digest_sha256(&content, 1, write_reserve(&w, DIGEST_SIZE));
    return content.size + DIGEST_SIZE;
}

/* `out` is zeroed. */
static void read_text(struct byte_reader *r, char *out, size_t capacity)
{
    const struct bytes text = read_string(r, (uint32_t)capacity - 1);
    bytes_copy(out, text);
    r->bad = r->bad || strlen(out) != text.size;
}

static bool read_flag(struct byte_reader *r)
{
    const uint8_t flag = read_u8(r);
    r->bad = r->bad || flag > 1;
    return flag == 1;
}

static void decode_row(struct byte_reader *r, struct directory_row *row)
{
    read_bytes(r, row->member_id, ID_SIZE);
    read_bytes(r, row->spki_hash, X509_SPKI_HASH);
    read_bytes(r, row->data_uuid, ID_SIZE);
    row->raft_id = read_u64(r);
    row->has_uuid = read_flag(r);
    row->non_voting = read_flag(r);
    read_text(r, row->name, sizeof row->name);
    read_text(r, row->client_address, sizeof row->client_address);
    read_text(r, row->peer_address, sizeof row->peer_address);
    read_text(r, row->join_address, sizeof row->join_address);
}

enum err identity_decode(struct bytes file, struct identity *out)
{
    uint8_t sum[DIGEST_SIZE];
    memset(out, 0, sizeof *out);
    REQUIRE(file.size > DIGEST_SIZE, ERR_CORRUPT);
    const struct bytes content = bytes_of(file.data, file.size - DIGEST_SIZE);
    digest_sha256(&content, 1, sum);
    REQUIRE(memcmp(sum, file.data + content.size, DIGEST_SIZE) == 0, ERR_CORRUPT);
    struct byte_reader r = reader_of(content);
    REQUIRE(bytes_equal(read_span(&r, MAGIC_SIZE), bytes_of_text(MAGIC)), ERR_CORRUPT);
    out->sequence = read_u64(&r);
    out->index = read_u64(&r);
    out->format = read_u32(&r);
    read_bytes(&r, out->self.cluster_id, ID_SIZE);
    read_bytes(&r, out->self.recovery_epoch, ID_SIZE);
    read_bytes(&r, out->self.member_id, ID_SIZE);
    read_bytes(&r, out->self.data_uuid, ID_SIZE);
    out->self.raft_id = read_u64(&r);
    read_bytes(&r, out->spki_hash, X509_SPKI_HASH);
    out->members.membership_version = read_u64(&r);
    out->members.count = read_count(&r, LIMIT_MEMBERS);
    for (unsigned i = 0; i < out->members.count; i++) {
        decode_row(&r, &out->members.row[i]);
    }
    REQUIRE(reader_done(&r) && out->self.raft_id != 0, ERR_CORRUPT);
    return ERR_OK;
}

bool identity_equal(const struct identity *a, const struct identity *b)
{
    uint8_t one[IDENTITY_FILE_MAX], other[IDENTITY_FILE_MAX];
    const size_t size = identity_encode(a, one), skip = MAGIC_SIZE + WHEN_SIZE;
    return identity_encode(b, other) == size &&
           memcmp(one + skip, other + skip, size - skip - DIGEST_SIZE) == 0;
}

/* -- the two copies -- */

static enum err path_of(struct identity_dirs dirs, unsigned copy, char out[PATH_MAX])
{
    const int n = snprintf(out, PATH_MAX, "%s/" FILE_NAME, copy == 0 ? dirs.store : dirs.raft);
    REQUIRE(n < PATH_MAX, ERR_TOO_LARGE);
    return ERR_OK;
}

static enum err load_copy(struct identity_dirs dirs, unsigned copy, struct identity *out)
{
    char path[PATH_MAX];
    uint8_t file[IDENTITY_FILE_MAX];
    size_t size = 0;
    TRY(path_of(dirs, copy, path));
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    REQUIRE(fd >= 0 || errno != ENOENT, ERR_NOTFOUND);
    REQUIRE(fd >= 0 || errno == EIO, syserr("open %s", path));
    REQUIRE(fd >= 0 && file_read(fd, file, sizeof file, &size) == ERR_OK, ERR_CORRUPT);
    return identity_decode(bytes_of(file, size), out);
}

static enum identity_copy state_of(enum err e, bool current)
{
    if (e == ERR_OK) {
        if (current) {
            return IDENTITY_CURRENT;
        }
        return IDENTITY_OLDER;
    }
    if (e == ERR_NOTFOUND) {
        return IDENTITY_MISSING;
    }
    return IDENTITY_DAMAGED;
}

/* If the copies are of different members, the log's counts: a store can be replaced. */
enum err identity_load(struct identity_dirs dirs,
                       struct identity *out,
                       enum identity_copy copies[IDENTITY_COPIES])
{
    struct identity id[IDENTITY_COPIES];
    enum err e[IDENTITY_COPIES];
    for (unsigned i = 0; i < IDENTITY_COPIES; i++) {
        e[i] = load_copy(dirs, i, &id[i]);
        REQUIRE(e[i] == ERR_OK || e[i] == ERR_NOTFOUND || e[i] == ERR_CORRUPT, e[i]);
    }
    unsigned newer = e[1] == ERR_OK;
    if (e[0] == ERR_OK && e[1] == ERR_OK && id[0].self.raft_id == id[1].self.raft_id &&
        id[0].sequence > id[1].sequence) {
        newer = 0;
    }
    for (unsigned i = 0; copies != NULL && i < IDENTITY_COPIES; i++) {
        copies[i] = state_of(e[i], e[i] == ERR_OK && identity_equal(&id[i], &id[newer]));
    }
    REQUIRE(e[newer] == ERR_OK, ERR_NOTFOUND);
    *out = id[newer];
    return ERR_OK;
}

enum err identity_save(struct identity_dirs dirs, struct identity *id)
{
    char path[PATH_MAX];
    uint8_t file[IDENTITY_FILE_MAX];
    id->sequence++;
    const size_t size = identity_encode(id, file);
    for (unsigned i = IDENTITY_COPIES; i > 0; i--) {
        TRY(path_of(dirs, i - 1, path));
        TRY(file_replace(path, bytes_of(file, size), 0600));
    }
    return ERR_OK;
}

enum err identity_forget(struct identity_dirs dirs)
{
    char path[PATH_MAX];
    for (unsigned i = 0; i < IDENTITY_COPIES; i++) {
        TRY(path_of(dirs, i, path));
        REQUIRE(unlink(path) == 0 || errno == ENOENT, syserr("remove %s", path));
        TRY(file_sync_name(path));
    }
    return ERR_OK;
}
