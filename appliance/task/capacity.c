/* SPDX-License-Identifier: Apache-2.0 */
/* Counts what the limits of capacity.def bound, and words their messages. Loop thread. */
#include "appliance/task/capacity.h"

#include <stdio.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/task/appliance.h"
#include "base/log.h"
#include "keyring/limits.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "proto/frame.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

_Static_assert(LIMIT_APPROVALS - LIMIT_APPROVALS_PER_OWNER == 224, "capacity.def says so");

/* -- counting -- */

struct census {
    const struct store_view *view;
    const Ringkeep__ClusterRow *cluster;
};

static uint64_t count_members(const struct census *c)
{
    const struct bytes list = wire_bytes(c->cluster->membership);
    struct blob_membership_header header;
    uint64_t count = 0;
    if (blob_membership_parse(list, &header) != ERR_OK) {
        return 0;
    }
    for (unsigned i = 0; i < header.count; i++) {
        struct blob_membership_row row;
        blob_membership_row(list, i, &row);
        if (row.state == BLOB_MEMBERSHIP_ACTIVE || envelope_is_recovery(row.member_id)) {
            count++;
        }
    }
    return count;
}

static uint64_t count_clients(const struct census *c)
{
    const bool apart = c->cluster->cluster_version >= COMMAND_WITH_REVOKED_APART;
    return store_count(c->view, apart ? STORE_NAMES : STORE_CLIENTS);
}

static uint64_t count_account_numbers(const struct census *c)
{
    return c->cluster->next_account;
}

#define COUNT_ROWS(name, table)                                                                    \
    static uint64_t count_##name(const struct census *c)                                           \
    {                                                                                              \
        return store_count(c->view, table);                                                        \
    }
COUNT_ROWS(client_keys, STORE_CLIENTS)
COUNT_ROWS(keyrings, STORE_KEYRINGS)
COUNT_ROWS(deleted_keyrings, STORE_SOFT_DELETED)
COUNT_ROWS(accounts, STORE_ACCOUNTS)
COUNT_ROWS(account_roles, STORE_ACCOUNT_ROLES)
COUNT_ROWS(affinity_groups, STORE_AFFINITY)
#define count_none NULL

static const struct limit {
    unsigned maximum;
    uint64_t (*count)(const struct census *c);
    const char *owner, *things, *remedy, *commands;
} limits[CAPACITY_COUNT] = {
#define CAPACITY(id, maximum, count, owner, things, remedy, commands)                              \
    { maximum, count_##count, owner, things, remedy, "," commands },
#include "appliance/task/capacity.def"
};

/* Returns 0 if the store cannot be read, which `status` reports elsewhere. */
static uint64_t count_of(const struct appliance *a, const struct limit *l)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    if (store_view_open(a->store, &view) != ERR_OK || query_cluster(view, &cluster) != ERR_OK) {
        return 0;
    }
    return l->count(&(struct census){ view, cluster });
}

/* -- refusals -- */

const char *capacity_reached(struct appliance *a,
                             enum capacity_id id,
                             const char *name,
                             unsigned maximum)
{
    const struct limit *l = &limits[id];
    struct capacity_event *e = &a->capacity.event[id];
    (void)snprintf(e->text, sizeof e->text, "%s%s%.64s has reached its limit of %u %s: %s",
                   l->owner, name == NULL ? "" : " ", name == NULL ? "" : name,
                   maximum == 0 ? l->maximum : maximum, l->things, l->remedy);
    e->reached_ms = clock_boot_ms(a->clock);
    if (e->reached_ms >= e->quiet_until_ms) {
        e->quiet_until_ms = e->reached_ms + LIMIT_CAPACITY_LOG_MS;
        log_warn("%s", e->text);
    }
    return e->text;
}

const char *capacity_explain_keyring(struct appliance *a)
{
    const struct limit *l = &limits[CAPACITY_KEYRINGS];
    return count_of(a, l) < l->maximum ? NULL : capacity_reached(a, CAPACITY_KEYRINGS, NULL, 0);
}

const char *capacity_explain_command(struct appliance *a,
                                     const char *command,
                                     const char *name,
                                     bool applied)
{
    char entry[LIMIT_NAME];
    const char *otherwise = NULL;
    (void)snprintf(entry, sizeof entry, ",%s,", command);
    for (enum capacity_id id = 0; id < CAPACITY_COUNT; id++) {
        const struct limit *l = &limits[id];
        if (strstr(l->commands, entry) == NULL) {
            continue;
        }
        if (l->count == NULL && applied) {
            return capacity_reached(a, id, name, 0);
        }
        if (l->count != NULL && count_of(a, l) >= l->maximum) {
            return capacity_reached(a, id, NULL, 0);
        }
        otherwise = "a member's disk is full, or a limit has been reached: see ringkeep status";
    }
    return otherwise;
}

static bool is_short_of_space(const struct appliance *a)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    bool found = false;
    for (unsigned i = 0; i < count; i++) {
        found = found || members[i].space != CLUSTER_SPACE_ENOUGH;
    }
    return found;
}

const char *capacity_explain_request(struct appliance *a,
                                     unsigned frame_type,
                                     const uint8_t *keyring_id)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (is_short_of_space(a) || query_keyring_now(a->store, keyring_id, &row) != ERR_OK) {
        return NULL;
    }
    if (frame_type == FRAME_STC_IDENTITY) {
        return capacity_reached(a, CAPACITY_STC_IDENTITIES, row->label, 0);
    }
    if (row->object_count + LIMIT_TRANSACTION_OBJECTS > LIMIT_OBJECTS_PER_KEYRING) {
        return capacity_reached(a, CAPACITY_OBJECTS, row->label, 0);
    }
    return NULL;
}

/* -- findings -- */

static bool word_count(const struct appliance *a, const struct limit *l, char *out, size_t size)
{
    const uint64_t count = count_of(a, l);
    (void)snprintf(out, size, "%s has %" PRIu64 " of at most %u %s: %s", l->owner, count,
                   l->maximum, l->things, l->remedy);
    return count * 100 >= (uint64_t)l->maximum * LIMIT_NEAR_PERCENT;
}

static bool word_event(const struct capacity_event *e, uint64_t now_ms, char *out, size_t size)
{
    const uint64_t age_ms = now_ms - e->reached_ms;
    (void)snprintf(out, size, "%s (last seen %" PRIu64 " min ago)", e->text, age_ms / 60000);
    return e->text[0] != '\0' && age_ms < LIMIT_CAPACITY_SHOWN_MS;
}

void capacity_each_finding(const struct appliance *a,
                           void (*put)(void *arg, enum capacity_id id, const char *text),
                           void *arg)
{
    for (enum capacity_id id = 0; id < CAPACITY_COUNT; id++) {
        char text[LIMIT_ERROR_TEXT + 64];
        bool found;
        if (limits[id].count != NULL) {
            found = word_count(a, &limits[id], text, sizeof text);
        } else {
            found = word_event(&a->capacity.event[id], clock_boot_ms(a->clock), text, sizeof text);
        }
        if (found) {
            put(arg, id, text);
        }
    }
}
