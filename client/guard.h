/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the guards of keys (approval rules and module bindings), and obtains one approval for a
 * command of several requests. The core enforces both (proto/approval.h). An HA
 * group has the rules of all its members. */
#ifndef RINGKEEP_CLIENT_GUARD_H
#define RINGKEEP_CLIENT_GUARD_H

#include "client/include/ringkeep.h"
#include "proto/approval.h"

/* The approval rules that apply to one keyring. */
struct client_guards {
    uint8_t keyring_id[ID_SIZE];
    struct buf rules;
};
void client_guards_drop(struct client_guards *g);
#define CLIENT_GUARDS_SCOPED __attribute__((cleanup(client_guards_drop))) struct client_guards
/* Fetches the keyring's approval rules. The result is empty without a login. */
enum err client_guards_read(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            struct client_guards *out) MUST_USE;

struct client_guard {
    unsigned need, approvers;           /* quorum and size of the approval rule; 0 if none */
    char module[LIMIT_MODULE_NAME + 1]; /* the module that the key is bound to, or "" */
};
/* Returns true if an approval rule or a module binding keeps the object from leaving its keyring.
 * Sends no request. `out` may be NULL. */
bool client_guard_of(const struct client_guards *g,
                     const uint8_t object_id[ID_SIZE],
                     struct bytes attributes,
                     struct client_guard *out);

/* The action that a command needs approval for, and the objects that it affects. */
struct client_intent {
    enum approval_action action;
    struct bytes ids;               /* object ids in any order; may include unguarded objects */
    const struct bytes *attributes; /* of each id, for objects that no search finds; or NULL */
    struct bytes argument;
    const struct client_guards *guards; /* if NULL, client_grant_begin fetches them */
    bool masking_key;                   /* APPROVAL_TO_CLONE includes the masking key */
    bool only_checks; /* asks for missing approvals, but consumes none and gives no grant */
};
struct client_grant {
    struct ringkeep_client *client; /* NULL while the grant is inactive */
    uint8_t keyring_id[ID_SIZE];
    uint64_t number;
    struct client_grant *members; /* owned array with the grants of an HA group's members */
    unsigned member_count;
};
/* Obtains a grant for the intent. Call it after all other checks and before the first change,
 * because it consumes the approval. On success, this thread needs no further approval for those
 * objects until client_grant_end. On ERR_APPROVAL, the error text names the approval request. Does
 * nothing if *g is already active. */
enum err client_grant_begin(struct client_grant *g,
                            struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct client_intent *intent) MUST_USE;
/* Ends the grant, and preserves the thread's error text. The client must still be open. */
void client_grant_end(struct client_grant *g);
#define CLIENT_GRANT_SCOPED __attribute__((cleanup(client_grant_end))) struct client_grant

#endif
