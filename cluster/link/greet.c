/* SPDX-License-Identifier: Apache-2.0 */
/* The hello exchange between members. It verifies the cluster id, the recovery epoch, and that the
 * holder of the TLS key is the member it claims to be and has a supported release. The accepting
 * side sends its own hello and then the reply, or only an error reply. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "cluster/limits.h"
#include "cluster/link/internal.h"
#include "peer.pb-c.h"
#include "proto/version.h"
#include "proto/wire.h"

#define SKEW_WARN_S LIMIT_JOIN_SKEW_S
#define TOO_OLD_MS 10000u /* several of the longest pauses between two dials */

void greet_fill(struct cluster *c, bool raft_stream, void *hello)
{
    Ringkeep__PeerHello *h = hello;
    struct replica_status s;
    cluster_raft_status(c, &s);
    h->major = PROTOCOL_MAJOR;
    h->minor = store_max_version(c->o.store);
    h->cluster_id = wire_array(c->self.cluster_id, ID_SIZE);
    h->recovery_epoch = wire_array(c->self.recovery_epoch, ID_SIZE);
    h->member_id = wire_array(c->self.member_id, ID_SIZE);
    h->raft_id = c->self.raft_id;
    h->data_uuid = wire_array(c->self.data_uuid, ID_SIZE);
    h->term = s.term;
    h->last_term = s.last_term;
    h->last_index = s.last_index;
    h->wall_s = clock_wall_s(c->o.clock);
    h->raft_stream = raft_stream;
    h->raft_address = c->peer_address;
}

static enum err with_reason(char *why, enum err e, const char *text)
{
    (void)snprintf(why, LINK_WHY, "%s", text);
    return e;
}

static bool id_equals(ProtobufCBinaryData b, const uint8_t *id)
{
    return bytes_equal(bytes_of(b.data, b.len), bytes_of(id, ID_SIZE));
}

static void check_skew(struct cluster *c,
                       const Ringkeep__PeerHello *h,
                       const struct directory_row *row)
{
    const uint64_t now = clock_wall_s(c->o.clock);
    const uint64_t skew = now > h->wall_s ? now - h->wall_s : h->wall_s - now;
    if (skew > SKEW_WARN_S) {
        log_warn("member %s: its clock differs by %llu s: check time synchronization", row->name,
                 (unsigned long long)skew);
    }
}

/* Between members, the minor version is the highest cluster version that the sender knows. */
static uint32_t max_version(const Ringkeep__PeerHello *h)
{
    return h->minor;
}

bool greet_is_too_old(const struct peer *p)
{
    return p != NULL && cluster_is_recent(p->c, p->too_old_ms, TOO_OLD_MS);
}

static enum err check_release(struct cluster *c,
                              const Ringkeep__PeerHello *h,
                              const struct directory_row *row,
                              char *why)
{
    const bool too_old = max_version(h) < CLUSTER_VERSION_FLOOR;
    struct peer *p = peer_find(c, row->raft_id);
    if (too_old && !greet_is_too_old(p)) {
        log_warn("member %s: it runs a release before " RELEASE_FLOOR
                 ", and is refused: upgrade it",
                 row->name);
    }
    if (p != NULL) {
        p->too_old_ms = too_old ? cluster_now_ms(c) : 0;
    }
    REQUIRE(!too_old, with_reason(why, ERR_UNSUPPORTED,
                                  "every member needs release " RELEASE_FLOOR " or later"));
    return ERR_OK;
}

enum err greet_check(struct cluster *c,
                     const void *hello,
                     const struct directory_row *row,
                     char *why)
{
    const Ringkeep__PeerHello *h = hello;
    if (h->major != PROTOCOL_MAJOR) {
        return with_reason(why, ERR_UNSUPPORTED,
                           "incompatible protocol version: upgrade the older member");
    }
    if (!c->has_local_state || !id_equals(h->cluster_id, c->self.cluster_id)) {
        return with_reason(why, ERR_IDENTITY, "member of another cluster");
    }
    if (!id_equals(h->recovery_epoch, c->self.recovery_epoch)) {
        return with_reason(why, ERR_INCARNATION,
                           "member of another recovery epoch: it must join again");
    }
    if (!id_equals(h->member_id, row->member_id) || h->raft_id != row->raft_id) {
        return with_reason(why, ERR_IDENTITY, "its hello and its key identify different members");
    }
    if (row->has_uuid && !id_equals(h->data_uuid, row->data_uuid)) {
        return with_reason(
            why, ERR_IDENTITY,
            "this member id is known with another data directory: it must join again");
    }
    return check_release(c, h, row, why);
}

static enum err accept_hello(struct cluster *c,
                             const Ringkeep__PeerHello *h,
                             const struct directory_row *row,
                             const struct link *accepted,
                             char *why)
{
    TRY(greet_check(c, h, row, why));
    TRY(c->events->on_hello(c, h, accepted, why));
    check_skew(c, h, row);
    rollback_sync_hello(c, row, h);
    struct peer *p = peer_find(c, row->raft_id);
    if (p != NULL && h->raft_address != NULL && strlen(h->raft_address) < LIMIT_ADDRESS) {
        (void)snprintf(p->hello_address, LIMIT_ADDRESS, "%s", h->raft_address);
    }
    return ERR_OK;
}

static enum err send_hello(struct greeting *g, struct link *l, char *why)
{
    uint8_t hash[X509_SPKI_HASH];
    Ringkeep__PeerHello h = RINGKEEP__PEER_HELLO__INIT;
    if (link_peer_hash(l, hash) != ERR_OK ||
        memcmp(hash, g->expected.spki_hash, sizeof hash) != 0) {
        return with_reason(why, ERR_IDENTITY,
                           "the key at this address does not belong to the member");
    }
    greet_fill(g->c, g->raft_stream, &h);
    rollback_sync_fill_hello(g->c, g->expected.raft_id, &h);
    h.has_membership_version = !g->raft_stream;
    h.membership_version = g->c->directory.membership_version;
    h.has_introduction = g->introduces && g->c->introduction.size > 0;
    h.introduction = wire_data(buf_bytes(&g->c->introduction));
    g->hello_received = false;
    link_set_deadline(l, LIMIT_CONNECT_MS);
    return link_send(l, FRAME_PEER_HELLO, 1, &h);
}

void greet_begin(struct greeting *g, struct link *l)
{
    char why[LINK_WHY] = "";
    const enum err e = send_hello(g, l, why);
    if (e != ERR_OK) {
        link_close(l, e, why);
    }
}

static enum err handle_hello(struct greeting *g, const struct frame *f, char *why)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (g->hello_received) {
        return with_reason(why, ERR_PROTOCOL, "duplicate hello");
    }
    TRY(message_unpack_lenient(&ringkeep__peer_hello__descriptor, f->payload, &arena, &message));
    g->hello_received = true;
    g->max_version = max_version(message);
    return accept_hello(g->c, message, &g->expected, NULL, why);
}

static enum err handle_reply(struct greeting *g, const struct frame *f, char *why)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(message_unpack_lenient(&ringkeep__peer_reply__descriptor, f->payload, &arena, &message));
    const Ringkeep__PeerReply *r = message;
    if (r->error != ERR_OK) {
        return with_reason(why, err_from_wire(r->error),
                           r->text != NULL ? r->text : "refused the hello");
    }
    if (g->hello_received) {
        return ERR_OK;
    }
    return with_reason(why, ERR_PROTOCOL, "no hello before the reply");
}

/* Handles one frame from the accepting side. Sets *done on the reply, which ends the exchange. */
static enum err handle_frame(struct greeting *g, const struct frame *f, bool *done, char *why)
{
    (void)with_reason(why, ERR_OK, "malformed message");
    if (f->type == FRAME_PEER_HELLO) {
        return handle_hello(g, f, why);
    }
    if (f->type != (FRAME_PEER_HELLO | FRAME_REPLY)) {
        return with_reason(why, ERR_PROTOCOL, "expected a hello");
    }
    *done = true;
    return handle_reply(g, f, why);
}

bool greet_frame(struct greeting *g, struct link *l, const struct frame *f)
{
    char why[LINK_WHY] = "";
    bool done = false;
    const enum err e = handle_frame(g, f, &done, why);
    if (e != ERR_OK) {
        link_close(l, e, why);
    } else if (done) {
        link_set_deadline(l, 0);
    }
    return e == ERR_OK && done;
}

enum err greet_answer(struct cluster *c,
                      struct link *l,
                      const struct frame *f,
                      const struct directory_row *expected,
                      bool *raft_stream,
                      char *why)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__PeerHello own = RINGKEEP__PEER_HELLO__INIT;
    void *message = NULL;
    (void)with_reason(why, ERR_OK, "malformed hello");
    if (f->type != FRAME_PEER_HELLO) {
        return with_reason(why, ERR_PROTOCOL, "expected a hello");
    }
    TRY(message_unpack_lenient(&ringkeep__peer_hello__descriptor, f->payload, &arena, &message));
    const Ringkeep__PeerHello *h = message;
    const enum err e = accept_hello(c, h, expected, l, why);
    if (e != ERR_OK) {
        cluster_answer(l, FRAME_PEER_HELLO, f->request, e, why);
        return e;
    }
    *raft_stream = h->raft_stream != 0;
    greet_fill(c, *raft_stream, &own);
    rollback_sync_fill_hello(c, expected->raft_id, &own);
    TRY(link_send(l, FRAME_PEER_HELLO, f->request, &own));
    cluster_answer(l, FRAME_PEER_HELLO, f->request, ERR_OK, NULL);
    return ERR_OK;
}
