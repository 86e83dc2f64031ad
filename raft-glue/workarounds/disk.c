/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for disk I/O: loading, terms and votes, appends and truncations (B4 to
 * B7, B19). Loop thread. */
#include <stdio.h>
#include <stdlib.h>

#include "base/mutant.h"
#include "base/stall.h"
#include "raft-glue/limits.h"
#include "raft-glue/workarounds/internal.h"

struct workarounds_append {
    struct raft_io_append req; /* submitted instead of libraft's `original` */
    struct workarounds_append *next;
    struct workarounds *workarounds;
    struct raft_io_append *original;
    raft_io_append_cb cb;
    raft_term term;  /* the current term at submission */
    raft_index last; /* index of the last entry in this write */
    uint64_t since_ms;
    raft_index truncated_at; /* index of a directly preceding truncation, or 0 */
    uint64_t truncations;    /* the number of truncations before this write */
};

static struct workarounds *of(struct raft_io *io)
{
    return (struct workarounds *)(void *)io;
}

void workarounds_die_of_disk(struct workarounds *f, const char *what, int status)
{
    char reason[RAFT_ERRMSG_BUF_SIZE + 128];
    const char *detail = ((const struct raft_io *)(const void *)f)->errmsg;
    (void)snprintf(reason, sizeof(reason), "%s: %s", what,
                   detail[0] != '\0' ? detail : raft_strerror(status));
    workarounds_die(f, reason);
}

/* -- load ------------------------------------------------------------------------- */

static void free_entries(struct raft_entry *entries, size_t count)
{
    void *batch = NULL;
    for (size_t i = 0; i < count; i++) {
        if (entries[i].batch == NULL) {
            raft_free(entries[i].buf.base);
        } else if (entries[i].batch != batch) {
            batch = entries[i].batch;
            raft_free(batch);
        }
    }
    raft_free(entries);
}

/* B6: a crash during a snapshot install leaves the old tail, renumbered to follow the snapshot. */
static bool indexes_are_right(struct workarounds *f,
                              raft_index start,
                              const struct raft_entry *entries,
                              size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!workarounds_index_is_right(&entries[i], start + i) &&
            workarounds_act(f, WORKAROUND_INDEX_LOAD)) {
            (void)snprintf(f->text, sizeof(f->text),
                           "raft log: entry %llu contains a different index", start + i);
            return false;
        }
    }
    return true;
}

/* B5: raft_uv silently truncates an open segment at the first damaged byte, losing acknowledged
 * entries. This is detected if the store has applied more than the log holds. */
static bool log_covers_store(struct workarounds *f, raft_index last)
{
    if (last >= f->store_index || !workarounds_act(f, WORKAROUND_LOG_END)) {
        return true;
    }
    (void)snprintf(f->text, sizeof(f->text),
                   "raft log ends at %llu but the store has applied %llu: the log lost entries; "
                   "remove this member and let it join again under a new id",
                   last, (unsigned long long)f->store_index);
    return false;
}

/* B23: libraft would accept any term from the disk. */
static bool term_is_possible(struct workarounds *f,
                             raft_term term,
                             const struct raft_entry *entries,
                             size_t count)
{
    const raft_term newest = count > 0 ? entries[count - 1].term : term;
    if (term < newest || term - newest < LIMIT_TERM_JUMP ||
        !workarounds_act(f, WORKAROUND_TERM_JUMP)) {
        return true;
    }
    (void)snprintf(f->text, sizeof(f->text),
                   "raft: term %llu is implausibly high: this disk was modified", term);
    return false;
}

int workarounds_load(struct raft_io *io,
                     raft_term *term,
                     raft_id *voted_for,
                     struct raft_snapshot **snapshot,
                     raft_index *start,
                     struct raft_entry **entries,
                     size_t *count)
{
    struct workarounds *f = of(io);
    const int rc = f->inner.load(io, term, voted_for, snapshot, start, entries, count);
    if (rc != 0) {
        return rc;
    }
    if ((*snapshot != NULL && !workarounds_check_snapshot(f, *snapshot)) ||
        !indexes_are_right(f, *start, *entries, *count) ||
        !log_covers_store(f, *start + *count - 1) ||
        !term_is_possible(f, *term, *entries, *count)) {
        free_entries(*entries, *count);
        workarounds_free_snapshot(*snapshot);
        (void)snprintf(io->errmsg, sizeof(io->errmsg), "%s", f->text);
        return RAFT_CORRUPT;
    }
    f->next_index = *start + *count;
    f->vote_term = *term;
    f->voted_for = *voted_for;
    return 0;
}

/* -- term and vote ------------------------------------------------------------------ */

/* B7: a failed metadata write is fatal. */
int workarounds_set_term(struct raft_io *io, raft_term term)
{
    struct workarounds *f = of(io);
    if (term < f->vote_term) {
        workarounds_die(f, "raft: the term would decrease");
    }
    if (!mutant(term_forgotten) && f->inner.set_term(io, term) != 0) {
        workarounds_die_of_disk(f, "raft: the term could not be written", RAFT_IOERR);
    }
    if (term > f->vote_term) {
        f->vote_term = term;
        f->voted_for = 0;
    }
    return 0;
}

/* B4: exits rather than store a second vote in one term, in case vote_is_double missed it. */
int workarounds_set_vote(struct raft_io *io, raft_id id)
{
    struct workarounds *f = of(io);
    if (f->voted_for != 0 && id != 0 && f->voted_for != id &&
        workarounds_act(f, WORKAROUND_VOTE_ONCE)) {
        workarounds_die(f, "raft: a second vote in one term");
    }
    if (!mutant(vote_forgotten) && f->inner.set_vote(io, id) != 0) {
        workarounds_die_of_disk(f, "raft: the vote could not be written", RAFT_IOERR);
    }
    f->voted_for = id;
    return 0;
}

/* -- append -------------------------------------------------------------------------- */

/* B19: a barrier's eight bytes are uninitialized heap, which would leak to disk and network. A
 * barrier without its index would also let a renumbered tail pass the load check. These entries are
 * this leader's own. */
static void stamp_own_entries(struct workarounds *f,
                              const struct raft_entry *entries,
                              unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const struct raft_buffer *b = &entries[i].buf;
        if (entries[i].type == RAFT_COMMAND || !workarounds_act(f, WORKAROUND_STAMP)) {
            continue;
        }
        if (entries[i].type == RAFT_BARRIER && b->len == 8) {
            put_u64(b->base, f->next_index + i);
        }
    }
}

static void unlink_append(struct workarounds *f, struct workarounds_append *a)
{
    struct workarounds_append **at = &f->appends;
    while (*at != a) {
        at = &(*at)->next;
    }
    *at = a->next;
    if (a->next == NULL) {
        f->appends_end = at;
    }
}

/* B7: libraft goes on leading with a hole after a failed write. */
static void check_written(struct workarounds *f, int status)
{
    if (status != 0 && workarounds_act(f, WORKAROUND_APPEND_ERROR)) {
        workarounds_die_of_disk(f, "raft: a write to the log failed", status);
    }
}

/* B7: raft_uv truncates on a thread and does not report a failure. Entries acknowledged from now on
 * would follow a stale tail, and be lost at the next start. */
static void check_truncated(struct workarounds *f, const struct workarounds_append *a)
{
    if (a->truncated_at != 0 && f->is_truncated != NULL &&
        !f->is_truncated(f->arg, a->truncated_at) && workarounds_act(f, WORKAROUND_CUT_ERROR)) {
        workarounds_die(f, "raft: the log could not be truncated");
    }
}

static void on_appended(struct raft_io_append *req, int status)
{
    struct workarounds_append *a = req->data;
    struct workarounds *f = a->workarounds;
    check_written(f, status);
    check_truncated(f, a);
    unlink_append(f, a);
    f->truncating = f->truncating && a->truncations != f->truncations;
    f->in_append = true;
    f->bound_term = a->term;
    f->bound = a->last;
    a->cb(a->original, status);
    f->in_append = false;
    free(a);
    workarounds_finish(f);
    workarounds_repeat_heartbeat(f);
}

int workarounds_append(struct raft_io *io,
                       struct raft_io_append *req,
                       const struct raft_entry entries[],
                       unsigned count,
                       raft_io_append_cb cb)
{
    struct workarounds *f = of(io);
    struct workarounds_append *a = calloc(1, sizeof(*a));
    if (a == NULL) {
        workarounds_die(f, "raft: no memory for an append");
    }
    if (libraft_state(f->raft) == RAFT_LEADER) {
        stamp_own_entries(f, entries, count);
    }
    a->req.data = a;
    a->workarounds = f;
    a->original = req;
    a->cb = cb;
    a->term = libraft_term(f->raft);
    a->last = f->next_index + count - 1;
    a->since_ms = workarounds_awake_ms(f);
    a->truncations = f->truncations;
    a->truncated_at = f->truncated_at;
    f->truncated_at = 0;
    if (a->last != raft_last_index(f->raft)) {
        workarounds_die(f, "raft: the logs on disk and in memory end at different indexes");
    }
    f->next_index += count;
    *f->appends_end = a;
    f->appends_end = &a->next;
    /* B7: a failed submission is fatal, because it may leave the request queued. */
    if (f->inner.append(io, &a->req, entries, count, on_appended) != 0) {
        workarounds_die_of_disk(f, "raft: a write to the log could not be submitted", RAFT_IOERR);
    }
    return 0;
}

/* check_truncated verifies the truncation after the next write. */
int workarounds_truncate(struct raft_io *io, raft_index index)
{
    struct workarounds *f = of(io);
    workarounds_note_truncation(f, index);
    if (f->inner.truncate(io, index) != 0) {
        workarounds_die(f, "raft: a truncation could not be submitted");
    }
    f->next_index = f->truncated_at = index;
    f->truncations++;
    f->truncating = true; /* cleared when the next append completes */
    return 0;
}

/* -- a stalled disk -------------------------------------------------------------------- */

#define TICK_MAX_MS 1000u

/* A process that was frozen (by a signal or a paused container) sees the time jump before it sees
 * the writes that completed meanwhile. So between two ticks a write ages by at most one second, or
 * two heartbeats if that is longer. */
uint64_t workarounds_awake_ms(const struct workarounds *f)
{
    const uint64_t two_ms = 2 * (uint64_t)libraft_heartbeat_ms(f->raft);
    const uint64_t max_ms = two_ms > TICK_MAX_MS ? two_ms : TICK_MAX_MS;
    const uint64_t passed = workarounds_now_ms(f) - f->tick_ms;
    return f->awake_ms + (passed < max_ms ? passed : max_ms);
}

static uint64_t oldest_write_ms(const struct workarounds *f)
{
    if (f->appends == NULL) {
        return 0;
    }
    return workarounds_awake_ms(f) - f->appends->since_ms;
}

bool workarounds_disk_is_late(const struct workarounds *f)
{
    return oldest_write_ms(f) > LIMIT_DISK_LATE_MS;
}

/* B7: exits if a log or snapshot write has stalled. A snapshot write that never completes would let
 * the log grow and keep the leader's proposals waiting. */
void workarounds_check_disk_stall(struct workarounds *f)
{
    f->awake_ms = workarounds_awake_ms(f);
    f->tick_ms = workarounds_now_ms(f);
    uint64_t put_ms = 0;
    if (f->put_original != NULL) {
        put_ms = f->awake_ms - f->put_since_ms;
    }
    const uint64_t write_ms = oldest_write_ms(f);
    const uint64_t age_ms = put_ms > write_ms ? put_ms : write_ms;
    stall_report(STALL_LOG, age_ms > LIMIT_DISK_LATE_MS);
    if (age_ms > LIMIT_DISK_STALL_MS && workarounds_act(f, WORKAROUND_DISK_STALL)) {
        workarounds_die(f, "raft: the disk is not responding");
    }
}
