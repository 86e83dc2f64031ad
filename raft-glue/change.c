/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the Raft configuration. A server is added as a spare, which takes no part, and then made
 * a standby, which replicates. Promotion to voter is a separate step. Afterward the configuration
 * is compared with the request (B12 in raft-glue/workarounds/workarounds.def). */
#include "raft-glue/change.h"

#include <string.h>

#include "raft-glue/workarounds/libraft.h"

static enum err error_of(int rc)
{
    switch (rc) {
        case 0: return ERR_OK;
        case RAFT_NOTLEADER: return ERR_NOT_LEADER;
        case RAFT_LEADERSHIPLOST: return ERR_UNKNOWN_OUTCOME;
        case RAFT_CANTCHANGE: return ERR_BUSY;
        case RAFT_DUPLICATEID:
        case RAFT_DUPLICATEADDRESS: return ERR_EXISTS;
        case RAFT_BADID:
        case RAFT_NOTFOUND: return ERR_NOTFOUND;
        case RAFT_NOCONNECTION: return ERR_TIMEOUT; /* the server did not catch up in time */
        case RAFT_NOMEM: return ERR_NOMEM;
        default: return ERR_WRONG_STATE;
    }
}

static void on_change(struct raft_change *req, int status)
{
    struct change *c = req->data;
    if (c->busy && !c->fired) {
        c->fired = true;
        c->status = status;
    }
}

void change_init(struct change *c)
{
    *c = (struct change){ 0 };
    c->req.data = c;
}

bool change_is_idle(const struct change *c, const struct raft *raft)
{
    return !c->busy && libraft_uncommitted_change(raft) == 0 && libraft_leader_promotee(raft) == 0;
}

/* Completes a change that is already in effect. The next change_step reports success. */
static int already_done(struct change *c)
{
    c->fired = true;
    c->status = 0;
    return 0;
}

static int begin_add(struct change *c, struct raft *raft)
{
    const struct raft_server *s = libraft_server(raft, c->id);
    if (s == NULL) {
        return raft_add(raft, &c->req, c->id, c->address, on_change);
    }
    if (strcmp(s->address, c->address) != 0) {
        return RAFT_DUPLICATEID;
    }
    return already_done(c); /* added earlier; change_step still promotes a spare */
}

static int begin_assign(struct change *c, struct raft *raft)
{
    const struct raft_server *s = libraft_server(raft, c->id);
    if (s == NULL) {
        return RAFT_NOTFOUND;
    }
    if (s->role == c->role) {
        return already_done(c);
    }
    return raft_assign(raft, &c->req, c->id, c->role, on_change);
}

static int begin_remove(struct change *c, struct raft *raft)
{
    if (libraft_server(raft, c->id) == NULL) {
        return RAFT_NOTFOUND;
    }
    return raft_remove(raft, &c->req, c->id, on_change);
}

static enum err check_limits(const struct change *c, const struct raft *raft)
{
    if (c->kind == CHANGE_ADD && libraft_server_count(raft) >= LIMIT_MEMBERS) {
        return ERR_FULL;
    }
    if (c->kind == CHANGE_ASSIGN && c->role == RAFT_VOTER && libraft_voters(raft) >= LIMIT_VOTERS) {
        return ERR_FULL;
    }
    /* A leader that is demoted would keep leading, and without the last voter nobody could be
     * elected. */
    if (c->kind == CHANGE_ASSIGN && c->id == libraft_id(raft) && c->role != RAFT_VOTER) {
        return ERR_REFUSED;
    }
    const struct raft_server *s = libraft_server(raft, c->id);
    const bool leaves =
        c->kind == CHANGE_REMOVE || (c->kind == CHANGE_ASSIGN && c->role != RAFT_VOTER);
    if (leaves && s != NULL && s->role == RAFT_VOTER && libraft_voters(raft) == 1) {
        return ERR_REFUSED;
    }
    return ERR_OK;
}

enum err change_begin(struct change *c, struct raft *raft)
{
    TRY(check_limits(c, raft));
    c->busy = true;
    c->fired = false;
    int rc = 0;
    switch (c->kind) {
        case CHANGE_ADD: rc = begin_add(c, raft); break;
        case CHANGE_ASSIGN: rc = begin_assign(c, raft); break;
        case CHANGE_REMOVE: rc = begin_remove(c, raft); break;
    }
    if (rc != 0) {
        c->busy = false;
    }
    return error_of(rc);
}

/* Starts promoting a newly added spare to standby. Returns true if that step is now running. */
static bool begin_promotion(struct change *c, struct raft *raft)
{
    const struct raft_server *s = libraft_server(raft, c->id);
    if (c->kind != CHANGE_ADD || c->status != 0 || s == NULL || s->role != RAFT_SPARE) {
        return false;
    }
    c->fired = false;
    const int rc = raft_assign(raft, &c->req, c->id, RAFT_STANDBY, on_change);
    if (rc == 0) {
        return true;
    }
    c->status = rc;
    return false;
}

static bool took_effect(const struct change *c, const struct raft *raft)
{
    const struct raft_server *s = libraft_server(raft, c->id);
    switch (c->kind) {
        case CHANGE_ADD: return s != NULL && s->role != RAFT_SPARE;
        case CHANGE_ASSIGN: return s != NULL && s->role == c->role;
        case CHANGE_REMOVE: return s == NULL;
    }
    return false;
}

bool change_step(struct change *c, struct raft *raft)
{
    if (c->busy && !c->fired && libraft_state(raft) != RAFT_LEADER) {
        c->fired = true;
        c->status = RAFT_LEADERSHIPLOST;
    }
    if (!c->busy || !c->fired || begin_promotion(c, raft)) {
        return false;
    }
    enum err e = error_of(c->status);
    if (e == ERR_OK && !took_effect(c, raft)) {
        e = ERR_UNKNOWN_OUTCOME;
    }
    c->busy = false;
    c->cb(c->arg, e, e == ERR_OK ? libraft_configuration_index(raft) : 0);
    return true;
}
