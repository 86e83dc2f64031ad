/* SPDX-License-Identifier: Apache-2.0 */
/* Raft membership changes, one at a time. libraft may keep a pointer to a request after an error,
 * so a single request is reused and never freed, and its callback is ignored while no change is in
 * progress. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_CHANGE_H
#define RINGKEEP_RAFT_GLUE_CHANGE_H

#include <raft.h>

#include "raft-glue/replica.h"

enum change_kind { CHANGE_ADD, CHANGE_ASSIGN, CHANGE_REMOVE };

struct change {
    struct raft_change req;
    bool busy;
    bool fired; /* libraft has answered, or nothing had to be done */
    int status;
    enum change_kind kind;
    raft_id id;
    int role; /* the Raft role that the server should end up with */
    char address[LIMIT_ADDRESS];
    replica_index_cb cb;
    void *arg;
};

void change_init(struct change *c);
/* Validates and starts the change. change_step later calls c->cb. */
enum err change_begin(struct change *c, struct raft *raft) MUST_USE;
/* Processes libraft's result, if there is one. Returns true if it called c->cb. */
bool change_step(struct change *c, struct raft *raft);
/* Whether no change of any kind is in progress. */
bool change_is_idle(const struct change *c, const struct raft *raft);

#endif
