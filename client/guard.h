/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the guards of keys, and obtains one approval for a command of several requests. The core
 * enforces both (docs/internals/approval-format.md). An HA group has the rules of all its members.
 */
#ifndef RINGKEEP_CLIENT_GUARD_H
#define RINGKEEP_CLIENT_GUARD_H

#include "client/ringkeep.h"
#include "proto/approval.h"

/* The approval rules that apply to one keyring. */
struct client_guards {
    uint8_t keyring_id[ID_SIZE];
    struct buf rules;
};
void client_guards_drop(struct client_guards *g);
#define CLIENT_GUARDS_SCOPED __attribute__((cleanup(client_guards_drop))) struct client_guards
/* One request. It finds no rules without a login, or at a member of 0.4.0. */
enum err client_guards_read(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            struct client_guards *out) MUST_USE;

struct client_guard {
    unsigned need, approvers;           /* of the approval rule; 0: none */
    char module[LIMIT_MODULE_NAME + 1]; /* empty: not bound */
};
/* No I/O. True if the object has a guard, and so cannot leave its keyring. out may be NULL. */
bool client_guard_of(const struct client_guards *g,
                     const uint8_t object_id[ID_SIZE],
                     struct bytes attributes,
                     struct client_guard *out);

/* What a command is about to do. */
struct client_intent {
    enum approval_action action;
    struct bytes ids; /* in any order; may include unguarded objects */
    struct bytes argument;
    const struct client_guards *guards; /* NULL: they are read */
    bool masking_key;                   /* APPROVAL_TO_CLONE: it is sent too */
};
struct client_grant {
    struct ringkeep_client *client; /* NULL: nothing to end */
    uint8_t keyring_id[ID_SIZE];
    uint64_t number;
    struct client_grant *members; /* of an HA group; owned */
    unsigned member_count;
};
/* Call it after all other checks and before the first change, because it spends the approval. With
 * ERR_OK, no rule holds back what this thread does with those objects until client_grant_end. With
 * ERR_APPROVAL, the error text names the request. Does nothing if *g is already active. */
enum err client_grant_begin(struct client_grant *g,
                            struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct client_intent *intent) MUST_USE;
/* Keeps the error text. The client must still be open. */
void client_grant_end(struct client_grant *g);
#define CLIENT_GRANT_SCOPED __attribute__((cleanup(client_grant_end))) struct client_grant

#endif
