/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parser of Raft log segments, which reads them before libraft does. */
#include <raft.h>

#include "raft-glue/log_segment.h"
#include "tests/fuzz/fuzz.h"

static void count_entry(void *arg, const struct log_entry *entry)
{
    size_t *count = arg;
    if (entry != NULL) {
        fuzz_must(entry->type != RAFT_CHANGE || log_entry_index(entry) == 0,
                  "a change has no index");
        (void)log_entry_index(entry);
        ++*count;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct log_segment open, closed;
    size_t in_open = 0, in_closed = 0, salvaged = 0;
    log_segment_read(bytes_of(data, size), true, count_entry, &in_open, &open);
    log_segment_read(bytes_of(data, size), false, count_entry, &in_closed, &closed);
    log_segment_salvage(bytes_of(data, size), count_entry, &salvaged);
    fuzz_must(open.used <= size && open.used == closed.used, "both kinds end at one batch");
    fuzz_must(closed.end != LOG_END_TORN, "only an open segment can be torn");
    fuzz_must(in_open == in_closed && salvaged >= in_open, "salvaging finds what reading does");
    return 0;
}

void fuzz_seeds(void)
{
    uint8_t file[1024] = { 0 }, index[8] = { 0 };
    struct byte_writer w = writer_of(file, sizeof file);
    write_u64(&w, LOG_FORMAT);
    for (unsigned i = 1; i <= 20; i++) {
        const struct log_entry barrier = { 1, RAFT_BARRIER, bytes_of(index, sizeof index) };
        put_u64(index, i);
        log_batch_write(&w, &barrier);
    }
    fuzz_seed("open", bytes_of(file, sizeof file));
    fuzz_seed("closed", bytes_of(file, sizeof file - w.left));
}
