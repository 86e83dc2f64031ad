/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for a leader's AppendEntries: they limit the size of each message and the
 * bytes in flight to each server (B15). One AppendEntries of libraft is sent as a "flight" of one
 * or more parts. libraft's callback runs once all parts are sent, so the entries stay referenced
 * until then. Loop thread. */
#include <stdlib.h>

#include "raft-glue/limits.h"
#include "raft-glue/workarounds/internal.h"

struct flight {
    struct workarounds *workarounds;
    struct workarounds_peer *peer;
    struct raft_io_send *original;
    raft_io_send_cb cb;
    unsigned left;
    size_t bytes;
    int status;
};

struct part {
    struct raft_io_send req;
    struct flight *flight;
};

static struct workarounds_peer *peer_of(struct workarounds *f, raft_id id)
{
    struct workarounds_peer *unused = NULL;
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        struct workarounds_peer *p = &f->peers[i];
        if (p->flights > 0 && p->id == id) {
            return p;
        }
        if (p->flights == 0 && unused == NULL) {
            unused = p;
        }
    }
    if (unused != NULL) {
        *unused = (struct workarounds_peer){ .id = id };
    }
    return unused;
}

static int finish_flight(struct flight *fl)
{
    const int status = fl->status;
    fl->peer->flights--;
    fl->peer->bytes -= fl->bytes;
    free(fl);
    return status;
}

static void on_part_sent(struct raft_io_send *req, int status)
{
    struct part *p = req->data;
    struct flight *fl = p->flight;
    free(p);
    if (status != 0) {
        fl->status = status;
    }
    if (--fl->left == 0) {
        struct raft_io_send *original = fl->original;
        raft_io_send_cb cb = fl->cb;
        const int outcome = finish_flight(fl);
        if (cb != NULL) {
            cb(original, outcome);
        }
    }
}

/* B15: libraft sends its entire tail in one message, which the receiver holds in memory and writes
 * at once. Parts are therefore limited in entries and in bytes. */
static bool part_is_full(struct workarounds *f, unsigned entries, size_t bytes)
{
    const bool full =
        entries >= LIMIT_RAFT_MESSAGE_ENTRIES || (entries > 0 && bytes > LIMIT_PROPOSAL_BATCH_SIZE);
    return full && workarounds_act(f, WORKAROUND_SPLIT);
}

static unsigned part_count(struct workarounds *f,
                           const struct raft_entry *entries,
                           unsigned left,
                           size_t *bytes)
{
    unsigned n = 0;
    *bytes = 0;
    while (n < left && !part_is_full(f, n, *bytes + entries[n].buf.len)) {
        *bytes += entries[n].buf.len;
        n++;
    }
    return n;
}

static int send_part(struct flight *fl, const struct raft_message *m, size_t bytes)
{
    struct part *p = calloc(1, sizeof(*p));
    if (p == NULL) {
        return RAFT_NOMEM;
    }
    p->req.data = p;
    p->flight = fl;
    fl->left++;
    fl->bytes += bytes;
    fl->peer->bytes += bytes;
    const int rc = fl->workarounds->inner.send(&fl->workarounds->io, &p->req, m, on_part_sent);
    if (rc != 0) {
        fl->left--;
        free(p);
    }
    return rc;
}

/* B15: a follower commits min(leader_commit, its last index). If each part carried the full commit
 * index, it would apply a stale tail beyond the part's end. */
static raft_index part_commit(struct workarounds *f, raft_index commit, raft_index end)
{
    if (commit > end && workarounds_act(f, WORKAROUND_PART_COMMIT)) {
        return end;
    }
    return commit;
}

/* B15: libraft sends its entire tail with every heartbeat to a server that it is only probing. The
 * first part is enough for that. */
static bool probe_is_enough(struct workarounds *f, bool probed)
{
    return probed && workarounds_act(f, WORKAROUND_PROBE_ONCE);
}

/* B15: libraft and raft_uv queue without limit for a server that reads nothing, and keep every
 * queued entry in memory. */
static bool queue_is_full(struct workarounds *f, const struct workarounds_peer *peer)
{
    return (peer->bytes > LIMIT_PEER_SEND_QUEUE || peer->flights > LIMIT_PROPOSALS) &&
           workarounds_act(f, WORKAROUND_SEND_QUEUE);
}

/* If a flight ends early, its callback reports that. Until then libraft considers all of it sent;
 * afterward it probes the server again from the last acknowledged entry. */
static void send_parts(struct flight *fl, const struct raft_message *m)
{
    struct workarounds *f = fl->workarounds;
    struct raft_message c = *m;
    struct raft_append_entries *a = &c.append_entries;
    unsigned left = m->append_entries.n_entries;
    const bool probed = libraft_is_probed(f->raft, m->server_id);
    do {
        size_t bytes;
        a->n_entries = part_count(f, a->entries, left, &bytes);
        const raft_index end = a->prev_log_index + a->n_entries;
        a->leader_commit = part_commit(f, m->append_entries.leader_commit, end);
        fl->status = send_part(fl, &c, bytes);
        if (fl->status != 0 || a->n_entries == 0) {
            return;
        }
        left -= a->n_entries;
        a->prev_log_index = end;
        a->prev_log_term = a->entries[a->n_entries - 1].term;
        a->entries += a->n_entries;
        if (left > 0 && queue_is_full(f, fl->peer)) {
            fl->status = RAFT_NOCONNECTION;
            return;
        }
    } while (left > 0 && !probe_is_enough(f, probed));
}

/* libraft treats RAFT_NOCONNECTION as "not sent", keeps the server's progress and retries later. */
int workarounds_send_entries(struct workarounds *f,
                             struct raft_io_send *req,
                             const struct raft_message *m,
                             raft_io_send_cb cb)
{
    struct workarounds_peer *peer = peer_of(f, m->server_id);
    if (peer == NULL || queue_is_full(f, peer)) {
        return RAFT_NOCONNECTION;
    }
    struct flight *fl = malloc(sizeof(*fl));
    if (fl == NULL) {
        return RAFT_NOMEM;
    }
    /* `left` starts at 1, so that a part that completes at once cannot free the flight. */
    *fl = (struct flight){ f, peer, req, cb, 1, 0, 0 };
    peer->flights++;
    send_parts(fl, m);
    if (--fl->left != 0) {
        return 0;
    }
    return finish_flight(fl);
}
