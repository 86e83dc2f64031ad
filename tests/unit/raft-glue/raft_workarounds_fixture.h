/* SPDX-License-Identifier: Apache-2.0 */
/* Fixture for the raft_workarounds tests. It runs one real libraft instance over a mock raft_io,
 * which records sent messages and completes writes only on request. */
#ifndef RINGKEEP_TESTS_UNIT_RAFT_GLUE_RAFT_WORKAROUNDS_FIXTURE_H
#define RINGKEEP_TESTS_UNIT_RAFT_GLUE_RAFT_WORKAROUNDS_FIXTURE_H

#include <criterion/criterion.h>

#include <setjmp.h>
#include <string.h>

#include "raft-glue/workarounds/workarounds.h"
#include "raft-glue/workarounds/payload.h"
#include "tests/lib/raft/raft_junk.h"

enum { SENT = 4096, APPENDS = 64, ME = 1, OTHER = 2, THIRD = 3 };

struct sent {
    struct raft_message m;
    size_t bytes; /* total size of the message's entries */
    struct raft_io_send *req;
    raft_io_send_cb cb;
};

struct append {
    struct raft_io_append *req;
    raft_io_append_cb cb;
};

/* The member under test and the state of its mocked environment. */
static struct scene {
    struct workarounds workarounds;
    struct raft raft;
    struct raft_fsm fsm;
    struct clock clock;
    uint64_t now_ms;
    bool overloaded;
    unsigned steps;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct sent sent[SENT];
    unsigned sent_count;
    struct append appends[APPENDS];
    unsigned append_count, appended;
    uint8_t barrier[8];
    struct raft_buffer change; /* last configuration that was appended */
    unsigned votes, applied;
    raft_term term;
    struct raft_entry *entries; /* the log that io_load returns */
    size_t count;
    raft_index first;               /* index of entries[0]; 0 means 1 */
    struct raft_snapshot *snapshot; /* the snapshot that io_load returns */
    bool misfit;                    /* the store is behind the loaded snapshot */
    bool admit;                     /* the store has reached an offered snapshot */
    unsigned offers, restored, taken;
    enum workarounds_due due;
    struct raft_io_snapshot_put *put; /* the pending snapshot write */
    raft_io_snapshot_put_cb put_cb;
    struct raft_io_snapshot_get *get;
    raft_io_snapshot_get_cb get_cb;
    raft_index cut;  /* index of the last truncation */
    bool stale_tail; /* simulates that the last truncation failed */
    jmp_buf died;
    bool may_die;
    char reason[160];
} s;

#define EXPECT_FATAL(statement, text)                                                              \
    do {                                                                                           \
        s.may_die = true;                                                                          \
        if (setjmp(s.died) == 0) {                                                                 \
            statement;                                                                             \
            cr_assert_fail("it goes on");                                                          \
        }                                                                                          \
        cr_assert_not_null(strstr(s.reason, (text)));                                              \
    } while (0)

static void on_fatal(void *arg, const char *reason)
{
    (void)arg;
    (void)snprintf(s.reason, sizeof(s.reason), "%s", reason);
    cr_assert(s.may_die, "fatal: %s", reason);
    longjmp(s.died, 1);
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io;
    (void)id;
    (void)address;
    return 0;
}

static int io_load(struct raft_io *io,
                   raft_term *term,
                   raft_id *vote,
                   struct raft_snapshot **snapshot,
                   raft_index *start,
                   struct raft_entry **entries,
                   size_t *count)
{
    (void)io;
    *term = s.term;
    *vote = 0;
    *snapshot = s.snapshot;
    *start = s.first != 0 ? s.first : 1;
    *entries = s.entries;
    *count = s.count;
    return 0;
}

static int io_start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    (void)io;
    (void)ms;
    s.tick = tick;
    s.recv = recv;
    return 0;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    (void)io;
    s.term = term;
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    (void)io;
    s.votes += id != 0 ? 1u : 0u;
    return 0;
}

static int io_send(struct raft_io *io,
                   struct raft_io_send *req,
                   const struct raft_message *m,
                   raft_io_send_cb cb)
{
    (void)io;
    const struct raft_append_entries *a = &m->append_entries;
    size_t bytes = 0;
    cr_assert_lt(s.sent_count, SENT);
    for (unsigned i = 0; m->type == RAFT_IO_APPEND_ENTRIES && i < a->n_entries; i++) {
        bytes += a->entries[i].buf.len;
    }
    s.sent[s.sent_count++] = (struct sent){ *m, bytes, req, cb };
    return 0;
}

static int io_append(struct raft_io *io,
                     struct raft_io_append *req,
                     const struct raft_entry entries[],
                     unsigned n,
                     raft_io_append_cb cb)
{
    (void)io;
    cr_assert_lt(s.append_count, APPENDS);
    s.appends[s.append_count++] = (struct append){ req, cb };
    for (unsigned i = 0; i < n; i++) {
        if (entries[i].type == RAFT_BARRIER) {
            memcpy(s.barrier, entries[i].buf.base, 8);
        }
        if (entries[i].type == RAFT_CHANGE) {
            s.change = entries[i].buf;
        }
    }
    return 0;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    (void)io;
    s.cut = index;
    return 0;
}

static bool is_cut(void *arg, uint64_t index)
{
    (void)arg;
    return index == s.cut && !s.stale_tail;
}

static raft_time io_time(struct raft_io *io)
{
    (void)io;
    return s.now_ms;
}

static int io_snapshot_put(struct raft_io *io,
                           unsigned trailing,
                           struct raft_io_snapshot_put *req,
                           const struct raft_snapshot *snapshot,
                           raft_io_snapshot_put_cb cb)
{
    (void)io;
    (void)trailing;
    (void)snapshot;
    cr_assert_null(s.put);
    s.put = req;
    s.put_cb = cb;
    return 0;
}

static int io_snapshot_get(struct raft_io *io,
                           struct raft_io_snapshot_get *req,
                           raft_io_snapshot_get_cb cb)
{
    (void)io;
    s.get = req;
    s.get_cb = cb;
    return 0;
}

static int io_random(struct raft_io *io, int low, int high)
{
    (void)io;
    (void)high;
    return low;
}

static uint64_t mono_ns(void *impl)
{
    (void)impl;
    return s.now_ms * 1000000u;
}

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
    (void)fsm;
    (void)buf;
    *result = NULL;
    s.applied++;
    return 0;
}

static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    (void)fsm;
    raft_free(buf->base);
    s.restored++;
    return 0;
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer **bufs, unsigned *n)
{
    (void)fsm;
    if (s.due != WORKAROUNDS_READY) {
        return RAFT_BUSY;
    }
    s.taken++;
    *bufs = raft_malloc(sizeof(**bufs));
    **bufs = (struct raft_buffer){ raft_calloc(1, 64), 64 };
    *n = 1;
    return 0;
}

static enum workarounds_due due(void *arg)
{
    (void)arg;
    return s.raft.snapshot.pending.term != 0 ? WORKAROUNDS_NOT_DUE : s.due;
}

static bool admits(void *arg, const struct raft_install_snapshot *install, raft_id from)
{
    (void)arg;
    (void)install;
    (void)from;
    s.offers++;
    return s.admit;
}

static bool fits(void *arg, const struct raft_buffer *data, char *text, size_t text_size)
{
    (void)arg;
    (void)data;
    (void)snprintf(text, text_size, "does not fit");
    return !s.misfit;
}

static void on_step(void *arg)
{
    (void)arg;
    s.steps++;
}

static bool is_overloaded(void *arg)
{
    (void)arg;
    return s.overloaded;
}

/* -- setup -- */

static void make_configuration(struct raft_configuration *c)
{
    raft_configuration_init(c);
    cr_assert_eq(raft_configuration_add(c, ME, "one", RAFT_VOTER), 0);
    cr_assert_eq(raft_configuration_add(c, OTHER, "two", RAFT_VOTER), 0);
    cr_assert_eq(raft_configuration_add(c, THIRD, "three", RAFT_VOTER), 0);
}

static struct raft_entry make_change(raft_term term)
{
    struct raft_configuration c;
    struct raft_entry e = { .term = term, .type = RAFT_CHANGE };
    make_configuration(&c);
    cr_assert_eq(raft_configuration_encode(&c, &e.buf), 0);
    raft_configuration_close(&c);
    return e;
}

/* Builds a log entry with a command of `size` zero bytes, in a newly allocated buffer. */
static struct raft_entry make_command(raft_term term, raft_index index, size_t size)
{
    static const uint8_t zeros[300000];
    struct raft_entry e = { .term = term, .type = RAFT_COMMAND };
    e.buf.len = payload_size(size);
    e.buf.base = raft_malloc(e.buf.len);
    payload_write(e.buf.base, bytes_of(zeros, size));
    payload_set_index(e.buf.base, index);
    return e;
}

/* Sets the log to load: the configuration, then commands of term 1 up to index `last`. */
static void set_log(raft_index last, size_t size)
{
    s.entries = raft_calloc(last, sizeof(*s.entries));
    s.count = last;
    s.term = 1;
    s.entries[0] = make_change(1);
    for (raft_index i = 2; i <= last; i++) {
        s.entries[i - 1] = make_command(1, i, size);
    }
}

static void prepare(void)
{
    struct workarounds *f = &s.workarounds;
    s.clock = (struct clock){ mono_ns, mono_ns, mono_ns, NULL };
    s.now_ms = 1000;
    f->io = (struct raft_io){ .version = 1,
                              .init = io_init,
                              .load = io_load,
                              .start = io_start,
                              .set_term = io_set_term,
                              .set_vote = io_set_vote,
                              .send = io_send,
                              .append = io_append,
                              .truncate = io_truncate,
                              .snapshot_put = io_snapshot_put,
                              .snapshot_get = io_snapshot_get,
                              .time = io_time,
                              .random = io_random };
    f->raft = &s.raft;
    f->clock = &s.clock;
    f->step = on_step;
    f->overloaded = is_overloaded;
    f->due = due;
    f->admits = admits;
    f->matches_store = fits;
    f->is_truncated = is_cut;
    f->fatal = on_fatal;
    workarounds_wrap(f);
    s.fsm = (struct raft_fsm){
        .version = 1, .apply = fsm_apply, .snapshot = fsm_snapshot, .restore = fsm_restore
    };
    cr_assert_eq(raft_init(&s.raft, &f->io, &s.fsm, ME, "one"), 0);
    raft_set_election_timeout(&s.raft, 100);
    raft_set_heartbeat_timeout(&s.raft, 20);
    raft_set_pre_vote(&s.raft, true);
    raft_set_snapshot_threshold(&s.raft, 1000000);
}

/* Sets a compacted log to load: a snapshot at index `snapshot`, and entries first..last of term
 * 1. */
static void set_cut_log(raft_index snapshot, raft_index first, raft_index last)
{
    const raft_index count = last - first + 1;
    s.term = 1;
    s.first = first;
    s.count = count;
    s.entries = count > 0 ? raft_calloc(count, sizeof(*s.entries)) : NULL;
    for (raft_index i = 0; i < count; i++) {
        s.entries[i] = make_command(1, first + i, 8);
    }
    struct raft_snapshot *p = raft_calloc(1, sizeof(*p));
    p->index = snapshot;
    p->term = 1;
    p->configuration_index = 1;
    make_configuration(&p->configuration);
    p->bufs = raft_malloc(sizeof(*p->bufs));
    p->bufs[0] = (struct raft_buffer){ raft_calloc(1, 64), 64 };
    p->n_bufs = 1;
    s.snapshot = p;
}

__attribute__((unused)) static void start_cut(raft_index snapshot,
                                              raft_index first,
                                              raft_index last)
{
    set_cut_log(snapshot, first, last);
    prepare();
    cr_assert_eq(raft_start(&s.raft), 0);
    workarounds_started(&s.workarounds);
}

static void start_with(raft_index last, size_t size)
{
    set_log(last, size);
    prepare();
    cr_assert_eq(raft_start(&s.raft), 0);
    workarounds_started(&s.workarounds);
}

__attribute__((unused)) static void start(raft_index last)
{
    start_with(last, 8);
}

/* -- events -- */

static void complete_appends(void)
{
    while (s.appended < s.append_count) {
        const struct append a = s.appends[s.appended++];
        a.cb(a.req, 0);
    }
}

__attribute__((unused)) static void complete_sends(unsigned from)
{
    for (unsigned i = from; i < s.sent_count; i++) {
        if (s.sent[i].cb != NULL) {
            s.sent[i].cb(s.sent[i].req, 0);
            s.sent[i].cb = NULL;
        }
    }
}

static void receive(struct raft_message *m, raft_id from)
{
    m->server_id = from;
    m->server_address = from == OTHER ? "two" : "three";
    s.recv(&s.workarounds.io, m);
}

/* Delivers an AppendEntries message with `n` commands of `entry_term` after index `prev`. The
 * entries share one allocation, as when raft_uv decodes them. */
static void receive_entries(raft_id from,
                            raft_term term,
                            raft_index prev,
                            raft_term prev_term,
                            unsigned n,
                            raft_term entry_term,
                            raft_index commit)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES };
    struct raft_append_entries *a = &m.append_entries;
    const size_t size = payload_size(8);
    *a = (struct raft_append_entries){ .term = term,
                                       .prev_log_index = prev,
                                       .prev_log_term = prev_term,
                                       .leader_commit = commit,
                                       .n_entries = n };
    if (n > 0) {
        uint8_t *batch = raft_calloc(n, size);
        a->entries = raft_calloc(n, sizeof(*a->entries));
        for (unsigned i = 0; i < n; i++) {
            uint8_t *at = batch + i * size;
            payload_write(at, bytes_of("command!", 8));
            payload_set_index(at, prev + 1 + i);
            a->entries[i] = (struct raft_entry){ entry_term, RAFT_COMMAND, { at, size }, batch };
        }
    }
    receive(&m, from);
}

__attribute__((unused)) static void receive_ack(raft_id from, raft_index last)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT };
    m.append_entries_result.term = s.raft.current_term;
    m.append_entries_result.last_log_index = last;
    receive(&m, from);
}

__attribute__((unused)) static const struct raft_message *last_sent(unsigned short type)
{
    for (unsigned i = s.sent_count; i > 0; i--) {
        if (s.sent[i - 1].m.type == type) {
            return &s.sent[i - 1].m;
        }
    }
    cr_assert_fail("nothing of that type was sent");
    return NULL;
}

__attribute__((unused)) static unsigned count_sent(unsigned short type, unsigned from)
{
    unsigned n = 0;
    for (unsigned i = from; i < s.sent_count; i++) {
        n += s.sent[i].m.type == type ? 1u : 0u;
    }
    return n;
}

static void tick(uint64_t ms)
{
    s.now_ms += ms;
    s.tick(&s.workarounds.io);
}

/* Advances time in ticks of at most 100 ms, so that it does not look like a process pause. */
__attribute__((unused)) static void tick_through(uint64_t ms)
{
    for (; ms > 100; ms -= 100) {
        tick(100);
    }
    tick(ms);
}

static void receive_vote(raft_id from, bool pre_vote)
{
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE_RESULT };
    m.request_vote_result.term = pre_vote ? s.raft.current_term + 1 : s.raft.current_term;
    m.request_vote_result.vote_granted = true;
    m.request_vote_result.pre_vote = pre_vote ? raft_tribool_true : raft_tribool_false;
    receive(&m, from);
}

__attribute__((unused)) static void become_leader(void)
{
    tick(250);
    cr_assert_eq(s.raft.state, RAFT_CANDIDATE);
    receive_vote(OTHER, true);
    receive_vote(OTHER, false);
    cr_assert_eq(s.raft.state, RAFT_LEADER);
}

__attribute__((unused)) static void ask_for_vote(raft_id from,
                                                 raft_term term,
                                                 bool pre_vote,
                                                 raft_index last)
{
    struct raft_message m = { .type = RAFT_IO_REQUEST_VOTE };
    m.request_vote = (struct raft_request_vote){ .term = term,
                                                 .candidate_id = from,
                                                 .last_log_index = last,
                                                 .last_log_term = 1,
                                                 .pre_vote = pre_vote };
    receive(&m, from);
}

__attribute__((unused)) static void receive_snapshot(raft_index last, raft_term term)
{
    struct raft_message m = { .type = RAFT_IO_INSTALL_SNAPSHOT };
    m.install_snapshot.term = term;
    m.install_snapshot.last_index = last;
    m.install_snapshot.last_term = 1;
    m.install_snapshot.conf_index = 1;
    m.install_snapshot.data = (struct raft_buffer){ raft_calloc(1, 64), 64 };
    make_configuration(&m.install_snapshot.conf);
    receive(&m, OTHER);
}

__attribute__((unused)) static void complete_put(int status)
{
    struct raft_io_snapshot_put *req = s.put;
    cr_assert_not_null(req);
    s.put = NULL;
    s.put_cb(req, status);
}

#endif
