/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the `partition` commands. Limits are checked when the log is applied
 * (keyring/apply/partitions.c), so concurrent commands cannot exceed them. Loop thread. */
#include <ctype.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/keyring/deletion.h"
#include "appliance/keyring/keyring.h"
#include "appliance/command/record_edit.h"
#include "base/parse.h"
#include "proto/policy.h"

#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"

struct partition {
    struct admin_creation keyring; /* must be first, for admin_keyring_make */
    Ringkeep__PartitionLimits limits;
    struct policy_changes changes;
    uint8_t policies[LIMIT_POLICY_CHANGES];
    uint32_t version;
};

/* Parses a decimal number up to `max`. The nth letter of `units`, as a suffix, means 1024^n. */
static bool read_number(const char *text, const char *units, uint64_t max, uint64_t *out)
{
    char *end = NULL;
    *out = decimal_prefix(text, &end);
    const char *unit = NULL;
    if (*end != '\0') {
        unit = strchr(units, toupper((unsigned char)*end));
    }
    if (isdigit((unsigned char)text[0]) == 0 || *out > max) {
        return false;
    }
    if (unit != NULL) {
        *out <<= 10 * (unit - units + 1);
        end++;
    }
    return *end == '\0' && *out <= max;
}

/* Creates the request's state from `size` and `rate`. On error, fails it and returns NULL. */
static struct partition *begin(struct admin_request *r)
{
    const char *size = admin_argument(r, "size"), *rate = admin_argument(r, "rate");
    struct partition *p = admin_state(r, sizeof *p, NULL);
    uint64_t per_s = 0;
    if (p == NULL) {
        return NULL;
    }
    ringkeep__partition_limits__init(&p->limits);
    if (size != NULL && (!read_number(size, "KM", LIMIT_PARTITION, &p->limits.quota) ||
                         p->limits.quota < LIMIT_PARTITION_MIN)) {
        admin_fail(r, ERR_USAGE, "the size must be from 1K to 256M, such as 65536, 512K or 4M");
        return NULL;
    }
    if (rate != NULL && !read_number(rate, "", LIMIT_PARTITION_RATE, &per_s)) {
        admin_fail(r, ERR_USAGE,
                   "the rate must be 1 to 1000000 operations per second, or 0 for no limit");
        return NULL;
    }
    p->limits.has_quota = size != NULL;
    p->limits.has_rate = rate != NULL;
    p->limits.rate = (uint32_t)per_s;
    return p;
}

/* Finds the partition named by `keyring`. On error, fails the request and returns false. */
static bool find(struct admin_request *r, uint8_t id[ID_SIZE], Ringkeep__KeyringRow **row)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL)) {
        return false;
    }
    if (admin_deletion_is_pending(r, view)) {
        admin_fail(r, ERR_NOTFOUND,
                   "no such keyring, but a deleted one still has its keys: 'ringkeep keyring "
                   "undelete' recovers it, and 'ringkeep keyring delete' destroys it");
        return false;
    }
    if (!admin_find_keyring(r, view, id)) {
        return false;
    }
    enum err e = query_keyring(view, id, row);
    if (e == ERR_OK && !(*row)->has_quota) {
        e = ERR_NOT_PARTITION;
    }
    return admin_require(r, e);
}

static enum err take_profile(struct partition *p,
                             const struct core_reply *core,
                             struct policy_set *hsm)
{
    TRY(policy_change_decode_set(core->section[CORE_OUT(POLICIES, core)], hsm));
    p->limits.most_partitions = hsm->value[POLICY_HSM_PARTITIONS];
    p->limits.most_bytes = (uint64_t)hsm->value[POLICY_HSM_PARTITION_STORAGE] << 20;
    return ERR_OK;
}

/* -- list and show -- */

static void put_partition(struct admin_request *r, const Ringkeep__KeyringRow *row)
{
    admin_text(r, "label", row->label);
    admin_hex(r, "keyring", wire_bytes(row->keyring_id));
    admin_number(r, "objects", row->object_count);
    admin_number(r, "used_bytes", row->used);
    admin_number(r, "size_bytes", row->quota);
    admin_number(r, "rate", row->rate);
    admin_text(r, "state",
               state_keyring_text(row->active ? STATE_KEYRING_ACTIVE : STATE_KEYRING_UNUSED));
}

static enum err put_row(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    bool full = false;
    if (admin_find_page(arg, key, &full)) {
        admin_row_begin(arg);
        put_partition(arg, row);
        admin_row_end(arg);
    }
    REQUIRE(!full, ERR_NOTFOUND);
    return ERR_OK;
}

static enum err put_rows(struct admin_request *r, const struct store_view *view)
{
    uint8_t from[ID_SIZE];
    return query_each_partition(view, admin_find_after(r, from, sizeof from), put_row, r);
}

static void list(struct admin_request *r)
{
    admin_find_rows(r, put_rows);
}

void admin_partition_list(struct admin_request *r)
{
    admin_read_barrier(r, list);
}

static void on_version(struct admin_request *r, const struct core_reply *core)
{
    struct policy_set set;
    if (policy_change_decode_set(core->section[CORE_OUT(POLICIES, keyring)], &set) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    admin_number(r, "partition_version", set.value[POLICY_PARTITION_VERSION]);
    admin_done(r);
}

static void show(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint8_t id[ID_SIZE];
    if (find(r, id, &row)) {
        const struct core_request q = { .command = CORE_POLICIES,
                                        .section = { wire_bytes(row->record) } };
        put_partition(r, row);
        admin_number(r, "free_bytes", row->quota > row->used ? row->quota - row->used : 0);
        admin_core(r, &q, "reading the partition's policies", on_version);
    }
}

void admin_partition_show(struct admin_request *r)
{
    admin_read_barrier(r, show);
}

/* -- create -- */

/* Enables cloning, and masking for version 1, unless the request or an HSM policy prevents it. */
static enum err add_defaults(struct partition *p, const struct policy_set *hsm)
{
    const struct policy_change defaults[] = {
        { POLICY_PRIVATE_CLONING, 1 },
        { POLICY_SECRET_CLONING, 1 },
        { POLICY_PRIVATE_MASKING, p->version },
        { POLICY_SECRET_MASKING, p->version },
    };
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        const struct policy_change *d = &defaults[i];
        if (policy_check(POLICY_OF_KEYRING, d->number, d->value, hsm) != ERR_OK) {
            continue;
        }
        const enum err e = policy_change_add(&p->changes, d->number, d->value);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
    }
    p->keyring.policies = bytes_of(p->policies, policy_change_encode(&p->changes, p->policies));
    return ERR_OK;
}

static void create(struct admin_request *r, const struct core_reply *core)
{
    struct partition *p = r->state;
    struct policy_set hsm;
    enum err e = take_profile(p, core, &hsm);
    if (e == ERR_OK) {
        e = add_defaults(p, &hsm);
    }
    if (!admin_require(r, e)) {
        return;
    }
    p->keyring.identity = KEYMGR_IDENTITY_DUAL;
    p->keyring.limits = &p->limits;
    admin_keyring_make(r);
}

/* The argument and policy 41 both give the version, and must agree. */
static bool take_version(const struct admin_request *r, struct partition *p)
{
    const char *text = admin_argument(r, "partition_version");
    struct bytes given = { 0 };
    uint64_t version = 0;
    (void)admin_argument_data(r, "policies", &given);
    if (policy_change_decode(given, &p->changes) != ERR_OK ||
        (text != NULL && !read_number(text, "", 1, &version))) {
        return false;
    }
    p->version = (uint32_t)version;
    for (unsigned i = 0; i < p->changes.count; i++) {
        if (p->changes.row[i].number == POLICY_PARTITION_VERSION) {
            p->version = p->changes.row[i].value;
            return text == NULL || p->version == version;
        }
    }
    return policy_change_add(&p->changes, POLICY_PARTITION_VERSION, p->version) == ERR_OK;
}

void admin_partition_create(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_POLICIES };
    struct partition *p = begin(r);
    if (p == NULL) {
        return;
    }
    if (!p->limits.has_quota) {
        admin_fail(r, ERR_USAGE, "a partition requires a size, such as --size 512K");
    } else if (!take_version(r, p)) {
        admin_fail(r, ERR_USAGE,
                   "the version must be 0 or 1, and agree with policy 41 if that is given");
    } else {
        admin_core(r, &q, "reading the HSM policies", create);
    }
}

/* -- resize and migrate -- */

static void propose(struct admin_request *r, Ringkeep__PartitionLimits *limits, admin_outcome_cb cb)
{
    const struct partition *p = r->state;
    Ringkeep__PartitionSet m = RINGKEEP__PARTITION_SET__INIT;
    m.keyring_id = wire_array(p->keyring.keyring_id, ID_SIZE);
    m.limits = limits;
    admin_propose(r, RINGKEEP__COMMAND__OP_PARTITION_SET, &m, "saving the partition's limits", cb);
}

static void on_resized(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, show);
}

static void on_profile(struct admin_request *r, const struct core_reply *core)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct partition *p = r->state;
    struct policy_set hsm;
    if (take_profile(p, core, &hsm) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
    } else if (find(r, p->keyring.keyring_id, &row)) {
        propose(r, &p->limits, on_resized);
    }
}

static void resize(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_POLICIES };
    admin_core(r, &q, "reading the HSM policies", on_profile);
}

void admin_partition_resize(struct admin_request *r)
{
    if (admin_argument(r, "size") == NULL && admin_argument(r, "rate") == NULL) {
        admin_fail(r, ERR_USAGE, "give --size, --rate or both");
    } else if (begin(r) != NULL) {
        admin_act(r, "co", ROLE_CO, resize);
    }
}

static void migrated(struct admin_request *r)
{
    const struct partition *p = r->state;
    admin_hex(r, "keyring", bytes_of(p->keyring.keyring_id, ID_SIZE));
    admin_text(r, "state", "a keyring without a quota or rate limit");
    admin_done(r);
}

static void on_migrated(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, migrated);
}

/* An interruption here leaves a V1 partition, and the command can be repeated. */
static void on_upgraded(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    propose(r, NULL, on_migrated);
}

static void migrate(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const struct core_request q = { .command = CORE_PARTITION_UPGRADE };
    struct partition *p = r->state;
    if (find(r, p->keyring.keyring_id, &row)) {
        admin_record_edit(r, p->keyring.keyring_id, &q, "setting version 1", on_upgraded);
    }
}

void admin_partition_migrate(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct partition), NULL) != NULL) {
        admin_act(r, "co", ROLE_CO, migrate);
    }
}

void admin_partition_migrate_preview(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint8_t id[ID_SIZE];
    if (find(r, id, &row)) {
        admin_preview(
            r, "turn partition %s permanently into a keyring, which has no quota; its objects stay",
            row->label);
    }
}

/* -- delete -- */

void admin_partition_delete(struct admin_request *r)
{
    admin_keyring_delete(r);
}

void admin_partition_delete_preview(struct admin_request *r)
{
    admin_keyring_delete_preview(r);
}
