/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the core's audit log file. A crash at any step leaves either the previous slot,
 * with its complete batch, or the new one. A slot holds the hash of its batch, so it is ignored if
 * the batch's text did not reach the disk. */
#include "hsm-sim/core/audit/log.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/digest.h"
#include "base/syserr.h"
#include "hsm-sim/limits.h"
#include "proto/audit/cipher.h"

#define BATCH ((size_t)LIMIT_AUDIT_BATCH * 512 + (size_t)2 * LIMIT_AUDIT_LINE) /* in bytes */
#define SIGNATURE_LINE 1280u /* bytes of an encrypted signature record and its part of a seal */
#define RING_UNIT 65536u     /* a ring whose size is no multiple of this was truncated */
#define RESERVE 16u          /* 1/16 of the ring is kept for logins and the log's own records */
#define LAST_RESERVE 64u     /* 1/64 of the ring is kept even from logins and refusals */

/* Escaping takes up to 6 bytes for each byte of a note or account; the other fields take under
 * 1024. */
_Static_assert(6 * (LIMIT_AUDIT_TEXT + LIMIT_ACCOUNT) + 1024 <= AUDIT_PLAIN,
               "every record can be encrypted");
_Static_assert(2 * (sizeof(struct statement) + LIMIT_NAME) + 1024 <= AUDIT_PLAIN,
               "so can a statement");

struct audit_log {
    struct secret memory; /* the allocation that holds this struct */
    int fd;
    uint64_t size; /* bytes in the ring */
    uint8_t mtk[32];
    const uint8_t *identity;
    struct audit_slot slot;
    uint8_t recipient[32];
    struct audit_cipher cipher; /* lasts for one batch */
    bool settled;
    bool damaged;         /* the file had damage when it was opened */
    unsigned reserved;    /* records for which space is held */
    uint64_t lost_before; /* lost records already reported since the log was opened */
    uint64_t signed_to;   /* see struct audit_status */
    unsigned waiting;     /* records in the batch */
    size_t used;
    uint8_t hash[LIMIT_AUDIT_BATCH][AUDIT_SHORT];
    uint8_t batch[BATCH];
};

/* -- the file --------------------------------------------------------------------------------- */

static enum err transfer(int fd, bool writes, uint8_t *data, size_t size, uint64_t at)
{
    while (size > 0) {
        ssize_t n;
        if (writes) {
            n = pwrite(fd, data, size, (off_t)at);
        } else {
            n = pread(fd, data, size, (off_t)at);
        }
        if (n == 0 || (n < 0 && errno != EINTR)) {
            return syserr_code(n == 0 ? ENODATA : errno, "%s core/audit",
                               writes ? "write" : "read");
        }
        const size_t done = n > 0 ? (size_t)n : 0;
        data += done;
        size -= done;
        at += done;
    }
    return ERR_OK;
}

/* Reads or writes text at a log offset, wrapping around the end of the ring. */
static enum err transfer_text(
    const struct audit_log *l, bool writes, uint8_t *data, size_t size, uint64_t offset)
{
    const uint64_t at = offset % l->size;
    const size_t first = size < l->size - at ? size : (size_t)(l->size - at);
    TRY(transfer(l->fd, writes, data, first, AUDIT_SLOTS + at));
    return transfer(l->fd, writes, data + first, size - first, AUDIT_SLOTS);
}

static enum err sync_file(const struct audit_log *l)
{
    REQUIRE(fdatasync(l->fd) == 0, syserr("sync core/audit"));
    return ERR_OK;
}

/* Writes the metadata over the older of the two slots. */
static enum err put_slot(struct audit_log *l)
{
    uint8_t sealed[AUDIT_SLOT];
    l->slot.sequence++;
    TRY(audit_slot_seal(&l->slot, l->mtk, sealed));
    return transfer(l->fd, true, sealed, sizeof sealed, (l->slot.sequence & 1) * AUDIT_SLOT);
}

static enum err store_slot(struct audit_log *l)
{
    TRY(put_slot(l));
    return sync_file(l);
}

/* Returns true if the slot's last batch is completely on disk. */
static bool batch_is_complete(const struct audit_log *l, const struct audit_slot *s)
{
    static uint8_t text[BATCH];
    uint8_t hash[DIGEST_SIZE];
    if (s->last_size == 0) {
        return true;
    }
    if (s->last_size > sizeof text || s->last_size > s->to ||
        transfer_text(l, false, text, s->last_size, s->to - s->last_size) != ERR_OK) {
        return false;
    }
    const struct bytes chunk = bytes_of(text, s->last_size);
    digest_sha256(&chunk, 1, hash);
    return memory_equal(hash, s->last_hash, sizeof hash);
}

/* ERR_NOTFOUND: the slot is zero or beyond the end of the file. ERR_CORRUPT, ERR_IO. */
static enum err read_slot(const struct audit_log *l, unsigned index, struct audit_slot *out)
{
    uint8_t sealed[AUDIT_SLOT] = { 0 };
    if (pread(l->fd, sealed, sizeof sealed, (off_t)index * AUDIT_SLOT) < 0) {
        return syserr("read core/audit");
    }
    REQUIRE(!bytes_all_zero(bytes_of(sealed, sizeof sealed)), ERR_NOTFOUND);
    const enum err e = audit_slot_open(sealed, l->mtk, out);
    REQUIRE(e == ERR_OK || e == ERR_NOMEM || e == ERR_CRYPTO, ERR_CORRUPT);
    return e;
}

static bool has_text(const struct audit_log *l)
{
    uint8_t first = 0;
    return pread(l->fd, &first, 1, AUDIT_SLOTS) == 1 && first != 0;
}

/* The result of loading if neither slot opens. */
static enum err explain_no_slot(const struct audit_log *l, const enum err e[2])
{
    REQUIRE(e[0] != ERR_IO && e[1] != ERR_IO, ERR_IO);
    if (e[0] == ERR_NOTFOUND && e[1] == ERR_NOTFOUND && !has_text(l)) {
        return ERR_NOTFOUND;
    }
    return ERR_CORRUPT;
}

/* Loads the newest slot that a crash has not interrupted. Damage to its last batch or to the other
 * slot does not end the log, because the slot has all that the next seal needs. */
static enum err load(struct audit_log *l)
{
    SECRET_SCOPED buffer = { 0 };
    enum err e[2];
    TRY(secret_alloc(&buffer, 2 * sizeof(struct audit_slot)));
    struct audit_slot *s = (void *)buffer.data;
    for (unsigned i = 0; i < 2; i++) {
        e[i] = read_slot(l, i, &s[i]);
        REQUIRE(e[i] != ERR_NOMEM && e[i] != ERR_CRYPTO, e[i]);
    }
    REQUIRE(e[0] == ERR_OK || e[1] == ERR_OK, explain_no_slot(l, e));
    const bool both = e[0] == ERR_OK && e[1] == ERR_OK;
    unsigned at = e[0] != ERR_OK || (both && s[1].sequence > s[0].sequence);
    if (both && s[0].to != s[1].to && !batch_is_complete(l, &s[at])) {
        at = 1 - at;
    }
    const bool complete = batch_is_complete(l, &s[at]);
    REQUIRE((complete || s[at].sequence > 1) && s[at].to - s[at].from <= l->size, ERR_CORRUPT);
    l->slot = s[at];
    l->damaged = l->damaged || !complete || (!both && l->slot.sequence > 1);
    return ERR_OK;
}

/* Loads the log without changing the file. A truncated ring is assumed to have had `size` bytes. */
static enum err examine(struct audit_log *l, size_t size)
{
    struct stat st;
    if (fstat(l->fd, &st) != 0) {
        return syserr("access core/audit");
    }
    if (st.st_size > (off_t)AUDIT_SLOTS) {
        l->size = (uint64_t)st.st_size - AUDIT_SLOTS;
    } else {
        l->size = 0;
    }
    if (l->size != size && (l->size < 2 * BATCH || l->size % RING_UNIT != 0)) {
        l->size = size;
        l->damaged = true;
    }
    return load(l);
}

/* Allocates the entire file at once, so that a full disk cannot affect it later. */
static enum err allocate_file(struct audit_log *l, size_t size)
{
    l->size = size;
    const off_t file_size = (off_t)(AUDIT_SLOTS + size);
    const int code = posix_fallocate(l->fd, 0, file_size);
    if (code != 0) {
        return syserr_code(code, "allocate core/audit");
    }
    REQUIRE(ftruncate(l->fd, file_size) == 0, syserr("truncate core/audit"));
    return ERR_OK;
}

/* Applies a new ring size, but only if the ring holds no unreleased text. */
static enum err resize(struct audit_log *l, size_t size)
{
    if (l->size == size || l->slot.from != l->slot.to) {
        return ERR_OK;
    }
    /* Slots that refer to no text are valid at either size, so a crash here loses nothing. */
    l->slot.last_size = 0;
    TRY(store_slot(l));
    TRY(store_slot(l));
    TRY(allocate_file(l, size));
    return sync_file(l);
}

static enum err clear_file(struct audit_log *l, size_t size)
{
    REQUIRE(ftruncate(l->fd, 0) == 0, syserr("truncate core/audit"));
    return allocate_file(l, size);
}

static enum err open_file(struct audit_log *l, size_t size)
{
    const enum err e = examine(l, size);
    if (e == ERR_NOTFOUND) {
        l->damaged = false;
        return clear_file(l, size);
    }
    TRY(e);
    if (l->damaged) {
        TRY(allocate_file(l, (size_t)l->size));
        TRY(audit_log_restore(l));
    }
    return resize(l, size);
}

static enum err make(int fd, const uint8_t mtk[32], struct audit_log **out)
{
    struct secret memory = { 0 };
    TRY(secret_alloc(&memory, sizeof(struct audit_log)));
    struct audit_log *l = (void *)memory.data;
    l->memory = memory;
    l->fd = fd;
    memcpy(l->mtk, mtk, sizeof l->mtk);
    *out = l;
    return ERR_OK;
}

enum err audit_log_check(int fd, const uint8_t mtk[32])
{
    struct audit_log *l = NULL;
    TRY(make(fd, mtk, &l));
    const enum err e = examine(l, SIZE_MAX);
    const bool damaged = l->damaged;
    audit_log_close(l);
    TRY(e);
    REQUIRE(!damaged, ERR_DAMAGED);
    return ERR_OK;
}

enum err audit_log_open(int fd, size_t size, const uint8_t mtk[32], struct audit_log **out)
{
    struct audit_log *l = NULL;
    assert(size >= 2 * BATCH);
    TRY(make(fd, mtk, &l));
    const enum err e = open_file(l, size);
    if (e != ERR_OK) {
        audit_log_close(l);
        return e;
    }
    *out = l;
    return ERR_OK;
}

void audit_log_close(struct audit_log *l)
{
    if (l != NULL) {
        struct secret memory = l->memory;
        secret_drop(&memory);
    }
}

/* -- repair -- */

bool audit_log_was_damaged(const struct audit_log *l)
{
    return l->damaged;
}

bool audit_log_is_intact(const struct audit_log *l)
{
    SECRET_SCOPED buffer = { 0 };
    if (secret_alloc(&buffer, sizeof(struct audit_slot)) != ERR_OK) {
        return true;
    }
    struct audit_slot *s = (void *)buffer.data;
    for (unsigned age = 0; age < 2 && age < l->slot.sequence; age++) {
        const uint64_t sequence = l->slot.sequence - age;
        const enum err e = read_slot(l, (unsigned)(sequence & 1), s);
        /* After a crash, the other slot may be one that was interrupted. */
        if (e != ERR_NOMEM && (e != ERR_OK || s->sequence < sequence)) {
            return false;
        }
    }
    return lseek(l->fd, 0, SEEK_END) == (off_t)(AUDIT_SLOTS + l->size) &&
           batch_is_complete(l, &l->slot);
}

/* Writes zeros up to the ring's size, because the sandbox allows no posix_fallocate. */
static enum err restore_size(const struct audit_log *l)
{
    uint8_t zeros[AUDIT_SLOT] = { 0 };
    const off_t end = (off_t)(AUDIT_SLOTS + l->size);
    off_t at = lseek(l->fd, 0, SEEK_END);
    for (; at >= 0 && at < end; at += (off_t)sizeof zeros) {
        size_t size;
        if (end - at < (off_t)sizeof zeros) {
            size = (size_t)(end - at);
        } else {
            size = sizeof zeros;
        }
        TRY(transfer(l->fd, true, zeros, size, (uint64_t)at));
    }
    REQUIRE(ftruncate(l->fd, end) == 0, syserr("truncate core/audit"));
    return ERR_OK;
}

enum err audit_log_restore(struct audit_log *l)
{
    struct audit_slot *s = &l->slot;
    assert(l->waiting == 0);
    TRY(restore_size(l));
    if (!batch_is_complete(l, s)) {
        s->last_size = 0;
    }
    TRY(store_slot(l));
    return store_slot(l);
}

enum err audit_log_move(struct audit_log *l, int fd)
{
    uint8_t chunk[AUDIT_SLOT];
    for (uint64_t at = 0; at < AUDIT_SLOTS + l->size; at += sizeof chunk) {
        if (transfer(l->fd, false, chunk, sizeof chunk, at) != ERR_OK) {
            memset(chunk, 0, sizeof chunk);
        }
        TRY(transfer(fd, true, chunk, sizeof chunk, at));
    }
    l->fd = fd;
    return ERR_OK;
}

/* -- batches ----------------------------------------------------------------------------------- */

static uint64_t used_bytes(const struct audit_log *l)
{
    return l->slot.to - l->slot.from + l->used + (uint64_t)l->reserved * LIMIT_AUDIT_LINE;
}

/* Checks for space for one more line and the seal after it. */
static bool has_space(const struct audit_log *l, uint64_t size)
{
    return used_bytes(l) + (size_t)3 * LIMIT_AUDIT_LINE <= size;
}

bool audit_log_has_space(const struct audit_log *l, enum audit_priority priority)
{
    switch (priority) {
        case AUDIT_ORDINARY: return has_space(l, l->size - l->size / RESERVE);
        case AUDIT_ATTEMPT: return has_space(l, l->size - l->size / LAST_RESERVE);
        case AUDIT_RECOVERY:
        default: return has_space(l, l->size);
    }
}

/* The last report may exceed the share, and every report needs the space of a full one. Otherwise
 * concurrent signatures, which are reported together, would be refused while single ones, and so
 * the status, still found space. */
bool audit_log_takes_signatures(const struct audit_log *l, size_t count)
{
    const uint64_t share = l->size * LIMIT_AUDIT_SIGNED_PERCENT / 100;
    const uint64_t ordinary = l->size - l->size / RESERVE;
    const uint64_t needed =
        (count > LIMIT_AUDIT_BATCH ? count : LIMIT_AUDIT_BATCH) * SIGNATURE_LINE;
    return has_space(l, share) && needed < ordinary && has_space(l, ordinary - needed);
}

bool audit_log_is_below(const struct audit_log *l, unsigned share)
{
    return used_bytes(l) < l->size / share;
}

bool audit_log_is_full(const struct audit_log *l)
{
    return !audit_log_has_space(l, AUDIT_ORDINARY);
}

void audit_log_reserve(struct audit_log *l, unsigned records)
{
    l->reserved = records;
}

static void fill_seal(struct audit_log *l, bool mark, uint64_t now_s, struct audit_seal *s)
{
    struct audit_slot *slot = &l->slot;
    memset(s, 0, sizeof *s);
    s->number = slot->seals;
    s->count = slot->tree.count;
    audit_time_text(now_s, s->time);
    memcpy(s->core, slot->core, ID_SIZE);
    memcpy(s->log, slot->log, ID_SIZE);
    audit_tree_root(&slot->tree, s->root);
    s->mark = mark;
    s->hash_count = mark ? slot->tree.used : l->waiting;
    for (unsigned i = 0; i < s->hash_count; i++) {
        memcpy(mark ? s->peak[i] : s->short_hash[i], mark ? slot->tree.node[i] : l->hash[i],
               mark ? AUDIT_HASH : AUDIT_SHORT);
    }
}

/* Generates the next key, names it in the seal, and signs with the old key for the last time. */
static enum err sign_batch(struct audit_log *l, bool mark, uint64_t now_s)
{
    struct audit_slot *slot = &l->slot;
    struct audit_seal seal;
    uint8_t key[32];
    char line[LIMIT_AUDIT_LINE];
    fill_seal(l, mark, now_s, &seal);
    memcpy(key, slot->key, sizeof key);
    enum err e = crypt_random(slot->key, sizeof slot->key);
    if (e == ERR_OK) {
        e = ed25519_public(slot->key, seal.next);
    }
    size_t size = 0;
    if (e == ERR_OK) {
        size = audit_seal_sign(l->identity, key, line, audit_seal_body(&seal, line));
    }
    bytes_wipe(key, sizeof key);
    if (size == 0 || size + 1 > sizeof l->batch - l->used) {
        return ERR_CRYPTO;
    }
    memcpy(l->batch + l->used, line, size);
    l->used += size;
    l->batch[l->used++] = '\n';
    memcpy(slot->root, seal.root, AUDIT_HASH);
    slot->sealed = slot->tree.count;
    slot->seals++;
    return ERR_OK;
}

static enum err write_batch(struct audit_log *l, bool mark, uint64_t now_s)
{
    struct audit_slot *slot = &l->slot;
    TRY(sign_batch(l, mark, now_s));
    const struct bytes text = bytes_of(l->batch, l->used);
    TRY(transfer_text(l, true, l->batch, l->used, slot->to));
    digest_sha256(&text, 1, slot->last_hash);
    slot->last_size = (uint32_t)l->used;
    slot->to += l->used;
    l->used = 0;
    l->waiting = 0;
    bytes_wipe(&l->cipher, sizeof l->cipher);
    l->settled = false;
    return store_slot(l);
}

bool audit_log_has_pending(const struct audit_log *l)
{
    return l->waiting > 0;
}

enum err audit_log_commit(struct audit_log *l, uint64_t now_s)
{
    if (l->waiting > 0) {
        return write_batch(l, false, now_s);
    }
    return ERR_OK;
}

static bool encrypts(const struct audit_log *l)
{
    return !bytes_all_zero(bytes_of(l->recipient, sizeof l->recipient));
}

static enum err put_record(struct audit_log *l, const struct audit_record *r)
{
    char line[LIMIT_AUDIT_LINE];
    uint8_t leaf[AUDIT_HASH];
    size_t size = audit_record_line(r, l->slot.tree.count + 1, line);
    if (encrypts(l) && !r->readable &&
        audit_encrypt(&l->cipher, l->recipient, line, &size) != ERR_OK) {
        return ERR_CRYPTO;
    }
    if (l->waiting == LIMIT_AUDIT_BATCH ||
        l->used + size + 1 + LIMIT_AUDIT_LINE > sizeof l->batch) {
        TRY(write_batch(l, false, r->time_s));
    }
    if (r->signing != NULL) {
        l->signed_to = l->slot.tree.count + 1;
    }
    audit_leaf(bytes_of(line, size), leaf);
    memcpy(l->hash[l->waiting++], leaf, AUDIT_SHORT);
    memcpy(l->batch + l->used, line, size);
    l->used += size;
    l->batch[l->used++] = '\n';
    for (unsigned i = 0; i < l->slot.heads; i++) {
        TRY(audit_tree_add(&l->slot.since[i], 0, leaf));
    }
    return audit_tree_add(&l->slot.tree, 0, leaf);
}

static enum audit_priority priority_of(const struct audit_record *r)
{
    if (r->priority != AUDIT_ORDINARY) {
        return r->priority;
    }
    if (r->class == AUDIT_LOGMANAGE && r->result == ERR_OK) {
        return AUDIT_RECOVERY;
    }
    if (r->class == AUDIT_ACCESS || r->class == AUDIT_LOGMANAGE) {
        return AUDIT_ATTEMPT;
    }
    return AUDIT_ORDINARY;
}

enum err audit_log_add(struct audit_log *l, const struct audit_record *r)
{
    if (!audit_log_has_space(l, priority_of(r))) {
        l->slot.lost += r->times > 1 ? r->times : 1;
        return ERR_OK;
    }
    if (l->slot.lost > 0) {
        const struct audit_record lost = { .class = AUDIT_LOGMANAGE,
                                           .what = "records lost: the log was full",
                                           .result = ERR_AUDIT_FULL,
                                           .time_s = r->time_s,
                                           .times = l->slot.lost > UINT32_MAX
                                                        ? UINT32_MAX
                                                        : (uint32_t)l->slot.lost };
        l->lost_before += l->slot.lost;
        l->slot.lost = 0;
        TRY(put_record(l, &lost));
    }
    return put_record(l, r);
}

enum err audit_log_mark(struct audit_log *l, uint64_t now_s, uint64_t *at)
{
    TRY(audit_log_commit(l, now_s));
    if (!has_space(l, l->size)) {
        return ERR_AUDIT_FULL;
    }
    *at = l->slot.to;
    return write_batch(l, true, now_s);
}

bool audit_log_is_settled(const struct audit_log *l)
{
    return l->settled;
}

enum err audit_log_settle(struct audit_log *l)
{
    if (!l->settled) {
        TRY(store_slot(l));
    }
    l->settled = true;
    return ERR_OK;
}

/* Starting and configuring a log */

bool audit_log_is_begun(const struct audit_log *l)
{
    return l->slot.sequence > 0;
}

bool audit_log_belongs_to(const struct audit_log *l, const uint8_t core[ID_SIZE])
{
    return l->slot.sequence > 0 && id_equal(l->slot.core, core);
}

void audit_log_set_identity(struct audit_log *l, const uint8_t identity[32])
{
    l->identity = identity;
}

enum err audit_log_begin(struct audit_log *l, const uint8_t core[ID_SIZE], uint64_t now_s)
{
    struct audit_slot *s = &l->slot;
    struct audit_slot before = { .sequence = s->sequence,
                                 .from = s->from,
                                 .to = s->to,
                                 .lost = s->lost,
                                 .choice = s->sequence > 0 ? s->choice : AUDIT_INITIAL };
    uint64_t at = 0;
    assert(l->waiting == 0);
    if (audit_log_belongs_to(l, core)) {
        before.raised = s->raised;
        before.shared = s->shared;
    } else {
        before.choice |= AUDIT_KEYMANAGE; /* even after zeroize: a new cluster may follow */
    }
    bytes_wipe(s, sizeof *s);
    *s = before;
    bytes_wipe(&before, sizeof before);
    if (!has_space(l, l->size)) { /* a new log must start, so drop the unreleased text */
        s->from = s->to;
    }
    l->signed_to = 0;
    s->heads = 1; /* other members have no head yet, so track from record 0 */
    memcpy(s->core, core, ID_SIZE);
    TRY(crypt_random(s->log, ID_SIZE));
    TRY(crypt_random(s->key, sizeof s->key));
    return audit_log_mark(l, now_s, &at);
}

unsigned audit_log_classes(const struct audit_log *l)
{
    return l->slot.choice | AUDIT_LOGMANAGE;
}

void audit_log_set_classes(struct audit_log *l, unsigned choice)
{
    l->slot.choice = choice;
}

void audit_log_add_defaults(struct audit_log *l, uint64_t generation)
{
    if (l->slot.raised && generation == 0 && l->slot.choice == AUDIT_INITIAL) {
        l->slot.choice |= AUDIT_FIRST;
    }
}

bool audit_log_set_raised(struct audit_log *l, bool raised)
{
    const unsigned before = l->slot.choice;
    if (l->slot.raised != raised) {
        l->slot.raised = raised;
        l->settled = false;
        audit_log_add_defaults(l, l->slot.shared.generation);
    }
    return l->slot.choice != before;
}

const uint8_t *audit_log_recipient(const struct audit_log *l)
{
    return l->recipient;
}

void audit_log_set_recipient(struct audit_log *l, const uint8_t public_key[32])
{
    memcpy(l->recipient, public_key, sizeof l->recipient);
    bytes_wipe(&l->cipher, sizeof l->cipher);
}

const struct audit_shared *audit_log_shared(const struct audit_log *l)
{
    return &l->slot.shared;
}

enum err audit_log_set_shared(struct audit_log *l, const struct audit_shared *shared)
{
    assert(l->waiting == 0);
    l->slot.shared = *shared;
    return store_slot(l);
}

/* Exporting the log */

enum err audit_log_read(const struct audit_log *l, uint64_t offset, uint8_t *out, size_t *size)
{
    if (offset < l->slot.from || offset > l->slot.to) {
        return ERR_NOTFOUND;
    }
    const uint64_t available = l->slot.to - offset;
    if (available < *size) {
        *size = (size_t)available;
    }
    return transfer_text(l, false, out, *size, offset);
}

enum err audit_log_release(struct audit_log *l, uint64_t offset)
{
    if (offset < l->slot.from || offset > l->slot.to) {
        return ERR_NOTFOUND;
    }
    if (offset == l->slot.from) {
        return ERR_OK;
    }
    l->slot.from = offset;
    l->settled = true; /* the slot that this overwrites is the one with the older key */
    return store_slot(l);
}

/* Finds the head that the other members have, and drops the older heads. */
static bool find_head(struct audit_slot *s, uint64_t count)
{
    for (unsigned i = 0; i < s->heads; i++) {
        if (s->since[i].from == count) {
            s->heads -= i;
            memmove(s->since, s->since + i, s->heads * sizeof s->since[0]);
            return true;
        }
    }
    return false;
}

/* Remembers the head being handed out. If the table is full, drops the oldest unconfirmed head. */
static void add_head(struct audit_slot *s)
{
    if (s->since[s->heads - 1].from == s->tree.count) {
        return;
    }
    if (s->heads == AUDIT_HEADS) {
        s->heads--;
        memmove(s->since + 1, s->since + 2, (s->heads - 1) * sizeof s->since[0]);
    }
    audit_tree_begin(&s->since[s->heads++], s->tree.count);
}

/* Reads the last seal, which is the final line of the last batch. */
static enum err read_seal(const struct audit_log *l, uint8_t line[LIMIT_AUDIT_LINE], size_t *size)
{
    const struct audit_slot *s = &l->slot;
    uint8_t text[2 * LIMIT_AUDIT_LINE];
    const size_t tail = s->last_size < sizeof text ? s->last_size : sizeof text;
    if (tail == 0 || !batch_is_complete(l, s)) {
        return ERR_BUSY; /* no seal is readable until the next batch is written */
    }
    TRY(transfer_text(l, false, text, tail, s->to - tail));
    const uint8_t *end = text + tail - 1;
    const uint8_t *before = memrchr(text, '\n', (size_t)(end - text));
    const uint8_t *begin = before == NULL ? text : before + 1;
    *size = (size_t)(end - begin);
    assert(*size < LIMIT_AUDIT_LINE);
    memcpy(line, begin, *size);
    return ERR_OK;
}

enum err audit_log_head(struct audit_log *l,
                        const struct audit_known *known,
                        uint8_t line[LIMIT_AUDIT_LINE],
                        size_t *line_size,
                        struct audit_tree *since)
{
    struct audit_slot *s = &l->slot;
    const bool same = known->log != NULL && id_equal(known->log, s->log);
    assert(l->waiting == 0);
    if (!find_head(s, same ? known->count : 0)) {
        return ERR_REFUSED;
    }
    TRY(read_seal(l, line, line_size));
    *since = s->since[0];
    add_head(s);
    l->settled = true;
    return store_slot(l);
}

void audit_log_head_hash(const struct audit_log *l, uint8_t out[AUDIT_HASH])
{
    audit_head_hash(l->slot.sealed, l->slot.root, out);
}

void audit_log_status(const struct audit_log *l, struct audit_status *out)
{
    const struct audit_slot *s = &l->slot;
    *out = (struct audit_status){ .choice = audit_log_classes(l),
                                  .full = audit_log_is_full(l),
                                  .size = l->size,
                                  .from = s->from,
                                  .to = s->to,
                                  .records = s->tree.count,
                                  .signed_to = l->signed_to,
                                  .refuses_signatures = !audit_log_takes_signatures(l, 1),
                                  .lost = l->lost_before + s->lost };
    memcpy(out->log, s->log, ID_SIZE);
    if (encrypts(l)) {
        audit_key_id(l->recipient, out->key_id);
    }
}
