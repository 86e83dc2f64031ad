/* SPDX-License-Identifier: Apache-2.0 */
/* Checks whether a joiner or a sealed member may receive the SMK, proposes a new member's row, and
 * sends it the welcome message. Loop thread. */
#include "cluster/join/admit.h"

#include <string.h>

#include "cluster/limits.h"
#include "proto/version.h"
#include "command.pb-c.h"
#include "peer.pb-c.h"

/* -- admission checks -- */

static bool read_claim(const Ringkeep__MemberRowJoin *m, struct directory_row *out)
{
    Ringkeep__MemberRow row = RINGKEEP__MEMBER_ROW__INIT;
    DIRECTORY_COPY(&row, m);
    row.has_data_uuid = 1;
    row.non_voting = m->non_voting;
    memset(out, 0, sizeof *out);
    return m->raft_id != 0 && directory_read(&row, out) && out->name[0] != '\0' &&
           out->client_address[0] != '\0' && out->peer_address[0] != '\0' &&
           out->join_address[0] != '\0';
}

static bool in_request(const struct applicant *a, size_t at, const uint8_t *value, size_t size)
{
    return memcmp(a->request + at, value, size) == 0;
}

static enum err check_skew(struct cluster *c, uint64_t wall_s, const char **text)
{
    const uint64_t now = clock_wall_s(c->o.clock);
    const uint64_t skew = now > wall_s ? now - wall_s : wall_s - now;
    *text =
        "the joiner's clock differs by more than 5 s: check time synchronization on both machines";
    REQUIRE(skew <= LIMIT_JOIN_SKEW_S, ERR_CLOCK);
    return ERR_OK;
}

_Static_assert(LIMIT_MEMBERS == 32 && LIMIT_MEMBERSHIP_ROWS == 32, "the text says so");
const char admit_full[] = "the cluster has reached its limit of 32 members, counting the recovery "
                          "key and the SMK backup: remove one with ringkeep member delete";

static enum err check_free(struct cluster *c, const struct directory_row *row, const char **text)
{
    const struct directory *dir = &c->directory;
    if (dir->count >= LIMIT_MEMBERS) {
        *text = admit_full;
        return ERR_FULL;
    }
    for (unsigned i = 0; i < dir->count; i++) {
        if (strcmp(dir->row[i].name, row->name) == 0 ||
            strcmp(dir->row[i].peer_address, row->peer_address) == 0) {
            *text = "another member has this name or peer address: choose another";
            return ERR_EXISTS;
        }
    }
    *text = "this member, or its Raft id, is already in the cluster";
    const bool exists = directory_by_member(dir, row->member_id) != NULL ||
                        directory_by_raft_id(dir, row->raft_id) != NULL ||
                        directory_by_hash(dir, row->spki_hash) != NULL;
    REQUIRE(!exists, ERR_EXISTS);
    return ERR_OK;
}

const char admit_too_old[] = "the cluster requires a newer release: install that release on the "
                             "new member first (make install)";

static enum err check_join(struct cluster *c,
                           struct link *l,
                           const Ringkeep__CloneBegin *b,
                           struct applicant *a,
                           const char **text)
{
    uint8_t hash[X509_SPKI_HASH];
    *text = "the joiner's description is malformed";
    if (b->member == NULL || !read_claim(b->member, &a->member)) {
        return ERR_MALFORMED;
    }
    *text = "the invite token belongs to another cluster";
    if (!in_request(a, CLONE_REQUEST_CLUSTER, c->self.cluster_id, ID_SIZE)) {
        return ERR_TOKEN;
    }
    *text = "the joiner's key, member record and core request do not match";
    if (link_peer_hash(l, hash) != ERR_OK || memcmp(hash, a->member.spki_hash, sizeof hash) != 0 ||
        !in_request(a, CLONE_REQUEST_SPKI, hash, sizeof hash) ||
        !in_request(a, CLONE_REQUEST_JOINER, a->member.member_id, ID_SIZE)) {
        return ERR_IDENTITY;
    }
    TRY(check_skew(c, b->member->wall_s, text));
    *text = "another member is joining: try again shortly";
    if (c->join->donating) {
        return ERR_BUSY;
    }
    *text = "the cluster is switching to a new SMK: try again shortly";
    if (cluster_now_ms(c) < c->join->paused_until_ms) {
        return ERR_LAGGING;
    }
    cluster_refresh(c);
    a->max_version = b->member->knows;
    if (a->max_version < c->directory.version) {
        *text = admit_too_old;
        return ERR_RELEASE;
    }
    return check_free(c, &a->member, text);
}

static enum err check_peer_unseal(const struct applicant *a, const char **text)
{
    *text = "the request does not belong to the member on this connection";
    const bool own = in_request(a, CLONE_REQUEST_JOINER, a->member.member_id, ID_SIZE) &&
                     in_request(a, CLONE_REQUEST_SPKI, a->member.spki_hash, X509_SPKI_HASH);
    REQUIRE(own, ERR_IDENTITY);
    return ERR_OK;
}

enum err admit_check(struct cluster *c,
                     struct link *l,
                     const struct frame *f,
                     struct applicant *a,
                     const char **text)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    *text = "the request is malformed";
    TRY(message_unpack_lenient(&ringkeep__clone_begin__descriptor, f->payload, &arena, &message));
    const Ringkeep__CloneBegin *b = message;
    const uint32_t purpose = a->join ? CLONE_JOIN : CLONE_PEER_UNSEAL;
    if (b->purpose != purpose || b->request.len != sizeof a->request) {
        return ERR_MALFORMED;
    }
    memcpy(a->request, b->request.data, sizeof a->request);
    *text = "the contacted member belongs to no cluster yet: use another";
    if (c->phase != CLUSTER_MEMBER || c->replica == NULL) {
        return ERR_WRONG_STATE;
    }
    *text = "the contacted member's state is damaged: use another";
    if (store_is_damaged(c->o.store)) {
        return ERR_DAMAGED; /* the stored member rows cannot be trusted */
    }
    *text = "the contacted member is not authorized: use another";
    if (!c->o.core->authorized(c->o.core->impl)) {
        return ERR_SEALED;
    }
    if (a->join) {
        return check_join(c, l, b, a, text);
    }
    return check_peer_unseal(a, text);
}

/* registering a new member */

static void describe(const struct directory_row *row, Ringkeep__MemberRowJoin *m)
{
    ringkeep__member_row_join__init(m);
    m->member_id.data = (uint8_t *)(uintptr_t)row->member_id;
    m->member_id.len = ID_SIZE;
    m->raft_id = row->raft_id;
    m->name = (char *)(uintptr_t)row->name;
    m->client_address = (char *)(uintptr_t)row->client_address;
    m->peer_address = (char *)(uintptr_t)row->peer_address;
    m->join_address = (char *)(uintptr_t)row->join_address;
    m->spki_hash.data = (uint8_t *)(uintptr_t)row->spki_hash;
    m->spki_hash.len = X509_SPKI_HASH;
    m->data_uuid.data = (uint8_t *)(uintptr_t)row->data_uuid;
    m->data_uuid.len = row->has_uuid ? ID_SIZE : 0;
    m->has_non_voting = row->non_voting;
    m->non_voting = row->non_voting;
}

enum err admit_enter(struct cluster *c,
                     const struct applicant *a,
                     struct bytes membership,
                     uint64_t version,
                     replica_outcome_cb cb,
                     void *arg)
{
    Ringkeep__MembershipPut put = RINGKEEP__MEMBERSHIP_PUT__INIT;
    Ringkeep__MemberRow row = RINGKEEP__MEMBER_ROW__INIT;
    Ringkeep__MemberRowJoin m;
    describe(&a->member, &m);
    DIRECTORY_COPY(&row, &m);
    row.has_data_uuid = 1;
    row.has_non_voting = m.has_non_voting;
    row.non_voting = m.non_voting;
    put.membership.data = (uint8_t *)(uintptr_t)membership.data;
    put.membership.len = membership.size;
    put.version = version;
    put.member = &row;
    put.has_knows = 1;
    put.knows = a->max_version;
    return forward_command(c, RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT, &put, LIMIT_CALL_MS, cb, arg);
}

enum err admit_welcome(
    struct cluster *c, const struct applicant *a, struct link *l, unsigned type, uint64_t request)
{
    Ringkeep__JoinWelcome w = RINGKEEP__JOIN_WELCOME__INIT;
    Ringkeep__MemberRowJoin rows[LIMIT_MEMBERS + 1];
    Ringkeep__MemberRowJoin *all[LIMIT_MEMBERS + 1];
    const struct directory *dir = &c->directory;
    size_t n = 0;
    for (unsigned i = 0; i < dir->count; i++) {
        if (dir->row[i].raft_id != a->member.raft_id) {
            describe(&dir->row[i], &rows[n++]);
        }
    }
    describe(&a->member, &rows[n++]);
    for (size_t i = 0; i < n; i++) {
        all[i] = &rows[i];
    }
    w.n_members = n;
    w.members = all;
    w.has_cluster_id = 1;
    w.cluster_id.data = c->self.cluster_id;
    w.cluster_id.len = ID_SIZE;
    w.has_recovery_epoch = 1;
    w.recovery_epoch.data = c->self.recovery_epoch;
    w.recovery_epoch.len = ID_SIZE;
    return link_send(l, type | FRAME_REPLY, request, &w);
}
