/* SPDX-License-Identifier: Apache-2.0 */
/* Reserves audit log space for administrative commands, and records their outcomes. */
#include "hsm-sim/core/state/commands.h"

#include <stdio.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "proto/audit/retention.h"
#include "proto/transaction.h"

/* How a command is treated while the audit log is full. */
enum when_full {
    REFUSED,
    USES_RESERVE, /* needed to get the member working again */
    FREES_SPACE   /* always runs: its record fits afterwards */
};

/* Unlisted commands have the class `manage`, and are refused while the log is full. */
static const struct rule {
    const char *name;
    unsigned class;
    enum when_full when_full;
} rules[] = {
    { "audit rotate", AUDIT_LOGMANAGE, FREES_SPACE },
    { AUDIT_RETENTION_COMMAND, AUDIT_LOGMANAGE, USES_RESERVE },
    { TRANSACTION_AUDIT_COMMAND, AUDIT_KEYMANAGE, REFUSED },
    { "audit classes", AUDIT_LOGMANAGE, USES_RESERVE },
    { "audit encryption", AUDIT_LOGMANAGE, REFUSED },
    { "audit note", AUDIT_EXTERNAL, REFUSED },
    { "auditor init", AUDIT_LOGMANAGE, USES_RESERVE },
    { "auditor password", AUDIT_LOGMANAGE, REFUSED },
    { "auditor status", AUDIT_LOGMANAGE, USES_RESERVE },
    { "cluster authorize", AUDIT_MANAGE, USES_RESERVE },
    { "cluster use-unseal-key", AUDIT_MANAGE, USES_RESERVE },
    { "ped present", AUDIT_MANAGE, FREES_SPACE }, /* needed for the Auditor's quorum login */
    { "policy set", AUDIT_MANAGE, USES_RESERVE },
    { "hsm zeroize", AUDIT_MANAGE, USES_RESERVE },
    { "hsm factory-reset", AUDIT_MANAGE, USES_RESERVE },
};

static const struct rule *rule_of(const struct keymgr_command *c)
{
    static const struct rule other = { "", AUDIT_MANAGE, REFUSED };
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (strcmp(rules[i].name, c->name) == 0) {
            return &rules[i];
        }
    }
    return &other;
}

static bool is_retention(const struct keymgr_command *c)
{
    return strcmp(c->name, AUDIT_RETENTION_COMMAND) == 0;
}

/* Returns the index of the running command with this id, or all->count if there is none. */
static unsigned find(const struct keymgr_commands *all, const uint8_t id[ID_SIZE])
{
    unsigned at = 0;
    while (at < all->count && !id_equal(all->running[at].id, id)) {
        at++;
    }
    return at;
}

static void release(struct keymgr *k, unsigned at)
{
    struct keymgr_commands *all = &k->acts.commands;
    all->count--;
    memmove(&all->running[at], &all->running[all->count], sizeof all->running[0]);
    audit_log_reserve(k->acts.log, all->count);
}

/* Adds the audit record. Its prefix separates the daemon's reports from the core's own actions. */
static enum err record(struct keymgr *k, const struct keymgr_command *c, enum audit_priority p)
{
    char what[sizeof c->name + 16];
    struct audit_record r = c->record;
    (void)snprintf(what, sizeof what, "%s: %s", c->dry_run ? "dry run" : "command", c->name);
    r.what = what;
    r.class = rule_of(c)->class;
    r.priority = p;
    r.readable = is_retention(c);
    r.time_s = keymgr_now_s(k);
    return keymgr_events_add(k, &r);
}

enum err keymgr_commands_admit(struct keymgr *k, const struct keymgr_command *c)
{
    struct keymgr_commands *all = &k->acts.commands;
    const enum when_full when_full = rule_of(c)->when_full;
    if (find(all, c->id) < all->count) {
        return ERR_OK;
    }
    if (!audit_log_has_space(k->acts.log, when_full == REFUSED ? AUDIT_ORDINARY : AUDIT_RECOVERY)) {
        /* The log is full, so a command that may still run gets no reservation. */
        if (when_full == FREES_SPACE) {
            return ERR_OK;
        }
        return keymgr_act_may(k, AUDIT_MANAGE);
    }
    if (all->count == LIMIT_AUDIT_COMMANDS) {
        return ERR_BUSY;
    }
    struct keymgr_command *added = &all->running[all->count++];
    *added = *c;
    added->expires_ms = clock_boot_ms(k->clock) + LIMIT_AUDIT_COMMAND_MS;
    audit_log_reserve(k->acts.log, all->count);
    return ERR_OK;
}

/* Whether to audit the command. An unknown outcome, or a failure after a commit, may have changed
 * something, so it is recorded if either successes or failures are selected. So is an abandoned
 * write, which corrects the record of a success. */
static bool is_chosen(const struct keymgr *k, const struct keymgr_command *c, bool committed)
{
    const unsigned class = rule_of(c)->class;
    const enum err result = c->record.result;
    const bool concerns_success = committed || result == ERR_UNKNOWN_OUTCOME ||
                                  strcmp(c->name, TRANSACTION_AUDIT_COMMAND) == 0;
    return keymgr_events_chosen(k, class, result) ||
           (concerns_success && keymgr_events_chosen(k, class, ERR_OK));
}

enum err keymgr_commands_finish(struct keymgr *k, const struct keymgr_command *c, bool committed)
{
    const unsigned at = find(&k->acts.commands, c->id);
    const bool admitted = at < k->acts.commands.count;
    const enum err result = c->record.result;
    const bool changed =
        committed || result == ERR_UNKNOWN_OUTCOME || (result == ERR_OK && !c->dry_run);
    if (admitted) {
        release(k, at);
    }
    if (!is_chosen(k, c, committed)) {
        return ERR_OK;
    }
    /* Retention reports a deletion beforehand, and must not go on without its record. */
    REQUIRE(!is_retention(c) || audit_log_has_space(k->acts.log, AUDIT_RECOVERY), ERR_AUDIT_FULL);
    /* Failed attempts must not use up the space that the recovery commands need. */
    const bool reserved = admitted && rule_of(c)->when_full == REFUSED;
    const enum audit_priority priority = changed || reserved ? AUDIT_RECOVERY : AUDIT_ATTEMPT;
    TRY(record(k, c, priority));
    if (changed || admitted) {
        return keymgr_events_commit(k);
    }
    return ERR_OK;
}

enum err keymgr_commands_expire(struct keymgr *k, uint64_t now_ms)
{
    for (unsigned at = k->acts.commands.count; at-- > 0;) {
        if (k->acts.commands.running[at].expires_ms > now_ms) {
            continue;
        }
        struct keymgr_command c = k->acts.commands.running[at];
        c.record.result = ERR_UNKNOWN_OUTCOME;
        TRY(keymgr_commands_finish(k, &c, false));
    }
    return ERR_OK;
}
