/* SPDX-License-Identifier: Apache-2.0 */
/* The state that a cluster should have, and its file format (docs/operations/apply.md). A command
 * may also fill in a declaration itself. Fields that are NULL or 0 are not declared. */
#ifndef RINGKEEP_CLI_APPLY_DECLARATION_H
#define RINGKEEP_CLI_APPLY_DECLARATION_H

#include "cli/internal.h"
#include "proto/policy.h"

struct declared_policies {
    const char *template_file; /* declaration_read has merged it into `values` */
    struct policy_changes values;
};
struct declared_member {
    const char *name;
    const char *socket, *via; /* with neither, the command line says how to reach it */
    const char *so_pin_file;
    const char *voting; /* "yes" or "no" */
};
struct declared_keyring {
    const char *label, *pin_file, *initial_pin_file;
    const struct cli_password *password; /* for planning: what pin_file is going to hold */
    struct declared_policies policies;
    const char *cu_pin_file, *lco_pin_file;
    const struct cli_password *krso; /* of a separate KRSO, who creates the KRCO */
    bool is_new;                     /* it was absent, and its passwords were generated for it */
};
struct declared_client {
    const char *name, *directory, *public_key;
    const char *role;        /* the name of the role in its ringkeep.conf */
    const char *replace_key; /* "yes" or "no" */
};
struct declared_assignment {
    const char *keyring;
    const struct declared_client *client;
    const char *role; /* to record; if NULL, the client's */
    unsigned line;
};

struct declaration {
    const char *label; /* without it, no cluster is created */
    const char *wait_s;
    const char *secrets, *so_pin_file, *po_pin_file, *co_pin_file, *domain_pin_file;
    struct declared_policies policies;
    const char *key_grace_days;
    const char *backup_every_hours, *backup_keep;
    struct declared_member *members; /* at least one */
    struct declared_keyring *keyrings;
    struct declared_client *clients;
    struct declared_assignment *assignments;
    size_t member_count, keyring_count, client_count, assignment_count;
    struct declaration_storage *storage; /* what declaration_read has allocated */
};

/* Reads and validates the file, without asking a member. Reports ERR_CONFIG with the line. `out`
 * must be {0}, and be dropped also after an error. */
enum err declaration_read(struct cli *s, const char *path, struct declaration *out) MUST_USE;
void declaration_drop(struct declaration *d);
#define DECLARATION_SCOPED __attribute__((cleanup(declaration_drop))) struct declaration

#endif
