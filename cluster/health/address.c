/* SPDX-License-Identifier: Apache-2.0 */
/* Announces this member's name and addresses when its configuration differs from its row. Members
 * and clients use the addresses in the store's rows, never those in Raft's configuration
 * (stream.c). Loop thread. */
#include <string.h>

#include "base/address.h"
#include "base/log.h"
#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "peer.pb-c.h"

#define RETRY_MS 1000u
#define PROPOSE_MS 3000u

/* Returns the configured name, or the stored one if the configured name is already in use. */
static const char *wanted_name(const struct cluster *c, const struct directory_row *own)
{
    for (unsigned i = 0; i < c->directory.count; i++) {
        if (strcmp(c->directory.row[i].name, c->name) == 0) {
            return own->name;
        }
    }
    return c->name;
}

static bool row_is_current(const struct cluster *c, const struct directory_row *row)
{
    return strcmp(row->name, wanted_name(c, row)) == 0 &&
           strcmp(row->client_address, c->client_address) == 0 &&
           strcmp(row->peer_address, c->peer_address) == 0 &&
           strcmp(row->join_address, c->join_address) == 0;
}

/* Returns the peer that may still be at this address. After a swap, a row alone proves nothing. */
static const struct peer *find_occupant(const struct cluster *c, const char *peer_address)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct peer *p = c->peers[i];
        if (!p->absent && strcmp(p->row.peer_address, peer_address) == 0) {
            return p;
        }
    }
    return NULL;
}

static void on_announced(void *arg, enum err e, const struct outcome *outcome)
{
    struct cluster *c = arg;
    c->health->moving.busy = false;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e == ERR_OK) {
        log_info("announced this member's new addresses: %s for members, %s for clients",
                 c->peer_address, c->client_address);
    } else if (!c->stopped) {
        log_debug("cannot announce this member's new addresses yet: %s", err_text(e));
    }
    cluster_release(c);
}

static void on_reply(void *arg, enum err e, const void *reply)
{
    const Ringkeep__PeerReply *r = reply;
    const struct outcome outcome = { .error = r == NULL ? e : err_from_wire(r->error) };
    on_announced(arg, e, &outcome);
}

/* Sends the proposal to the next reachable peer, rotating until one turns out to be the leader.
 * This member cannot know the leader, which still dials its old address. */
static enum err propose_to_next_peer(struct cluster *c, const Ringkeep__MemberPut *put)
{
    struct command_origin origin = { 0 };
    Ringkeep__PeerPropose propose = RINGKEEP__PEER_PROPOSE__INIT;
    BUF_SCOPED command = { 0 };
    enum err e = ERR_UNREACHABLE;
    memcpy(origin.recovery_epoch, c->self.recovery_epoch, ID_SIZE);
    TRY(command_build(&command, &origin, RINGKEEP__COMMAND__OP_MEMBER_PUT, put));
    propose.command.data = command.data;
    propose.command.len = command.size;
    for (unsigned i = 0; i < c->peer_count && e != ERR_OK; i++) {
        const struct peer *p = c->peers[c->health->moving.next_peer++ % c->peer_count];
        e = peer_call(c, p->row.raft_id, FRAME_PEER_PROPOSE, &propose, PROPOSE_MS, on_reply, c);
    }
    return e;
}

static enum err announce(struct cluster *c, const struct directory_row *row)
{
    struct replica_status s;
    Ringkeep__MemberPut put = RINGKEEP__MEMBER_PUT__INIT;
    Ringkeep__MemberRow m = RINGKEEP__MEMBER_ROW__INIT;
    cluster_describe(c, c->self.member_id, &m);
    m.name = (char *)(uintptr_t)wanted_name(c, row);
    put.member = &m;
    cluster_raft_status(c, &s);
    if (s.role != REPLICA_LEADER && s.leader_id == 0) {
        return propose_to_next_peer(c, &put);
    }
    return forward_command(c, RINGKEEP__COMMAND__OP_MEMBER_PUT, &put, LIMIT_REQUEST_MS,
                           on_announced, c);
}

void moving_tick(struct cluster *c, uint64_t now_ms)
{
    struct moving *m = &c->health->moving;
    const struct directory_row *row = directory_by_raft_id(&c->directory, c->self.raft_id);
    if (m->busy || c->may_be_copy || now_ms < m->next_ms || !c->directory.complete || row == NULL ||
        row_is_current(c, row)) {
        return;
    }
    const struct peer *other = find_occupant(c, c->peer_address);
    m->next_ms = now_ms + RETRY_MS;
    if (other != NULL) {
        if (other->up && !m->warned) {
            log_error("[member] peer = %s is the address of member %s: choose another",
                      c->peer_address, other->row.name);
            m->warned = true;
        }
        return;
    }
    m->busy = true;
    cluster_hold(c);
    if (announce(c, row) != ERR_OK) {
        m->busy = false;
        cluster_release(c);
    }
}

/* -- overriding other members' addresses -- */

void moving_apply_overrides(struct cluster *c, struct directory *rows)
{
    const struct moving *m = &c->health->moving;
    for (unsigned i = 0; i < rows->count; i++) {
        struct directory_row *row = &rows->row[i];
        for (unsigned n = 0; n < LIMIT_MEMBERS; n++) {
            if (m->overrides[n].raft_id == row->raft_id &&
                strcmp(m->overrides[n].stored, row->peer_address) == 0) {
                memcpy(row->peer_address, m->overrides[n].actual, sizeof row->peer_address);
            }
        }
    }
}

/* Reads a member's peer address from the store, since c->directory may hold an override. */
static enum err stored_address(struct cluster *c, uint64_t raft_id, char out[LIMIT_ADDRESS])
{
    static _Thread_local struct directory rows; /* 18 KiB of scratch space */
    TRY(directory_load(c->o.store, c->self.member_id, &rows));
    const struct directory_row *row = directory_by_raft_id(&rows, raft_id);
    if (row == NULL) {
        return ERR_NOTFOUND;
    }
    memcpy(out, row->peer_address, LIMIT_ADDRESS);
    return ERR_OK;
}

static enum err set_override(struct cluster *c, uint64_t raft_id, const char *peer_address)
{
    struct moving *m = &c->health->moving;
    unsigned n = 0;
    char stored[LIMIT_ADDRESS];
    TRY(stored_address(c, raft_id, stored));
    for (unsigned i = 0; i < LIMIT_MEMBERS && m->overrides[n].raft_id != raft_id; i++) {
        const uint64_t owner = m->overrides[i].raft_id;
        if (owner == raft_id || directory_by_raft_id(&c->directory, owner) == NULL) {
            n = i;
        }
    }
    m->overrides[n].raft_id = raft_id;
    memcpy(m->overrides[n].stored, stored, LIMIT_ADDRESS);
    memset(m->overrides[n].actual, 0, LIMIT_ADDRESS); /* rows are compared as bytes */
    memcpy(m->overrides[n].actual, peer_address, strlen(peer_address));
    c->stale = true;
    return ERR_OK;
}

enum err moving_set_override(struct cluster *c, uint64_t raft_id, const char *peer_address)
{
    TRY(set_override(c, raft_id, peer_address));
    cluster_refresh(c);
    return ERR_OK;
}

/* The log cannot carry the new address if the majority needs the member that moved, or if this
 * member was down while the leader moved. The peer's key stays pinned. */
void moving_heard(struct cluster *c, const struct peer *p)
{
    const char *peer_address = p->hello_address;
    if (strcmp(p->row.peer_address, peer_address) == 0 ||
        strcmp(c->peer_address, peer_address) == 0 || find_occupant(c, peer_address) != NULL) {
        return;
    }
    if (address_is_valid(peer_address) && set_override(c, p->row.raft_id, peer_address) == ERR_OK) {
        log_debug("member %s reports a new address", p->row.name);
    }
}
