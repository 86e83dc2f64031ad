/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the segment files of libraft 0.15 (uv_segment.c), and tells a write that a crash tore from
 * other damage. Pure functions; any thread.
 *
 * A segment is a u64 format number followed by batches. A batch is a u32 checksum of its header, a
 * u32 checksum of its data, the header and the data. The header is a u64 count and, for each entry,
 * u64 term, u8 type, three unused bytes and u32 size. An open segment is preallocated with zeros.
 */
#ifndef RINGKEEP_RAFT_GLUE_LOG_SEGMENT_H
#define RINGKEEP_RAFT_GLUE_LOG_SEGMENT_H

#include "base/codec.h"

#define LOG_FORMAT 1u /* begins segments, metadata files and snapshot metadata */

struct log_entry {
    uint64_t term;
    unsigned type; /* RAFT_COMMAND, RAFT_BARRIER or RAFT_CHANGE */
    struct bytes data;
};

enum log_end {
    LOG_END_CLEAN,
    LOG_END_TORN, /* an open segment ends as it does when a crash interrupts a write */
    LOG_END_DAMAGED
};

struct log_segment {
    size_t used; /* the end of the last batch before the first fault, or 0 if there is none */
    enum log_end end;
    /* With LOG_END_TORN: zeros precede the excess data. Only a power failure that reorders sectors
     * tears a write like this, so a fault of the disk is more likely. */
    bool stray;
    const char *what; /* describes the fault, unless the end is clean */
};

typedef void (*log_entry_cb)(void *arg, const struct log_entry *entry);
/* Visits the entries before the first fault. */
void log_segment_read(
    struct bytes file, bool open, log_entry_cb visit, void *arg, struct log_segment *out);
/* Visits the entries of every intact batch, and passes NULL where it skips a damaged one. */
void log_segment_salvage(struct bytes file, log_entry_cb visit, void *arg);

/* Returns the index that a command or barrier carries (B6, B19), or 0 for any other entry. */
uint64_t log_entry_index(const struct log_entry *entry);
/* Writes a batch of one entry, which takes LOG_BATCH_OVERHEAD bytes more than its data. */
#define LOG_BATCH_OVERHEAD 32u
void log_batch_write(struct byte_writer *w, const struct log_entry *entry);
uint32_t log_checksum(struct bytes data);

#endif
