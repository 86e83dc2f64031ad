/* SPDX-License-Identifier: Apache-2.0 */
/* Reproduces libraft faults that occur when the disk, memory or a peer fails during raft_uv's
 * loading and writing; see tests/lib/raft/provoke.h. */
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft-glue/internal.h"
#include "raft-glue/workarounds/payload.h"
#include "tests/lib/raft/provoke.h"
#include "tests/lib/raft/raft_sample.h"

enum { MINE = 100, MEMBERS = 3, VICTIM = 2 };

static void create(uint32_t object, size_t filler)
{
    struct raft_net_answer a = { 0 };
    raft_net_create(&net, object, filler, &a);
}

static void path_of(unsigned member, const char *name, char out[300])
{
    (void)snprintf(out, 300, "%s/raft/%s", net.nodes[member].dir, name);
}

/* Finds the first or last file, in name order, of a member's Raft directory with prefix `start`. */
static void find_file(unsigned member, const char *start, bool last, char out[300])
{
    char dir[300], best[256] = "";
    path_of(member, "", dir);
    DIR *d = opendir(dir);
    assert(d != NULL);
    for (const struct dirent *e = readdir(d); e != NULL; e = readdir(d)) {
        const bool better = best[0] == '\0' || (strcmp(e->d_name, best) > 0) == last;
        if (strncmp(e->d_name, start, strlen(start)) == 0 && better) {
            (void)snprintf(best, sizeof best, "%s", e->d_name);
        }
    }
    (void)closedir(d);
    assert(best[0] != '\0');
    path_of(member, best, out);
}

/* -- B5: a flipped byte, with acknowledged entries behind it ------------------------------- */

/* Flips a bit in the middle of the file's data, ignoring its preallocated zeros. */
static void flip_byte(const char *path)
{
    static uint8_t data[8u << 20];
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    assert(fd >= 0);
    ssize_t end = pread(fd, data, sizeof data, 0);
    while (end > 0 && data[end - 1] == 0) {
        end--;
    }
    assert(end > 1);
    const uint8_t other = data[end / 2] ^ 1u;
    const ssize_t n = pwrite(fd, &other, 1, end / 2);
    assert(n == 1);
    (void)close(fd);
}

static uint64_t last;

static bool has_stored(struct raft_net *n, void *arg)
{
    (void)arg;
    return raft_net_status(n, 0).visible_index >= last;
}

/* The store has applied every entry, which lets the workaround see that the log is too short. */
static enum end b5_lost_end(void)
{
    char path[300];
    provoke_prepare(1, NULL);
    provoke_open();
    for (uint32_t k = 0; k < 40; k++) {
        create(MINE + k, 100);
    }
    last = raft_net_status(&net, 0).last_index;
    need_later(has_stored);
    raft_net_kill(&net, 0);
    find_file(0, "open-", false, path); /* the later open segments are still empty */
    flip_byte(path);
    raft_net_start(&net, 0, false);
    return raft_net_status(&net, 0).last_index < last ? LOST : KEPT;
}

/* -- B7: a failed write that libraft ignores -- */

static struct raft_net_answer answer;

static bool is_answered(struct raft_net *n, void *arg)
{
    (void)n;
    (void)arg;
    return answer.calls > 0;
}

/* Limits files to 1 MiB. Only the log reaches the limit, because every command creates the same
 * object, so the store does not grow. */
static enum end b7_failed_write(void)
{
    const struct rlimit limit = { 1u << 20, RLIM_INFINITY },
                        none = { RLIM_INFINITY, RLIM_INFINITY };
    provoke_prepare(1, NULL);
    provoke_open();
    (void)signal(SIGXFSZ, SIG_IGN);
    create(MINE, 60000);
    const int rc = setrlimit(RLIMIT_FSIZE, &limit);
    assert(rc == 0);
    for (unsigned k = 0; k < 40; k++) {
        raft_net_propose(&net, 0, MINE, 60000, &answer);
        if (!raft_net_until(&net, 5000, is_answered, NULL)) {
            (void)setrlimit(RLIMIT_FSIZE, &none);
            return raft_net_status(&net, 0).leader_ready ? STUCK : BROKEN;
        }
    }
    return KEPT;
}

/* B7: a failed truncation */

static unsigned old;
static uint64_t end;

static bool has_tail(struct raft_net *n, void *arg)
{
    (void)arg;
    return n->nodes[old].replica->raft.last_stored == end + 4;
}

static bool another_leads(struct raft_net *n, void *arg)
{
    (void)arg;
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (i != old && raft_net_status(n, i).leader_ready) {
            return true;
        }
    }
    return false;
}

/* A partitioned leader returns with uncommitted entries. Truncating them fails, because a directory
 * occupies the name of the shortened segment. */
static enum end b7_failed_truncation(void)
{
    static struct raft_net_answer mine[4];
    char name[64], path[300];
    provoke_prepare(MEMBERS, NULL);
    provoke_open();
    old = raft_net_leader(&net);
    end = raft_net_status(&net, old).last_index;
    raft_net_isolate(&net, old, true);
    for (uint32_t k = 0; k < 4; k++) {
        raft_net_propose(&net, old, MINE + k, 100, &mine[k]);
    }
    need_later(has_tail);
    need_later(another_leads);
    for (unsigned long long first = 1; first <= 2; first++) {
        (void)snprintf(name, sizeof name, "%016llu-%016llu", first, (unsigned long long)end);
        path_of(old, name, path);
        const int rc = mkdir(path, 0700);
        assert(rc == 0);
    }
    raft_net_isolate(&net, old, false);
    raft_net_settle(&net);
    create(MINE + 10, 100);
    raft_net_settle(&net); /* the old leader acknowledges this entry too */
    raft_net_kill(&net, old);
    raft_net_start(&net, old, false);
    return KEPT;
}

/* -- B7: libraft becomes RAFT_UNAVAILABLE -- */

static bool no_memory, starved;

static void *scarce_malloc(void *data, size_t size)
{
    (void)data;
    return no_memory ? NULL : malloc(size);
}

static void *scarce_calloc(void *data, size_t count, size_t size)
{
    (void)data;
    return no_memory ? NULL : calloc(count, size);
}

static void *scarce_realloc(void *data, void *p, size_t size)
{
    (void)data;
    return no_memory ? NULL : realloc(p, size);
}

static void *plain_aligned(void *data, size_t alignment, size_t size)
{
    (void)data;
    return aligned_alloc(alignment, size);
}

static void plain_free(void *data, void *p)
{
    (void)data;
    free(p);
}

static void plain_aligned_free(void *data, size_t alignment, void *p)
{
    (void)data;
    (void)alignment;
    free(p);
}

static void use_scarce(void)
{
    static struct raft_heap heap = {
        NULL,           scarce_malloc, plain_free,        scarce_calloc,
        scarce_realloc, plain_aligned, plain_aligned_free
    };
    raft_heap_set(&heap);
}

static raft_io_recv_cb receive;

static void receive_without_memory(struct raft_io *io, struct raft_message *m)
{
    no_memory = m->type == RAFT_IO_APPEND_ENTRIES && m->append_entries.n_entries > 0;
    starved = starved || no_memory;
    receive(io, m);
    no_memory = false;
}

static bool is_starved(struct raft_net *n, void *arg)
{
    (void)n;
    (void)arg;
    return starved;
}

static bool follows(struct raft_net *n, void *arg)
{
    (void)arg;
    return raft_net_status(n, old).visible_index >= end;
}

/* A follower runs out of memory while it receives entries. */
static enum end b7_gave_up(void)
{
    provoke_prepare(MEMBERS, use_scarce);
    provoke_open();
    old = (raft_net_leader(&net) + 1) % MEMBERS;
    struct workarounds *f = &net.nodes[old].replica->workarounds;
    receive = f->recv;
    f->recv = receive_without_memory;
    create(MINE, 100);
    need_later(is_starved);
    f->recv = receive;
    create(MINE + 1, 100);
    end = raft_net_status(&net, raft_net_leader(&net)).last_index;
    return raft_net_until(&net, 3000, follows, NULL) ? KEPT : STUCK;
}

/* -- B9: a snapshot that its leader cannot read --------------------------------------------------
 */

static bool no_snapshot_is_due(struct raft_net *n, void *arg)
{
    const struct replica_status s = raft_net_status(n, raft_net_leader(n));
    (void)arg;
    return s.last_index < s.snapshot_index + n->threshold;
}

/* Kills or isolates a follower until it needs a snapshot to catch up. Returns the leader. */
static unsigned leave_one_behind(bool dead)
{
    provoke_prepare(MEMBERS, NULL);
    net.threshold = 16;
    net.trailing = 4;
    provoke_open();
    old = (raft_net_leader(&net) + 1) % MEMBERS;
    if (dead) {
        raft_net_kill(&net, old);
    } else {
        raft_net_isolate(&net, old, true);
    }
    for (uint32_t k = 0; k < 80; k++) {
        create(MINE + k, 100);
    }
    need_later(no_snapshot_is_due);
    const unsigned leader = raft_net_leader(&net);
    end = raft_net_status(&net, leader).last_index;
    return leader;
}

static enum end b9_unreadable_snapshot(void)
{
    char path[300];
    const unsigned leader = leave_one_behind(true);
    /* Until the leader notices the death, it queues intact snapshots. Heartbeats displace them. */
    raft_net_run(&net, 1000);
    find_file(leader, "snapshot-", true, path);
    flip_byte(path);
    const struct replica_status before = raft_net_status(&net, leader);
    raft_net_start(&net, old, false);
    const bool caught_up = raft_net_until(&net, 10000, follows, NULL);
    const struct replica_status after = raft_net_status(&net, leader);
    /* Another leader or a newer snapshot would bypass the damaged file. */
    need(after.term == before.term && after.snapshot_index == before.snapshot_index);
    return caught_up ? KEPT : STUCK;
}

/* B9, B10: a failed snapshot installation, and an election during one */

/* An intercepted snapshot write, whose callback the test can withhold from libraft. */
static struct {
    struct raft_io_snapshot_put mine, *original;
    raft_io_snapshot_put_cb cb;
    int (*put)(struct raft_io *io,
               unsigned trailing,
               struct raft_io_snapshot_put *req,
               const struct raft_snapshot *snapshot,
               raft_io_snapshot_put_cb cb);
    bool written;
} held;

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    (void)req;
    held.written = status == 0;
}

static int put_and_hold(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb cb)
{
    held.original = req;
    held.cb = cb;
    return held.put(io, trailing, &held.mine, snapshot, on_put);
}

static bool is_held(struct raft_net *n, void *arg)
{
    (void)n;
    (void)arg;
    return held.written;
}

static bool campaigns(struct raft_net *n, void *arg)
{
    (void)arg;
    return raft_net_status(n, old).role == REPLICA_CANDIDATE;
}

static uint64_t before_fetch,
    claimed; /* the follower's last index at start, and highest acknowledged */

/* Makes one snapshot write fail, by creating a directory with its metadata file's name (B9). */
static int put_in_vain(struct raft_io *io,
                       unsigned trailing,
                       struct raft_io_snapshot_put *req,
                       const struct raft_snapshot *snapshot,
                       raft_io_snapshot_put_cb cb)
{
    char name[128], path[300];
    net.nodes[old].replica->workarounds.inner.snapshot_put = held.put;
    (void)snprintf(name, sizeof name, "snapshot-%llu-%llu-%llu.meta", snapshot->term,
                   snapshot->index, (unsigned long long)uv_now(net.nodes[old].loop));
    path_of(old, name, path);
    const int rc = mkdir(path, 0700);
    assert(rc == 0);
    return held.put(io, trailing, req, snapshot, cb);
}

static bool claims_snapshot(struct raft_net *n, void *arg)
{
    struct replica_server s[MEMBERS];
    const struct replica *leader = n->nodes[raft_net_leader(n)].replica;
    const unsigned count = replica_servers(leader, s, MEMBERS);
    (void)arg;
    for (unsigned i = 0; i < count; i++) {
        if (s[i].raft_id == n->nodes[old].raft_id && s[i].match_index > claimed) {
            claimed = s[i].match_index;
        }
    }
    return claimed > before_fetch;
}

static enum end b9_failed_install(void)
{
    (void)leave_one_behind(true);
    raft_net_start(&net, old, false);
    before_fetch = raft_net_status(&net, old).last_index;
    struct workarounds *f = &net.nodes[old].replica->workarounds;
    held.put = f->inner.snapshot_put;
    f->inner.snapshot_put = put_in_vain;
    need_later(claims_snapshot);
    raft_net_kill(&net, old);
    raft_net_start(&net, old, false);
    return raft_net_status(&net, old).last_index < claimed ? LOST : KEPT;
}

/* B6: an interrupted snapshot installation */

static char tail_file[300];

static void copy(const char *from, const char *to)
{
    char command[700];
    (void)snprintf(command, sizeof command, "cp '%s' '%s'", from, to);
    const int rc = system(command);
    assert(rc == 0);
}

/* Saves a copy of the open segment, which the installation removes as its last step. */
static int put_and_keep(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb cb)
{
    char aside[300];
    net.nodes[old].replica->workarounds.inner.snapshot_put = held.put;
    find_file(old, "open-", false, tail_file);
    path_of(old, "../tail", aside);
    copy(tail_file, aside);
    return held.put(io, trailing, req, snapshot, cb);
}

static bool is_installed(struct raft_net *n, void *arg)
{
    (void)arg;
    return tail_file[0] != '\0' && n->nodes[old].replica->raft.snapshot.put.data == NULL;
}

/* Simulates a crash after the snapshot is written, but before the old segment is removed. If that
 * segment loads, the start replays it, and the index check of the applier ends the process. */
static enum end b6_old_tail(void)
{
    char aside[300];
    struct bytes command;
    (void)leave_one_behind(false);
    raft_net_isolate(&net, old, false);
    struct workarounds *f = &net.nodes[old].replica->workarounds;
    held.put = f->inner.snapshot_put;
    f->inner.snapshot_put = put_and_keep;
    need_later(is_installed);
    raft_net_kill(&net, old);
    path_of(old, "../tail", aside);
    copy(aside, tail_file);
    raft_net_start(&net, old, false);
    struct raft *r = &net.nodes[old].replica->raft;
    bool right = true;
    for (raft_index i = r->log.offset + 1; i <= raft_last_index(r); i++) {
        const struct raft_entry *e = workarounds_entry(r, i);
        right = right && (e->type != RAFT_COMMAND ||
                          payload_read(bytes_of(e->buf.base, e->buf.len), i, &command) == ERR_OK);
    }
    return right ? KEPT : LOST;
}

/* A follower loses its leader while writing a snapshot, and replies after its election timeout. */
static enum end b10_candidate(void)
{
    (void)leave_one_behind(true);
    raft_net_start(&net, old, false);
    struct workarounds *f = &net.nodes[old].replica->workarounds;
    held.put = f->inner.snapshot_put;
    f->inner.snapshot_put = put_and_hold;
    need_later(is_held);
    raft_net_isolate(&net, old, true);
    const bool candidate = raft_net_until(&net, 2000, campaigns, NULL);
    need(candidate || f->fired[WORKAROUND_INSTALLING] > 0);
    f->inner.snapshot_put = held.put;
    held.cb(held.original, 0);
    raft_net_isolate(&net, old, false);
    return raft_net_until(&net, 5000, follows, NULL) ? KEPT : STUCK;
}

/* B15: the send queue for a server that reads nothing */

static size_t heap_size;

static void *count_malloc(void *data, size_t size)
{
    size_t *p = malloc(size + 16);
    (void)data;
    assert(p != NULL);
    *p = size;
    heap_size += size;
    return (uint8_t *)p + 16;
}

static void count_free(void *data, void *p)
{
    (void)data;
    if (p != NULL) {
        size_t *head = (size_t *)(void *)((uint8_t *)p - 16);
        heap_size -= *head;
        free(head);
    }
}

static void *count_calloc(void *data, size_t count, size_t size)
{
    return memset(count_malloc(data, count * size), 0, count * size);
}

static void *count_realloc(void *data, void *p, size_t size)
{
    uint8_t *more = count_malloc(data, size);
    const size_t had = p != NULL ? *(size_t *)(void *)((uint8_t *)p - 16) : 0;
    if (p != NULL) {
        memcpy(more, p, had < size ? had : size);
        count_free(data, p);
    }
    return more;
}

static void use_counted(void)
{
    static struct raft_heap heap = { NULL,          count_malloc,  count_free,        count_calloc,
                                     count_realloc, plain_aligned, plain_aligned_free };
    raft_heap_set(&heap);
}

static bool is_bounded(struct raft_net *n, void *arg)
{
    const size_t *before = arg;
    (void)n;
    return heap_size < *before + 2 * LIMIT_PEER_SEND_QUEUE;
}

/* Writes three times the queue's limit while one member is frozen. The logs are compacted
 * meanwhile, so any entries still in memory are queued for that member. */
static enum end b15_queue(void)
{
    enum { CHUNK = 60000, CHUNKS = 3 * LIMIT_PEER_SEND_QUEUE / CHUNK };
    provoke_prepare(MEMBERS, use_counted);
    net.threshold = 32;
    net.trailing = 8;
    provoke_open();
    create(MINE, CHUNK);
    const unsigned leader = raft_net_leader(&net);
    size_t before = heap_size;
    net.nodes[(leader + 1) % MEMBERS].frozen = true;
    for (unsigned k = 0; k < CHUNKS; k++) {
        create(MINE, CHUNK);
    }
    need(raft_net_leader(&net) == leader);
    return raft_net_until(&net, 3000, is_bounded, &before) ? KEPT : SWOLLEN;
}

static const struct fault faults[] = {
    { "b5_a_log_that_lost_its_end_does_not_start",
      "b5_without_the_workaround_a_flipped_byte_loses_acknowledged_entries", WORKAROUND_LOG_END,
      LOST, REFUSED, b5_lost_end },
    { "b6_an_old_tail_behind_a_snapshot_does_not_start",
      "b6_without_the_workaround_an_old_tail_loads_at_wrong_indexes", WORKAROUND_INDEX_LOAD, FATAL,
      REFUSED, b6_old_tail },
    { "b7_a_failed_write_ends_the_process",
      "b7_without_the_workaround_a_leader_hangs_after_a_failed_write", WORKAROUND_APPEND_ERROR,
      STUCK, FATAL, b7_failed_write },
    { "b7_a_failed_truncation_ends_the_process",
      "b7_without_the_workaround_a_failed_truncation_breaks_the_log", WORKAROUND_CUT_ERROR, REFUSED,
      FATAL, b7_failed_truncation },
    { "b7_an_engine_that_gave_up_ends_the_process",
      "b7_without_the_workaround_an_unavailable_follower_hangs", WORKAROUND_UNAVAILABLE, STUCK,
      FATAL, b7_gave_up },
    { "b9_an_unreadable_snapshot_ends_its_leader",
      "b9_without_the_workaround_an_unreadable_snapshot_stalls_a_follower", WORKAROUND_READ_ERROR,
      STUCK, FATAL, b9_unreadable_snapshot },
    { "b9_a_snapshot_that_cannot_be_written_ends_the_process",
      "b9_without_the_workaround_an_unwritten_snapshot_is_acknowledged", WORKAROUND_INSTALL_ERROR,
      LOST, FATAL, b9_failed_install },
    { "b10_no_election_in_the_middle_of_an_install",
      "b10_without_the_workaround_an_election_during_an_install_crashes", WORKAROUND_INSTALLING,
      CRASHED, KEPT, b10_candidate },
    { "b15_what_waits_for_a_server_is_bounded",
      "b15_without_the_workaround_the_send_queue_is_unbounded", WORKAROUND_SEND_QUEUE, SWOLLEN,
      KEPT, b15_queue },
};

int main(void)
{
    return provoke_all(faults, sizeof faults / sizeof faults[0]);
}
