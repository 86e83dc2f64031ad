/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `member invite`, `member join`, `member list` and `member address`. Loop thread. */
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/floor.h"
#include "appliance/command/handlers.h"
#include "appliance/command/invites.h"
#include "appliance/admin/preflight.h"
#include "appliance/command/step.h"
#include "appliance/task/core_port.h"
#include "appliance/periodic/periodic.h"
#include "base/crypt/x509.h"
#include "keyring/store/command.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "proto/invite_policies.h"

#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"

#define TOKEN_IDS 80u

/* -- invite ------------------------------------------------------------------------ */

struct invite_state {
    struct envelope_token token;
    char text[ENVELOPE_TOKEN_TEXT];
    uint64_t expiry;
    struct buf sealed;
};

static void drop_invite(void *state)
{
    struct invite_state *i = state;
    envelope_token_wipe(&i->token);
    bytes_wipe(i->text, sizeof i->text);
    buf_drop(&i->sealed);
}

static void on_invite_put(struct admin_request *r, const struct outcome *outcome)
{
    const struct invite_state *i = r->state;
    (void)outcome;
    admin_text(r, "token", i->text);
    admin_number(r, "expires", i->expiry);
    admin_step(
        r,
        TODO_NAMING("set-up-member", NULL, RINGKEEP("setup", "NAME", "TOKEN", "--address", "HOST")),
        "on the new machine, run: ringkeep setup NAME TOKEN --address HOST; add your host "
        "options, and the kit's cluster.secrets with --secrets, or it asks for the cluster "
        "secret and a new HSM SO password. On a member that already runs, as in a container, "
        "follow 'ringkeep status'");
    admin_hex(r, "invite", bytes_of(i->token.invite_id, INVITE_SHOWN));
    admin_done(r);
}

struct addresses {
    struct envelope_token *token;
    const struct cluster_member *members;
    unsigned count;
    bool all;
};

static bool is_reachable(const struct addresses *x, struct bytes id)
{
    bool found = x->all;
    for (unsigned i = 0; i < x->count && !found; i++) {
        const struct cluster_member *m = &x->members[i];
        found = (m->alive || m->self) && id.size == ID_SIZE &&
                memcmp(m->member_id, id.data, ID_SIZE) == 0;
    }
    return found;
}

static enum err take_address(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    struct addresses *x = arg;
    if (is_reachable(x, key)) {
        envelope_token_offer(x->token, row->join_address);
    }
    return ERR_OK;
}

static enum err fill_token(const struct admin_request *r,
                           struct invite_state *i,
                           const struct core_reply *core)
{
    struct cluster_member members[LIMIT_MEMBERS];
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (core->section[CORE_OUT(INVITE_CREATE, invite_id)].size != ID_SIZE ||
        core->section[CORE_OUT(INVITE_CREATE, secret)].size != sizeof i->token.secret) {
        return ERR_PROTOCOL;
    }
    memcpy(i->token.invite_id, core->section[CORE_OUT(INVITE_CREATE, invite_id)].data, ID_SIZE);
    memcpy(i->token.secret, core->section[CORE_OUT(INVITE_CREATE, secret)].data,
           sizeof i->token.secret);
    i->expiry = core->number;
    TRY(buf_append(&i->sealed, core->section[CORE_OUT(INVITE_CREATE, sealed_invite)],
                   LIMIT_RECORD));
    TRY(store_view_open(r->a->store, &view));
    TRY(query_cluster(view, &row));
    TRY(wire_copy(row->cluster_id, i->token.cluster_id, ID_SIZE));
    TRY(wire_copy(row->domain_id, i->token.domain_id, ID_SIZE));
    struct addresses x = { &i->token, members,
                           cluster_members(r->a->cluster, members, LIMIT_MEMBERS), false };
    TRY(query_each_member(view, bytes_of(NULL, 0), take_address, &x));
    if (i->token.count == 0) { /* a new cluster does not know yet which members are alive */
        x.all = true;
        TRY(query_each_member(view, bytes_of(NULL, 0), take_address, &x));
    }
    return envelope_token_encode(&i->token, i->text);
}

static void on_invite(struct admin_request *r, const struct core_reply *core)
{
    struct invite_state *i = r->state;
    Ringkeep__InvitePut m = RINGKEEP__INVITE_PUT__INIT;
    if (!admin_require(r, fill_token(r, i, core))) {
        return;
    }
    m.invite_id = wire_array(i->token.invite_id, ID_SIZE);
    m.sealed = wire_data(buf_bytes(&i->sealed));
    m.expiry = i->expiry;
    m.creator = wire_text(r->who->account);
    admin_propose(r, RINGKEEP__COMMAND__OP_INVITE_PUT, &m, "saving the invite", on_invite_put);
}

static void create_invite(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_INVITE_CREATE,
                                    .handle = r->handle,
                                    .number = (uint64_t)LIMIT_INVITE_S };
    admin_core(r, &q, "creating the invite", on_invite);
}

static void on_invite_policies(struct admin_request *r, const struct core_reply *core)
{
    struct invite_state *i = r->state;
    struct policy_set policies;
    if (policy_change_decode_set(core->section[CORE_OUT(POLICIES, core)], &policies) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    invite_policies_put(&i->token, &policies);
    create_invite(r);
}

static void invite_with_quorum(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_POLICIES };
    admin_core(r, &q, "reading the HSM policies", on_invite_policies);
}

void admin_invite(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct invite_state), drop_invite) != NULL) {
        admin_act(r, "po", ROLE_PO, invite_with_quorum);
    }
}

/* -- join ------------------------------------------------------------------------------ */

struct join_state {
    struct envelope_token token;
    uint8_t member_id[ID_SIZE];
    bool non_voting;
};

static void drop_join(void *state)
{
    struct join_state *j = state;
    envelope_token_wipe(&j->token);
}

/* Adds the new member's ids and state, and the progress of an unfinished state transfer. */
static void put_joined(struct admin_request *r)
{
    const struct cluster *c = r->a->cluster;
    uint8_t id[ID_SIZE];
    cluster_id(c, id);
    admin_hex(r, "cluster_id", bytes_of(id, sizeof id));
    cluster_member_id(c, id);
    admin_hex(r, "member_id", bytes_of(id, sizeof id));
    admin_text(r, "state",
               state_member_text(appliance_state(r->a) == CORE_AUTHORIZED ? STATE_MEMBER_AUTHORIZED
                                                                          : STATE_MEMBER_SEALED));
    if (!cluster_has_state(c)) {
        struct cluster_transfer t;
        cluster_transfer_status(c, &t);
        admin_number(r, "arrived_bytes", t.received);
        admin_number(r, "state_bytes", t.size);
        admin_text(r, "trouble", t.text);
    }
}

void admin_arrival(struct admin_request *r)
{
    char advice[LIMIT_ERROR_TEXT - 16], text[LIMIT_ERROR_TEXT];
    if (cluster_has_state(r->a->cluster) && floor_is_held(r->a)) {
        floor_advice(r->a, advice, sizeof advice);
        (void)snprintf(text, sizeof text, "joined, but %s", advice);
        admin_fail(r, ERR_SEALED, text);
        return;
    }
    if (cluster_has_state(r->a->cluster)) {
        periodic_run(r->a->periodic);
    }
    put_joined(r);
    admin_done(r);
}

static void on_joined(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    const bool lags =
        e == ERR_LAGGING && cluster_is_member(r->a->cluster); /* the transfer continues */
    if (e != ERR_OK && !lags) {
        admin_fail(r, e, text != NULL && text[0] != '\0' ? text : NULL);
        return;
    }
    admin_refresh(r, admin_arrival);
}

static void on_request(struct admin_request *r, const struct core_reply *core)
{
    const struct join_state *j = r->state;
    r->doing = "joining the cluster";
    const struct cluster_joining joining = { .request =
                                                 core->section[CORE_OUT(JOIN_BEGIN, request)],
                                             .member_id = j->member_id,
                                             .addresses = j->token.address,
                                             .count = j->token.count,
                                             .non_voting = j->non_voting,
                                             .timeout_ms = LIMIT_READ_BARRIER_MS };
    const enum err e = cluster_join(r->a->cluster, &joining, on_joined, r);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    }
}

static void join_logged_in(struct admin_request *r)
{
    const struct join_state *j = r->state;
    struct core_request q = { .command = CORE_JOIN_BEGIN, .handle = r->handle };
    uint8_t ids[TOKEN_IDS], hash[X509_SPKI_HASH];
    enum err e = admin_find_own_spki(r, hash);
    if (e == ERR_OK) {
        e = admin_envelope(r, "domain", &q.section[CORE_IN(JOIN_BEGIN, challenge)],
                           &q.section[CORE_IN(JOIN_BEGIN, envelope)]);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_USAGE ? "the envelope of the cluster secret is missing" : NULL);
        return;
    }
    memcpy(ids, j->token.cluster_id, ID_SIZE);
    memcpy(ids + 16, j->token.domain_id, ID_SIZE);
    memcpy(ids + 32, j->token.invite_id, ID_SIZE);
    memcpy(ids + 48, j->token.secret, sizeof j->token.secret);
    q.section[CORE_IN(JOIN_BEGIN, invite)] = bytes_of(ids, sizeof ids);
    q.section[CORE_IN(JOIN_BEGIN, spki_hash)] = bytes_of(hash, sizeof hash);
    admin_core(r, &q, "starting the join in the core", on_request);
    bytes_wipe(ids, sizeof ids);
}

/* Compares HSM policies with the invite's before the join, while changing them destroys nothing. */
static void on_join_policies(struct admin_request *r, const struct core_reply *core)
{
    const struct join_state *j = r->state;
    struct policy_set own, cluster;
    char wanted[INVITE_POLICIES_TEXT], text[INVITE_POLICIES_TEXT + 256];
    if (policy_change_decode_set(core->section[CORE_OUT(POLICIES, core)], &own) != ERR_OK ||
        !invite_policies_get(&j->token, &cluster)) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    if (invite_policies_compare(&own, &cluster, wanted)) {
        (void)snprintf(text, sizeof text,
                       "this core's HSM policies differ from the cluster's, and correcting them "
                       "after the join could destroy its keys; the token is still valid. Join "
                       "again after: ringkeep policy set --policy %s",
                       wanted);
        admin_fail(r, ERR_POLICY, text);
        return;
    }
    if (wanted[0] != '\0') {
        admin_step_as(r, "warning",
                      TODO("match-policies", NULL, RINGKEEP("policy", "set", "--policy", wanted)),
                      "this core's HSM policies differ from the cluster's; to match them, ");
    }
    admin_login(r, "so", ROLE_HSM_SO, join_logged_in);
}

static void join_checked(struct admin_request *r)
{
    struct join_state *j = r->state;
    if (cluster_is_member(r->a->cluster)) {
        admin_fail(r, ERR_WRONG_STATE,
                   "this member already belongs to a cluster: to use it in another one, first run "
                   "ringkeep member remove");
        return;
    }
    if (!admin_preflight(r, 0)) { /* the transfer checks the space that it needs */
        return;
    }
    memcpy(j->member_id, core_port_status(r->a->port)->core_id, ID_SIZE);
    const struct core_request q = { .command = CORE_POLICIES };
    admin_core(r, &q, "reading the HSM policies", on_join_policies);
}

void admin_join(struct admin_request *r)
{
    const char *text = admin_argument(r, "token");
    struct join_state *j = admin_state(r, sizeof *j, drop_join);
    if (j == NULL) {
        return;
    }
    if (text == NULL || envelope_token_decode(text, &j->token) != ERR_OK) {
        admin_fail(r, ERR_TOKEN,
                   "the invite token is incomplete: copy all of it, starting with rk1-");
        return;
    }
    j->non_voting = admin_argument(r, "reader") != NULL;
    admin_refresh(r, join_checked);
}

/* -- list ---------------------------------------------------------------------------------- */

static const char *vote_text(const struct cluster_member *m)
{
    static const enum state_raft votes[] = { [REPLICA_VOTER] = STATE_RAFT_VOTER,
                                             [REPLICA_STANDBY] = STATE_RAFT_STANDBY,
                                             [REPLICA_SPARE] = STATE_RAFT_JOINING };
    const bool stays_out = m->non_voting && m->vote == REPLICA_STANDBY;
    return state_raft_text(stays_out ? STATE_RAFT_NON_VOTING : votes[m->vote]);
}

/* The cluster's copy of the members can lag behind the read barrier, so this checks it against the
 * store. Returns false if the store no longer has the member. */
static bool read_current(const struct admin_request *r,
                         const struct cluster_member *m,
                         bool *may_vote)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    enum err e = store_view_open(r->a->store, &view);
    if (e == ERR_OK) {
        e = query_member(view, m->member_id, &row);
    }
    *may_vote = e == ERR_OK ? !row->non_voting : !m->non_voting;
    return e != ERR_NOTFOUND || m->self || m->from_welcome;
}

static void list_members(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        bool may_vote = false;
        if (!read_current(r, m, &may_vote)) {
            continue;
        }
        admin_row_begin(r);
        admin_text(r, "name", m->name);
        admin_hex(r, "id", bytes_of(m->member_id, ID_SIZE));
        admin_text(r, "client", m->client_address);
        admin_text(r, "peer", m->peer_address);
        admin_text(r, "vote", vote_text(m));
        admin_text(r, "alive", m->self || m->alive ? "yes" : "no");
        admin_text(r, "may_vote", may_vote ? "yes" : "no");
    }
    admin_row_end(r);
    admin_done(r);
}

void admin_member_list(struct admin_request *r)
{
    admin_read_barrier(r, list_members);
}

/* -- address --------------------------------------------------------------------------------- */

/* Needs no password, because members authenticate each other by key, not by address. */
void admin_member_address(struct admin_request *r)
{
    struct cluster_member m;
    const char *address = admin_argument(r, "address");
    if (!admin_find_member(r, &m)) {
        return;
    }
    if (m.self) {
        admin_fail(r, ERR_USAGE,
                   "a member's own addresses come from its ringkeepd.conf: change them there and "
                   "restart it, and it informs the other members");
        return;
    }
    enum err e = ERR_UNSUPPORTED;
    if (r->a->find_at != NULL && address != NULL) {
        e = r->a->find_at(r->a->cluster, m.raft_id, address);
    }
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_CONFIG ? "the address must be host:port, as in [member] peer of that "
                                     "member's ringkeepd.conf (at most 63 characters)"
                                   : NULL);
        return;
    }
    admin_text(r, "member", m.name);
    admin_text(r, "peer", address);
    admin_step(
        r, TODO_NAMING("await-member", NULL, RINGKEEP("member", "list")),
        "this member now connects to that address; ringkeep member list shows when it responds");
    admin_done(r);
}
