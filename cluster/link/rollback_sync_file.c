/* SPDX-License-Identifier: Apache-2.0 */
/* Persists the members' known log positions in a file beside the log. The file has two slots, so
 * that a torn write leaves the previous one intact. It is written on the applier thread, or
 * synchronously on the loop when the write must come first (a term or vote, a quarantine,
 * truncating the log). A file from another recovery epoch or member is ignored.
 *
 * Slot: "RKPAST01", sequence u64, cluster id 16, recovery epoch 16, Raft id u64, size u64, the
 * rows, zero padding. The last 32 bytes are the SHA-256 of the rest. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "cluster/link/internal.h"
#include "cluster/link/past.h"

enum { HEAD = 8 + 8 + ID_SIZE + ID_SIZE + 8 + 8, BODY = ROLLBACK_SYNC_SLOT - DIGEST_SIZE };
_Static_assert(HEAD + ROLLBACK_ENCODED <= BODY, "the rows fit a slot");

static const char magic[8] = { 'R', 'K', 'P', 'A', 'S', 'T', '0', '1' };

struct job {
    struct cluster *c;
    uint64_t sequence;
    enum err e;
    int code; /* errno, if e is ERR_IO */
    uint8_t slot[ROLLBACK_SYNC_SLOT];
};

/* -- slots ------------------------------------------------------------------------------- */

static void checksum(const uint8_t slot[ROLLBACK_SYNC_SLOT], uint8_t out[DIGEST_SIZE])
{
    const struct bytes body = bytes_of(slot, BODY);
    digest_sha256(&body, 1, out);
}

struct slot_head {
    char magic[sizeof magic];
    uint64_t sequence;
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    uint64_t raft_id;
    uint64_t size; /* of the rows */
};

static struct slot_head head_of(const uint8_t slot[HEAD])
{
    struct slot_head h;
    struct byte_reader r = reader_of(bytes_of(slot, HEAD));
    read_bytes(&r, h.magic, sizeof h.magic);
    h.sequence = read_u64(&r);
    read_bytes(&r, h.cluster_id, sizeof h.cluster_id);
    read_bytes(&r, h.recovery_epoch, sizeof h.recovery_epoch);
    h.raft_id = read_u64(&r);
    h.size = read_u64(&r);
    return h;
}

static void fill(const struct cluster *c,
                 uint64_t sequence,
                 struct bytes rollback,
                 uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    struct byte_writer w = writer_of(slot, BODY);
    write_bytes(&w, magic, sizeof magic);
    write_u64(&w, sequence);
    write_bytes(&w, c->self.cluster_id, ID_SIZE);
    write_bytes(&w, c->self.recovery_epoch, ID_SIZE);
    write_u64(&w, c->self.raft_id);
    write_u64(&w, rollback.size);
    write_span(&w, rollback);
    write_zeros(&w, w.left);
    checksum(slot, slot + BODY);
}

static bool is_intact(const uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    uint8_t sum[DIGEST_SIZE];
    checksum(slot, sum);
    return memcmp(sum, slot + BODY, sizeof sum) == 0;
}

static bool is_ours(const struct cluster *c, const struct slot_head *h)
{
    return memory_equal(h->magic, magic, sizeof magic) &&
           id_equal(h->cluster_id, c->self.cluster_id) &&
           id_equal(h->recovery_epoch, c->self.recovery_epoch) && h->raft_id == c->self.raft_id;
}

/* -- reading -- */

static void take_newer(struct cluster *c, const uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    struct rollback_sync *k = &c->rollback_sync;
    const struct slot_head h = head_of(slot);
    if (is_intact(slot) && is_ours(c, &h) && h.size <= ROLLBACK_ENCODED &&
        h.sequence > k->sequence) {
        k->sequence = h.sequence;
        k->kept_size = (size_t)h.size;
        memcpy(k->kept, slot + HEAD, k->kept_size);
    }
}

/* Reads both slots, with zeros for what is missing. Returns the number of bytes read, or -1. */
static ssize_t read_slots(const char *path, uint8_t slots[2 * ROLLBACK_SYNC_SLOT])
{
    memset(slots, 0, 2 * (size_t)ROLLBACK_SYNC_SLOT);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    return pread(fd, slots, 2 * (size_t)ROLLBACK_SYNC_SLOT, 0);
}

struct bytes rollback_sync_load(struct cluster *c)
{
    uint8_t slots[2 * ROLLBACK_SYNC_SLOT];
    struct rollback_sync *k = &c->rollback_sync;
    (void)snprintf(k->path, sizeof k->path, "%s/past", c->raft_dir);
    k->has_mutex = k->has_mutex || uv_mutex_init(&k->mutex) == 0;
    k->kept_size = 0;
    k->sequence = 0;
    (void)read_slots(k->path, slots);
    take_newer(c, slots);
    take_newer(c, slots + ROLLBACK_SYNC_SLOT);
    return bytes_of(k->kept, k->kept_size);
}

/* Release 0.5.0 leaves the first slot empty until its second write. */
static const char *fault_of(const uint8_t slots[2 * ROLLBACK_SYNC_SLOT], uint64_t written)
{
    const uint8_t *second = slots + ROLLBACK_SYNC_SLOT;
    const bool is_new =
        bytes_all_zero(bytes_of(slots, ROLLBACK_SYNC_SLOT)) && head_of(second).sequence == 1;
    if (!is_intact(second) || (!is_intact(slots) && !is_new)) {
        return "a slot does not match its checksum";
    }
    const bool is_old = head_of(slots).sequence < written && head_of(second).sequence < written;
    if (is_old) {
        return "the file is older than its last write";
    }
    return NULL;
}

const char *rollback_sync_fault(struct cluster *c, bool expected)
{
    uint8_t slots[2 * ROLLBACK_SYNC_SLOT];
    struct rollback_sync *k = &c->rollback_sync;
    uv_mutex_lock(&k->mutex);
    const ssize_t got = read_slots(k->path, slots);
    const int code = errno;
    const uint64_t written = k->written;
    uv_mutex_unlock(&k->mutex);
    if (got < 0 && code == ENOENT) {
        return expected ? "the file is missing" : NULL;
    }
    if (got < 0) {
        if (code == EIO) {
            return "the file cannot be read";
        }
        return NULL;
    }
    return fault_of(slots, written);
}

void cluster_read_past(const char *raft_dir, struct cluster_past *out)
{
    uint8_t slots[2 * ROLLBACK_SYNC_SLOT];
    char path[PATH_MAX];
    const uint8_t *newest = NULL;
    struct rollback table;
    *out = (struct cluster_past){ 0 };
    (void)snprintf(path, sizeof path, "%s/past", raft_dir);
    if (read_slots(path, slots) < 0) {
        return;
    }
    out->exists = true;
    out->fault = fault_of(slots, 0);
    for (const uint8_t *slot = slots; slot < slots + sizeof slots; slot += ROLLBACK_SYNC_SLOT) {
        if (is_intact(slot) &&
            (newest == NULL || head_of(slot).sequence > head_of(newest).sequence)) {
            newest = slot;
        }
    }
    if (newest == NULL) {
        return;
    }
    const struct slot_head h = head_of(newest);
    if (h.size > ROLLBACK_ENCODED ||
        rollback_decode(bytes_of(newest + HEAD, h.size), &table) != ERR_OK) {
        return;
    }
    const struct rollback_row *self = rollback_find(&table, h.raft_id);
    if (self != NULL) {
        memcpy(out->cluster_id, h.cluster_id, ID_SIZE);
        out->self = *self;
    }
}

/* -- writing -- */

/* Creates the file with this slot in both places, so that a full disk cannot fail later writes. */
static enum err create(const char *path, const uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    uint8_t slots[2 * ROLLBACK_SYNC_SLOT];
    memcpy(slots, slot, ROLLBACK_SYNC_SLOT);
    memcpy(slots + ROLLBACK_SYNC_SLOT, slot, ROLLBACK_SYNC_SLOT);
    return file_replace(path, bytes_of(slots, sizeof slots), 0600);
}

/* Writes and syncs one slot. */
static enum err write_slot(const char *path,
                           uint64_t sequence,
                           const uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    const off_t at = (off_t)(sequence & 1) * (off_t)ROLLBACK_SYNC_SLOT;
    FD_SCOPED fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        REQUIRE(errno == ENOENT, syserr("open %s", path));
        return create(path, slot);
    }
    if (pwrite(fd, slot, ROLLBACK_SYNC_SLOT, at) != (ssize_t)ROLLBACK_SYNC_SLOT ||
        fdatasync(fd) != 0) {
        return syserr("write %s", path);
    }
    return ERR_OK;
}

/* Writes the slot unless a newer one is on disk: the loop may overtake the applier's queued job. */
static enum err write_locked(struct cluster *c,
                             uint64_t sequence,
                             const uint8_t slot[ROLLBACK_SYNC_SLOT])
{
    struct rollback_sync *k = &c->rollback_sync;
    enum err e = ERR_OK;
    uv_mutex_lock(&k->mutex);
    if (sequence > k->written) {
        e = write_slot(k->path, sequence, slot);
        if (e == ERR_OK) {
            k->written = sequence;
        }
    }
    uv_mutex_unlock(&k->mutex);
    return e;
}

static void on_work(void *arg)
{
    struct job *j = arg;
    j->e = write_locked(j->c, j->sequence, j->slot);
    j->code = errno;
}

static void on_done(void *arg)
{
    struct job *j = arg;
    struct cluster *c = j->c;
    c->rollback_sync.writing = false;
    if (j->e != ERR_OK && !c->stopped) {
        log_warn("cannot write %s (%s): after a restart, this member may miss a rollback of "
                 "another member's disk",
                 c->rollback_sync.path, strerror(j->code));
    }
    free(j);
    cluster_release(c);
}

void rollback_sync_tick(struct cluster *c)
{
    struct rollback_sync *k = &c->rollback_sync;
    if (k->waiting == 0 || k->writing || c->stopped) {
        return;
    }
    struct job *j = calloc(1, sizeof *j);
    if (j == NULL) {
        return;
    }
    *j = (struct job){ .c = c, .sequence = k->sequence + 1 };
    fill(c, j->sequence, bytes_of(k->kept, k->waiting), j->slot);
    if (executor_post(c->o.applier, on_work, on_done, j) != ERR_OK) {
        free(j);
        return; /* the next tick retries */
    }
    cluster_hold(c);
    k->sequence++;
    k->waiting = 0;
    k->writing = true;
}

void rollback_sync_save(void *cluster, struct bytes rollback, bool now)
{
    struct cluster *c = cluster;
    struct rollback_sync *k = &c->rollback_sync;
    uint8_t slot[ROLLBACK_SYNC_SLOT];
    memcpy(k->kept, rollback.data, rollback.size);
    k->kept_size = rollback.size;
    if (!now) {
        k->waiting = rollback.size;
        return;
    }
    k->sequence++;
    k->waiting = 0;
    fill(c, k->sequence, rollback, slot);
    if (write_locked(c, k->sequence, slot) != ERR_OK) {
        log_error("%s", syserr_text(ERR_IO));
        c->o.fatal(c->o.arg, "cannot write this member's rollback detection record");
    }
}

void rollback_sync_rewrite(struct cluster *c)
{
    struct rollback_sync *k = &c->rollback_sync;
    uint8_t slot[ROLLBACK_SYNC_SLOT];
    fill(c, ++k->sequence, bytes_of(k->kept, k->kept_size), slot);
    uv_mutex_lock(&k->mutex);
    if (create(k->path, slot) == ERR_OK) {
        k->written = k->sequence;
    } else {
        log_warn("%s", syserr_text(ERR_IO));
    }
    uv_mutex_unlock(&k->mutex);
}
