/* SPDX-License-Identifier: Apache-2.0 */
/* The heads of all audit logs, as `audit heads` lists them: from a member or from a saved file. */
#ifndef RINGKEEP_CLI_AUDIT_HEADS_H
#define RINGKEEP_CLI_AUDIT_HEADS_H

#include "cli/cli.h"
#include "proto/audit/audit.h"

struct audit_known_head {
    char member[LIMIT_NAME + 1]; /* for a removed member, its former name if that is known */
    uint8_t core[ID_SIZE], identity[32];
    bool has_log, removed, ended;
    bool refreshed; /* the member confirmed it as its newest when the heads were listed */
    uint8_t log[ID_SIZE], root[AUDIT_HASH];
    uint64_t count;
    char sealed[24];
};
struct audit_known_heads {
    struct audit_known_head row[2 * LIMIT_MEMBERSHIP_ROWS + LIMIT_AUDIT_KEPT];
    size_t count;
};
void audit_heads_drop(struct audit_known_heads **heads);
#define AUDIT_HEADS_SCOPED __attribute__((cleanup(audit_heads_drop))) struct audit_known_heads

/* Fetches the heads from the member. With `refresh`, all members first publish their newest
 * heads. */
enum err audit_heads_call(struct admin_link *link,
                          bool refresh,
                          struct audit_known_heads **out) MUST_USE;
/* The same, but it reports the failure. */
enum err audit_heads_ask(struct cli *s, bool refresh, struct audit_known_heads **out) MUST_USE;
/* Reads the heads from the file of --heads or, without that option, from the member. */
enum err audit_heads_read(struct cli *s, bool refresh, struct audit_known_heads **out) MUST_USE;

/* Returns the first row of this core, or of the member with this name or id; NULL if none. */
const struct audit_known_head *audit_heads_of_core(const struct audit_known_heads *heads,
                                                   const uint8_t core[ID_SIZE]);
const struct audit_known_head *audit_heads_named(const struct audit_known_heads *heads,
                                                 const char *name);

/* Returns true for the log that a current member is writing. Each member has exactly one such
 * row. */
static inline bool audit_head_is_current(const struct audit_known_head *h)
{
    return !h->removed && !h->ended;
}

#endif
