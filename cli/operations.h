/* SPDX-License-Identifier: Apache-2.0 */
/* The work of commands that other commands also need. These functions report their errors and print
 * no result. Those with a cli_ask read their passwords as admin_command_ask does. */
#ifndef RINGKEEP_CLI_OPERATIONS_H
#define RINGKEEP_CLI_OPERATIONS_H

#include "cli/internal.h"
#include "proto/policy.h"

/* -- member/create_join.c -- */
/* Adds the initial policies of a new core or keyring, if there are any, and warns of one-way
 * values. The request points into `encoded`. */
void operation_add_policies(struct cli *s,
                            enum policy_scope scope,
                            const struct policy_changes *changes,
                            uint8_t encoded[LIMIT_POLICY_CHANGES],
                            struct cli_ask *ask);
/* Adds the id of a new keyring, which it generates into `id`. */
void operation_add_keyring_id(uint8_t id[ID_SIZE], struct cli_ask *ask);
/* Initializes a core, and pins it. */
enum err operation_init(struct cli *s, struct cli_ask ask, struct cli_reply *r) MUST_USE;
/* Prints a generated cluster secret. It cannot be shown again. */
void operation_show_domain(struct cli *s, const struct cli_password *domain);
/* Unless a cluster secret is given, this generates one, and shows it or writes it to --domain-out.
 */
enum err operation_create_cluster(struct cli *s, struct cli_ask ask, struct cli_reply *r) MUST_USE;
/* Returns when the cluster's state has arrived. */
enum err operation_join(struct cli *s,
                        struct cli_ask ask,
                        bool non_voting,
                        struct cli_reply *r) MUST_USE;

/* -- cli/client/register.c -- */
struct client_registration {
    const char *name;
    bool generates; /* the key is the directory's, or a new one there, and not `spki` */
    struct bytes spki;
    const char *directory; /* receives the client's files, unless it is NULL */
    const char *affinity;  /* or NULL */
};
enum err operation_register(struct cli *s,
                            const struct client_registration *c,
                            struct cli_reply *r) MUST_USE;

/* -- cli/keyring/roles.c -- */
struct role_change {
    const char *keyring;
    unsigned role;
    const struct cli_password *present, *next;
};
/* Changes a keyring role's password. `id` is that of change->keyring. */
enum err operation_change_password(struct cli *s,
                                   struct ringkeep_client *c,
                                   const uint8_t id[ID_SIZE],
                                   const struct role_change *change) MUST_USE;

/* -- policy/commands.c -- */
/* Sets policies of the keyring, as its KRSO, or with NULL of the member's core. */
enum err operation_set_policies(struct cli *s,
                                const char *keyring,
                                const struct policy_changes *changes) MUST_USE;
/* Reads the policies that are set for the keyring or, with NULL, for the member's core. */
enum err operation_read_policies(struct cli *s,
                                 const char *keyring,
                                 struct policy_set *out) MUST_USE;

#endif
