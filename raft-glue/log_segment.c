/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and writes the batches of a Raft log segment. */
#include "raft-glue/log_segment.h"

#include <raft.h>

#include "base/minimum.h"
#include "raft-glue/log_files.h"
#include "raft-glue/workarounds/payload.h"

enum {
    WORD = 8,
    BATCH_HEAD = 16,
    ENTRY_HEAD = 16,
    BATCH_ENTRIES_MAX = 262144, /* libraft loads no more */
    SECTOR = 512                /* the unit that a disk writes completely or not at all */
};

enum batch_state { NO_HEADER, CUT_SHORT, WRONG_DATA, INTACT };

struct batch {
    enum batch_state state;
    uint64_t count;
    struct bytes heads, data;
    size_t end; /* the offset after the batch, if its header is intact and it is not cut short */
};

uint32_t log_checksum(struct bytes data)
{
    return __wrap_byteCrc32(data.data, data.size, 0);
}

static struct bytes part(struct bytes file, size_t from, size_t to)
{
    return bytes_of(file.data + from, to - from);
}

/* Returns the entry's size. */
static uint32_t read_head(struct byte_reader *r, struct log_entry *out)
{
    out->term = read_u64(r);
    out->type = read_u8(r);
    (void)read_span(r, 3);
    r->bad = r->bad || out->type < RAFT_COMMAND || out->type > RAFT_CHANGE;
    return read_u32(r);
}

static struct batch batch_at(struct bytes file, size_t at)
{
    struct byte_reader r = reader_of(part(file, at, file.size));
    const uint32_t head_sum = read_u32(&r);
    const uint32_t data_sum = read_u32(&r);
    struct batch b = { .state = NO_HEADER, .count = read_u64(&r) };
    struct log_entry entry;
    uint64_t size = 0;
    if (b.count == 0 || b.count > BATCH_ENTRIES_MAX) {
        return b;
    }
    for (uint64_t i = 0; i < b.count && !r.bad; i++) {
        size += read_head(&r, &entry);
    }
    const size_t data_at = file.size - r.left;
    if (r.bad || head_sum != log_checksum(part(file, at + WORD, data_at))) {
        return b;
    }
    if (size > r.left) {
        b.state = CUT_SHORT;
        return b;
    }
    b.heads = part(file, at + BATCH_HEAD, data_at);
    b.data = read_span(&r, (size_t)size);
    b.end = data_at + (size_t)size;
    b.state = data_sum == log_checksum(b.data) ? INTACT : WRONG_DATA;
    return b;
}

static void visit_batch(const struct batch *b, log_entry_cb visit, void *arg)
{
    struct byte_reader heads = reader_of(b->heads), data = reader_of(b->data);
    for (uint64_t i = 0; i < b->count; i++) {
        struct log_entry entry;
        entry.data = read_span(&data, read_head(&heads, &entry));
        visit(arg, &entry);
    }
}

/* Returns the offset of the first intact batch from `at` on, or the file's size. */
static size_t find_batch(struct bytes file, size_t at)
{
    while (at < file.size && batch_at(file, at).state != INTACT) {
        at += WORD;
    }
    return minimum(at, file.size);
}

/* Whether some sector holds only zeros between these offsets, as one does that was not written. */
static bool has_unwritten_sector(struct bytes file, size_t from, size_t to)
{
    while (from < to) {
        const size_t end = minimum(to, (from / SECTOR + 1) * SECTOR);
        if (bytes_all_zero(part(file, from, end))) {
            return true;
        }
        from = end;
    }
    return false;
}

/* Whether a crash can explain the fault at this offset of an open segment. A crash leaves parts of
 * the last write unwritten, in any order, but it neither shortens the file nor alters a bit. */
static bool may_be_torn(struct bytes file, size_t at, const struct batch *b)
{
    if (b->state == CUT_SHORT) {
        return false;
    }
    if (b->state == WRONG_DATA) {
        return has_unwritten_sector(file, at, b->end) ||
               bytes_all_zero(part(file, b->end - WORD, b->end));
    }
    const size_t next = find_batch(file, at + WORD);
    if (next < file.size) {
        return has_unwritten_sector(file, at, next);
    }
    return file.size % SECTOR == 0;
}

static void judge_end(struct bytes file, size_t at, bool open, struct log_segment *out)
{
    static const char *const faults[] = {
        [NO_HEADER] = "a batch header does not match its checksum",
        [CUT_SHORT] = "the file ends inside a batch",
        [WRONG_DATA] = "a batch's data does not match its checksum",
    };
    if (at == file.size || (open && bytes_all_zero(part(file, at, file.size)))) {
        out->end = LOG_END_CLEAN;
        return;
    }
    const struct batch b = batch_at(file, at);
    out->end = open && may_be_torn(file, at, &b) ? LOG_END_TORN : LOG_END_DAMAGED;
    out->stray = bytes_all_zero(part(file, at, minimum(file.size, at + BATCH_HEAD)));
    out->what = faults[b.state];
}

void log_segment_read(
    struct bytes file, bool open, log_entry_cb visit, void *arg, struct log_segment *out)
{
    *out = (struct log_segment){ .end = LOG_END_DAMAGED, .what = "not a segment of format 1" };
    if (open && bytes_all_zero(file)) {
        out->end = LOG_END_CLEAN;
        return;
    }
    if (file.size < WORD || get_u64(file.data) != LOG_FORMAT) {
        if (open && bytes_all_zero(part(file, 0, minimum(file.size, SECTOR)))) {
            out->end = LOG_END_TORN;
            out->stray = true;
        }
        return;
    }
    size_t at = WORD;
    for (struct batch b = batch_at(file, at); b.state == INTACT; b = batch_at(file, at)) {
        visit_batch(&b, visit, arg);
        out->used = at = b.end;
    }
    judge_end(file, at, open, out);
}

void log_segment_salvage(struct bytes file, log_entry_cb visit, void *arg)
{
    size_t at = WORD;
    while (at < file.size) {
        const struct batch b = batch_at(file, at);
        if (b.state == INTACT) {
            visit_batch(&b, visit, arg);
        } else if (b.state == CUT_SHORT || !bytes_all_zero(part(file, at, file.size))) {
            visit(arg, NULL);
        }
        if (b.state == CUT_SHORT) {
            return;
        }
        if (b.state == NO_HEADER) {
            at = find_batch(file, at + WORD);
        } else {
            at = b.end;
        }
    }
}

uint64_t log_entry_index(const struct log_entry *entry)
{
    struct byte_reader r = reader_of(entry->data);
    struct bytes command;
    const uint64_t index = read_u64(&r);
    if (entry->type == RAFT_COMMAND) {
        if (payload_read(entry->data, index, &command) == ERR_OK) {
            return index;
        }
        return 0;
    }
    if (entry->type == RAFT_BARRIER && reader_done(&r)) {
        return index;
    }
    return 0;
}

void log_batch_write(struct byte_writer *w, const struct log_entry *entry)
{
    uint8_t header[WORD + ENTRY_HEAD] = { 0 };
    struct byte_writer h = writer_of(header, sizeof header);
    write_u64(&h, 1);
    write_u64(&h, entry->term);
    write_u8(&h, (uint8_t)entry->type);
    write_zeros(&h, 3);
    write_u32(&h, (uint32_t)entry->data.size);
    write_u32(w, log_checksum(bytes_of(header, sizeof header)));
    write_u32(w, log_checksum(entry->data));
    write_bytes(w, header, sizeof header);
    write_bytes(w, entry->data.data, entry->data.size);
}
