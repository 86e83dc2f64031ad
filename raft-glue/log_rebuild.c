/* SPDX-License-Identifier: Apache-2.0 */
/* Salvages the end of a damaged Raft log, and writes a new log that continues the store. */
#include "raft-glue/log_rebuild.h"

#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "raft-glue/log_directory.h"
#include "raft-glue/log_repair.h"
#include "raft-glue/log_segment.h"
#include "raft-glue/workarounds/manifest.h"

/* -- salvaging -- */

struct salvaging {
    struct log_salvage found;
    uint64_t next; /* index of the next entry in the file, or 0 after a gap */
    enum err error;
};

static enum err keep(struct buf *batches, const struct log_entry *entry)
{
    const size_t size = LOG_BATCH_OVERHEAD + entry->data.size;
    uint8_t *batch = malloc(size);
    REQUIRE(batch != NULL, ERR_NOMEM);
    struct byte_writer w = writer_of(batch, size);
    log_batch_write(&w, entry);
    const enum err e = buf_append(batches, bytes_of(batch, size), LIMIT_LOG_BYTES);
    free(batch);
    return e;
}

/* A configuration becomes a barrier, since the new log has only one voter. */
static void on_entry(void *arg, const struct log_entry *entry)
{
    struct salvaging *s = arg;
    uint8_t barrier[sizeof(uint64_t)];
    uint64_t index = 0;
    if (entry != NULL) {
        if (entry->type == RAFT_CHANGE) {
            index = s->next;
        } else {
            index = log_entry_index(entry);
        }
    }
    s->next = index != 0 ? index + 1 : 0;
    if (index == 0 || s->error != ERR_OK) {
        return;
    }
    if (index == s->found.last.index && s->found.batches.size == 0) {
        s->found.last.term = entry->term;
    }
    if (index != s->found.last.index + 1) {
        return;
    }
    struct log_entry kept = *entry;
    if (entry->type == RAFT_CHANGE) {
        put_u64(barrier, index);
        kept.type = RAFT_BARRIER;
        kept.data = bytes_of(barrier, sizeof barrier);
    }
    kept.term = MAX(entry->term, s->found.last.term);
    s->found.last = (struct rollback_point){ kept.term, index };
    s->error = keep(&s->found.batches, &kept);
}

static enum err salvage_directory(const char *dir, const char *name, struct salvaging *s)
{
    LOG_FILES_SCOPED files = { 0 };
    char path[PATH_MAX];
    if (!log_has(dir, name)) {
        return ERR_OK;
    }
    TRY(log_path(path, dir, name));
    TRY(log_files_list(path, &files));
    s->next = 0;
    for (unsigned i = 0; i < files.count && files.file[i].kind <= LOG_OPEN; i++) {
        LOG_CONTENT_SCOPED file = { 0 };
        const enum err e = log_content_read(path, files.file[i].name, false, &file);
        REQUIRE(e == ERR_OK || e == ERR_CORRUPT, e); /* the part before a bad sector is usable */
        if (files.file[i].kind == LOG_CLOSED) {
            s->next = files.file[i].number[0];
        }
        log_segment_salvage(bytes_of(file.data, file.size), on_entry, s);
    }
    return s->error;
}

/* The oldest files move first, so those in `moving` precede those that are still in place. */
static enum err salvage_both(const char *dir, struct salvaging *own, struct salvaging *aside)
{
    TRY(salvage_directory(dir, LOG_MOVING, own));
    TRY(salvage_directory(dir, ".", own));
    return salvage_directory(dir, LOG_REPAIRING, aside);
}

enum err log_salvage(const char *dir, uint64_t store_index, struct log_salvage *out)
{
    struct salvaging own = { .found.last.index = store_index }, aside = own;
    const enum err e = salvage_both(dir, &own, &aside);
    const bool prefers_aside = rollback_before(own.found.last, aside.found.last);
    *out = prefers_aside ? aside.found : own.found;
    buf_drop(prefers_aside ? &own.found.batches : &aside.found.batches);
    return e;
}

/* -- writing -- */

static enum err write_file(const char *dir, const char *name, struct bytes content)
{
    char path[PATH_MAX];
    TRY(log_path(path, dir, name));
    return file_replace(path, content, 0600);
}

/* The metadata is u64 format, u64 checksum of the rest, u64 index and u64 size of the
 * configuration, and the configuration: u8 version, u64 count, each server's id, address and role,
 * and zero padding. */
static enum err write_snapshot(const char *dir, const struct log_rebuild *plan)
{
    enum { WORD = 8, SUMMED_FROM = 2 * WORD, HEAD = 4 * WORD, SERVER = 1 + WORD + WORD + 1 + 1 };
    uint8_t meta[HEAD + SERVER + LIMIT_ADDRESS + WORD] = { 0 }, manifest[MANIFEST_SIZE] = { 0 };
    char name[LOG_FILE_NAME];
    const unsigned long long index = plan->manifest.index;
    const size_t length = strlen(plan->address);
    const size_t size = (SERVER + length + WORD - 1) / WORD * WORD;
    REQUIRE(length < LIMIT_ADDRESS, ERR_TOO_LARGE);
    struct byte_writer w = writer_of(meta, sizeof meta);
    write_u64(&w, LOG_FORMAT);
    write_zeros(&w, WORD);
    write_u64(&w, index);
    write_u64(&w, size);
    write_u8(&w, 1);
    write_u64(&w, 1);
    write_u64(&w, plan->raft_id);
    write_bytes(&w, plan->address, length + 1);
    write_u8(&w, RAFT_VOTER);
    put_u64(meta + WORD, log_checksum(bytes_of(meta + SUMMED_FROM, HEAD - SUMMED_FROM + size)));
    manifest_write(&plan->manifest, manifest);
    /* Term 1 is below that of any entry that follows. No other member has a log to compare. */
    (void)snprintf(name, sizeof name, "snapshot-1-%llu-0.meta", index);
    TRY(write_file(dir, name, bytes_of(meta, HEAD + size)));
    (void)snprintf(name, sizeof name, "snapshot-1-%llu-0", index);
    return write_file(dir, name, bytes_of(manifest, sizeof manifest));
}

static enum err write_segment(const char *dir, uint64_t first, const struct log_salvage *salvage)
{
    BUF_SCOPED file = { 0 };
    char name[LOG_FILE_NAME];
    uint8_t format[sizeof(uint64_t)];
    put_u64(format, LOG_FORMAT);
    TRY(buf_append(&file, bytes_of(format, sizeof format), LIMIT_LOG_BYTES));
    TRY(buf_append(&file, buf_bytes(&salvage->batches), LIMIT_LOG_BYTES));
    (void)snprintf(name, sizeof name, "%016llu-%016llu", (unsigned long long)first,
                   (unsigned long long)salvage->last.index);
    return write_file(dir, name, buf_bytes(&file));
}

static enum err write_log(const char *dir,
                          const struct log_rebuild *plan,
                          const struct log_salvage *salvage)
{
    static const struct log_check unchecked;
    const struct log_verdict lost = { .log_lost = true,
                                      .rejoins = true,
                                      .vote = LOG_VOTE_LOST,
                                      .value.term = MAX(plan->term, salvage->last.term) + 1 };
    TRY(log_repair(dir, &unchecked, &lost));
    if (salvage->batches.size > 0) {
        TRY(write_segment(dir, plan->manifest.index + 1, salvage));
    }
    TRY(write_snapshot(dir, plan));
    return log_repair_finish(dir);
}

enum err log_rebuild(const char *dir, const struct log_rebuild *plan)
{
    struct log_salvage salvage = { 0 };
    enum err e = log_salvage(dir, plan->manifest.index, &salvage);
    if (e == ERR_OK) {
        e = write_log(dir, plan, &salvage);
    }
    buf_drop(&salvage.batches);
    return e;
}
