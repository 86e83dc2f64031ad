/* SPDX-License-Identifier: Apache-2.0 */
/* Reproduces libraft faults that depend on the order of messages, writes and crashes; see
 * tests/lib/raft/provoke.h. Disk faults are in provoke_disk.c. */
#include <assert.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft-glue/internal.h"
#include "raft-glue/limits.h"
#include "tests/lib/raft/provoke.h"
#include "tests/lib/raft/raft_junk.h"
#include "tests/lib/raft/raft_sample.h"

enum {
    MEMBERS = 5,
    MINE = 100,
    THEIRS = 200,
    PART = 256 /* entries per message (workaround SPLIT) */
};

/* -- a disk that withholds the completion of its writes -- */

struct held {
    struct raft_io_append mine; /* passed to raft_uv instead of the original request */
    struct held *next;
    struct raft_io_append *original;
    raft_io_append_cb cb;
    int status;
    bool written;
};

static struct {
    struct held *first, **end;
    bool slow;
    int (*append)(struct raft_io *io,
                  struct raft_io_append *req,
                  const struct raft_entry entries[],
                  unsigned n,
                  raft_io_append_cb cb);
} disk;

static void report_written(void)
{
    while (disk.first != NULL && disk.first->written && !disk.slow) {
        struct held *h = disk.first;
        disk.first = h->next;
        disk.end = disk.first == NULL ? &disk.first : disk.end;
        h->cb(h->original, h->status);
        free(h);
    }
}

static void on_written(struct raft_io_append *req, int status)
{
    struct held *h = req->data;
    h->status = status;
    h->written = true;
    report_written();
}

static int append_slow(struct raft_io *io,
                       struct raft_io_append *req,
                       const struct raft_entry entries[],
                       unsigned n,
                       raft_io_append_cb cb)
{
    struct held *h = calloc(1, sizeof *h);
    assert(h != NULL);
    h->mine.data = h;
    h->original = req;
    h->cb = cb;
    *disk.end = h;
    disk.end = &h->next;
    return disk.append(io, &h->mine, entries, n, on_written);
}

static void slow_down(struct raft_net_node *node)
{
    disk.end = &disk.first;
    disk.slow = true;
    disk.append = node->replica->workarounds.inner.append;
    node->replica->workarounds.inner.append = append_slow;
}

static bool all_written(struct raft_net *n, void *arg)
{
    bool written = disk.first != NULL;
    (void)n;
    (void)arg;
    for (const struct held *h = disk.first; h != NULL; h = h->next) {
        written = written && h->written;
    }
    return written;
}

static void disk_is_back(void)
{
    disk.slow = false;
    report_written();
}

/* -- a heap that detects use after free -- */

enum { LIVE = 0x1ee7, GONE = 0xdead };
struct block {
    size_t mark, size;
};

static void *watch_malloc(void *data, size_t size)
{
    struct block *b = malloc(sizeof *b + size);
    (void)data;
    assert(b != NULL);
    *b = (struct block){ LIVE, size };
    return b + 1;
}

/* Marks the block as freed but never releases it, so that the mark stays readable. */
static void watch_free(void *data, void *p)
{
    (void)data;
    if (p != NULL) {
        struct block *b = (struct block *)p - 1;
        assert(b->mark == LIVE);
        b->mark = GONE;
    }
}

static void *watch_calloc(void *data, size_t n, size_t size)
{
    return memset(watch_malloc(data, n * size), 0, n * size);
}

static void *watch_realloc(void *data, void *p, size_t size)
{
    void *more = watch_malloc(data, size);
    if (p != NULL) {
        const size_t had = ((struct block *)p - 1)->size;
        memcpy(more, p, had < size ? had : size);
        watch_free(data, p);
    }
    return more;
}

static void *plain_aligned(void *data, size_t alignment, size_t size)
{
    (void)data;
    return aligned_alloc(alignment, size);
}

static void plain_aligned_free(void *data, size_t alignment, void *p)
{
    (void)data;
    (void)alignment;
    free(p);
}

static void watch_heap(void)
{
    static struct raft_heap heap = { NULL,          watch_malloc,  watch_free,        watch_calloc,
                                     watch_realloc, plain_aligned, plain_aligned_free };
    raft_heap_set(&heap);
}

/* -- the common setup -- */

/* The leader `old` can reach only `slow`, whose disk may be slow. Both store `tail` uncommitted
 * entries after index `end`, and then `old` is frozen. */
struct scene {
    unsigned old, slow, fresh; /* fresh is the next leader, once elected */
    uint64_t term, end, tail;
    void (*heap)(void);
    struct raft_net_answer mine[PART], theirs[4];
};

static struct scene scene;

static bool has_stored(unsigned i, uint64_t index)
{
    return net.nodes[i].replica->raft.last_stored == index;
}

static bool slow_has_tail(struct raft_net *n, void *arg)
{
    const uint64_t last = scene.end + scene.tail;
    const bool written = disk.slow ? all_written(n, arg) : has_stored(scene.slow, last);
    return raft_net_status(n, scene.slow).last_index == last && written &&
           has_stored(scene.old, last);
}

static void set_scene(unsigned entries, bool disk_is_slow)
{
    provoke_prepare(MEMBERS, scene.heap);
    provoke_open();
    scene.old = raft_net_leader(&net);
    scene.slow = (scene.old + 1) % MEMBERS;
    scene.tail = entries;
    const struct replica_status s = raft_net_status(&net, scene.old);
    scene.term = s.term;
    scene.end = s.last_index;
    if (disk_is_slow) {
        slow_down(&net.nodes[scene.slow]);
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (i != scene.old && i != scene.slow) {
            raft_net_cut(&net, scene.old, i, true);
        }
    }
    for (unsigned k = 0; k < entries; k++) {
        raft_net_propose(&net, scene.old, MINE + k, 100, &scene.mine[k]);
    }
    need_later(slow_has_tail);
    net.nodes[scene.old].frozen = true;
}

static bool acted(unsigned i, enum workaround which)
{
    return net.nodes[i].replica->workarounds.fired[which] > 0;
}

static bool another_leads(struct raft_net *n, void *arg)
{
    (void)arg;
    for (unsigned i = 0; i < MEMBERS; i++) {
        const struct replica_status s = raft_net_status(n, i);
        if (s.role == REPLICA_LEADER && s.term > scene.term) {
            scene.fresh = i;
            return true;
        }
    }
    return false;
}

/* Waits for the next leader, and cuts it off from all but `slow` before it sends its barrier. */
static void cut_fresh_off(void)
{
    need_later(another_leads);
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (i != scene.slow && i != scene.fresh) {
            raft_net_cut(&net, scene.fresh, i, true);
        }
    }
}

/* Freezes `fresh` and resumes `old`, which now reaches the two members that have neither's
 * entries. */
static void old_goes_on(void)
{
    net.nodes[scene.fresh].frozen = true;
    raft_net_isolate(&net, scene.old, false);
    raft_net_isolate(&net, scene.fresh, true);
    net.nodes[scene.old].frozen = false;
}

/* -- B1: entries of an older term are committed by counting (Raft, figure 8) ------------ */

static bool barrier_is_stored(struct raft_net *n, void *arg)
{
    (void)n;
    (void)arg;
    return has_stored(scene.fresh, scene.end + 1);
}

/* Freezes and cuts off each of the two other members once it has stored the tail, before the next
 * message brings the barrier. Returns true when both have. */
static bool two_have_tail(struct raft_net *n, void *arg)
{
    unsigned have = 0;
    (void)arg;
    for (unsigned i = 0; i < MEMBERS; i++) {
        const bool other = i != scene.old && i != scene.slow && i != scene.fresh;
        if (other && !n->nodes[i].frozen && has_stored(i, scene.end + scene.tail)) {
            n->nodes[i].frozen = true;
            raft_net_cut(n, scene.old, i, true);
        }
        have += other && n->nodes[i].frozen ? 1u : 0u;
    }
    return have == 2;
}

static void on_shown(void *arg, enum err error, uint64_t index)
{
    enum err *outcome = arg;
    (void)index;
    *outcome = error;
}

/* Returns whether the tail becomes visible at `old`. A waiting reader makes the store commit. */
static bool old_shows_tail(void)
{
    enum err outcome = ERR_BUSY;
    need(replica_wait_visible(net.nodes[scene.old].replica, scene.end + scene.tail, 300, on_shown,
                              &outcome) == ERR_OK);
    raft_net_run(&net, 400);
    return outcome == ERR_OK;
}

/* Kills `old` and `slow`, and returns whether the tail is lost under `fresh`, whose last term is
 * the newest. If old's barrier got through, another member leads and the run is repeated. */
static bool tail_is_lost(void)
{
    raft_net_kill(&net, scene.old);
    raft_net_kill(&net, scene.slow);
    for (unsigned i = 0; i < MEMBERS; i++) {
        net.nodes[i].frozen = false;
        raft_net_isolate(&net, i, false);
    }
    raft_net_settle(&net);
    need(raft_net_leader(&net) == scene.fresh);
    return !raft_sample_has(net.nodes[scene.fresh].store, MINE);
}

static enum end b1_early_ack(void)
{
    set_scene(PART, false);
    net.nodes[scene.slow].frozen = true;
    cut_fresh_off();
    need_later(barrier_is_stored);
    slow_down(&net.nodes[scene.old]);
    old_goes_on();
    need_later(two_have_tail);
    const bool shown = old_shows_tail();
    need(shown || acted(scene.old, WORKAROUND_EARLY_ACK));
    return shown && tail_is_lost() ? LOST : KEPT;
}

/* -- B3: a write that ends after the term changed --------------------------------------- */

/* Freezes `slow` once it knows the next leader, before it receives any of that leader's entries. */
static bool slow_follows(struct raft_net *n, void *arg)
{
    (void)arg;
    const struct replica_status s = raft_net_status(n, scene.slow);
    const bool follows = s.term > scene.term && s.leader_id != 0;
    n->nodes[scene.slow].frozen = follows;
    scene.fresh = follows ? (unsigned)s.leader_id - 1 : scene.fresh;
    return follows;
}

static bool fresh_is_ready(struct raft_net *n, void *arg)
{
    (void)arg;
    return raft_net_status(n, scene.fresh).leader_ready;
}

static bool two_have_theirs(struct raft_net *n, void *arg)
{
    const struct raft *r = &n->nodes[scene.fresh].replica->raft;
    (void)arg;
    unsigned have = 0;
    for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
        have += r->leader_state.progress[i].match_index >= scene.end + scene.tail ? 1u : 0u;
    }
    return have == 2;
}

static bool theirs_are_answered(struct raft_net *n, void *arg)
{
    bool answered = true;
    (void)n;
    (void)arg;
    for (unsigned k = 0; k + 1 < scene.tail; k++) {
        answered = answered && scene.theirs[k].calls == 1 && scene.theirs[k].error == ERR_OK;
    }
    return answered;
}

/* Kills both holders of the entries and restarts `slow`. Returns whether the entries are lost. */
static bool is_lost(unsigned second)
{
    raft_net_kill(&net, scene.fresh);
    raft_net_kill(&net, second);
    raft_net_kill(&net, scene.slow);
    for (unsigned i = 0; i < MEMBERS; i++) {
        net.nodes[i].frozen = false;
        raft_net_isolate(&net, i, false);
    }
    raft_net_start(&net, scene.slow, false);
    const unsigned leader = raft_net_leader(&net);
    raft_net_settle(&net);
    return !raft_sample_has(net.nodes[leader].store, THEIRS);
}

static enum end b3_stale_ack(void)
{
    set_scene(4, true);
    need_later(slow_follows);
    need(raft_net_status(&net, scene.slow).last_index == scene.end + scene.tail);
    need_later(fresh_is_ready);
    need(raft_net_status(&net, scene.fresh).last_index == scene.end + 1);
    unsigned rest[2], count = 0;
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (i != scene.old && i != scene.slow && i != scene.fresh) {
            rest[count++] = i;
        }
    }
    raft_net_cut(&net, scene.fresh, rest[1],
                 true); /* if only frozen, it would receive them later */
    for (unsigned k = 0; k + 1 < scene.tail; k++) {
        raft_net_propose(&net, scene.fresh, THEIRS + k, 100, &scene.theirs[k]);
    }
    need(raft_net_until(&net, 500, two_have_theirs, NULL));
    disk_is_back();
    const bool answered = raft_net_until(&net, 300, theirs_are_answered, NULL);
    need(answered || acted(scene.slow, WORKAROUND_STALE_ACK));
    return answered && is_lost(rest[0]) ? LOST : KEPT;
}

/* -- B7: a leader whose disk stalls -- */

static enum end b7_late_disk(void)
{
    provoke_prepare(MEMBERS, NULL);
    provoke_open();
    scene.old = raft_net_leader(&net);
    scene.term = raft_net_status(&net, scene.old).term;
    slow_down(&net.nodes[scene.old]);
    raft_net_propose(&net, scene.old, MINE, 100, &scene.mine[0]);
    if (!raft_net_until(&net, LIMIT_DISK_STALL_MS - 1000, another_leads, NULL)) {
        return STUCK; /* until the stall limit ends the process */
    }
    disk_is_back();
    raft_net_settle(&net);
    return KEPT;
}

/* -- B18: a truncated entry returns while a write still references it -- */

static bool tail_is_replaced(struct raft_net *n, void *arg)
{
    (void)arg;
    const struct replica_status s = raft_net_status(n, scene.slow);
    return s.last_index == scene.end + 1 && s.last_term > scene.term;
}

static bool old_leads_again(struct raft_net *n, void *arg)
{
    (void)arg;
    const struct replica_status s = raft_net_status(n, scene.old);
    return s.leader_ready && s.term > scene.term + 1;
}

/* Returns true if the log of `slow` holds the old entry, but libraft has freed its data. */
static bool tail_is_gone(void)
{
    const struct raft *r = &net.nodes[scene.slow].replica->raft;
    const struct raft_entry *e = workarounds_entry(r, scene.end + 1);
    const bool held = e != NULL && e->term == scene.term;
    return held && ((const struct block *)e->buf.base - 1)->mark == GONE;
}

/* With RAFT_ASSERTIONS=yes, libraft stops at the second reference, before it frees the entry. */
void __assert_fail(const char *condition, const char *file, unsigned line, const char *function)
{
    (void)fprintf(stderr, "%s:%u: assertion failed: %s\n", file, line, condition);
    if (strcmp(function, "refsTryInsert") == 0) {
        _exit(FREED_IN_USE);
    }
    abort();
}

static enum end b18_reference(void)
{
    scene.heap = watch_heap;
    set_scene(1, true);
    cut_fresh_off();
    need_later(tail_is_replaced);
    old_goes_on();
    need_later(old_leads_again);
    raft_net_run(&net, 200);
    disk_is_back();
    if (tail_is_gone()) {
        return FREED_IN_USE;
    }
    raft_net_kill(&net, scene.fresh);
    raft_net_settle(&net);
    need(workaround_is_out(WORKAROUND_REFERENCE) || acted(scene.slow, WORKAROUND_REFERENCE));
    return raft_sample_has(net.nodes[scene.slow].store, MINE) ? KEPT : LOST;
}

/* -- B19: uninitialized heap bytes in the log -- */

/* Returns true if the file contains the fill pattern of uninitialized memory (raft_junk.h). */
static bool has_junk(const char *dir, const char *name)
{
    static uint8_t data[16u << 20];
    static const uint8_t junk[4] = { 0xa5, 0xa5, 0xa5, 0xa5 };
    char path[512];
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = fopen(path, "re");
    const size_t size = f != NULL ? fread(data, 1, sizeof data, f) : 0;
    if (f != NULL) {
        (void)fclose(f);
    }
    return memmem(data, size, junk, sizeof junk) != NULL;
}

static enum end b19_stamp(void)
{
    char dir[160];
    bool leaked = false;
    provoke_prepare(1, raft_junk_use);
    /* This address's length leaves seven bytes of padding after the first configuration. */
    (void)snprintf(net.nodes[0].address, sizeof net.nodes[0].address, "member-0.example:17930");
    provoke_open();
    raft_net_stop(&net, 0);
    (void)snprintf(dir, sizeof dir, "%s/raft", net.nodes[0].dir);
    DIR *d = opendir(dir);
    assert(d != NULL);
    for (const struct dirent *e = readdir(d); e != NULL; e = readdir(d)) {
        leaked = leaked || has_junk(dir, e->d_name);
    }
    (void)closedir(d);
    return leaked ? LEAKED : KEPT;
}

/* the tests */

static const struct fault faults[] = {
    { "b1_no_ack_counts_before_the_own_barrier_is_stored",
      "b1_without_the_workaround_applied_entries_are_lost", WORKAROUND_EARLY_ACK, LOST, KEPT,
      b1_early_ack },
    { "b3_a_write_of_an_old_term_is_no_answer_to_a_new_leader",
      "b3_without_the_workaround_an_acknowledged_entry_is_lost", WORKAROUND_STALE_ACK, LOST, KEPT,
      b3_stale_ack },
    { "b7_a_leader_with_a_late_disk_is_followed_by_another",
      "b7_without_the_workaround_a_leader_with_a_stalled_disk_keeps_leading", WORKAROUND_LATE_MUTE,
      STUCK, KEPT, b7_late_disk },
    { "b18_an_entry_still_held_by_a_write_is_not_appended_again",
      "b18_without_the_workaround_libraft_frees_an_entry_of_its_log", WORKAROUND_REFERENCE,
      FREED_IN_USE, KEPT, b18_reference },
    { "b19_no_heap_bytes_are_in_the_log_on_disk",
      "b19_without_the_workaround_heap_bytes_leak_into_the_log", WORKAROUND_STAMP, LEAKED, KEPT,
      b19_stamp },
};

int main(void)
{
    return provoke_all(faults, sizeof faults / sizeof faults[0]);
}
