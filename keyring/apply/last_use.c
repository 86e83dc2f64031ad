/* SPDX-License-Identifier: Apache-2.0 */
/* Records the last use of each object (keyring/store/last_use.h). No keyring's changed_index moves,
 * so clients' caches remain valid. */
#include "keyring/store/last_use.h"

#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/query.h"
#include "proto/audit/statement.h"
#include "proto/use_clients.h"
#include "proto/version.h"

static bool is_recording(const struct apply *a)
{
    return a->cluster->cluster_version >= COMMAND_WITH_LAST_USE;
}

static enum err put_row(struct apply *a,
                        struct bytes keyring_id,
                        uint64_t handle,
                        const Ringkeep__LastUseRow *row)
{
    const struct rows_key key = rows_key_number(keyring_id, handle);
    return rows_put(a->t, STORE_LAST_USES, rows_key_bytes(&key), row);
}

/* -- what the rows cover -- */

static bool has_gaps(const struct apply *a)
{
    return a->cluster != NULL && a->cluster->cluster_version >= COMMAND_WITH_USE_GAPS;
}

static enum err put_time(struct apply *a, struct bytes key, uint64_t seconds)
{
    uint8_t value[8];
    put_u64(value, seconds);
    return store_txn_put(a->t, STORE_USES_SINCE, key, bytes_of(value, sizeof value));
}

static enum err put_gaps(struct apply *a, const struct use_gaps *gaps)
{
    uint8_t value[USE_GAPS * USE_GAP_SIZE];
    return store_txn_put(a->t, STORE_USES_SINCE, bytes_of_text(LAST_USE_GAPS),
                         use_gaps_encode(gaps, value));
}

static enum err start(struct apply *a, uint64_t since_s)
{
    TRY(put_time(a, bytes_of_text(LAST_USE_BEGUN), since_s));
    return put_time(a, bytes_of_text(LAST_USE_SINCE), since_s);
}

/* Nothing has bounded the losses under the earlier version, so they become one gap. */
static enum err start_gaps(struct apply *a)
{
    static const uint8_t no_keyring[ID_SIZE];
    struct last_use_period period;
    struct use_gaps gaps = { 0 };
    const enum err e = last_use_since(a->v, no_keyring, &period);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_NOTFOUND || period.since_s <= period.begun_s) {
        return ERR_OK;
    }
    use_gaps_add(&gaps, period.begun_s, period.since_s);
    return put_gaps(a, &gaps);
}

enum err apply_uses_raise(struct apply *a, uint64_t version)
{
    const uint64_t old = a->cluster->cluster_version;
    if (old < COMMAND_WITH_LAST_USE && version >= COMMAND_WITH_LAST_USE) {
        TRY(start(a, a->stamp));
    }
    if (old < COMMAND_WITH_REFUSED_USES && version >= COMMAND_WITH_REFUSED_USES) {
        TRY(put_time(a, bytes_of_text(LAST_USE_REFUSALS), a->stamp));
    }
    if (old < COMMAND_WITH_USE_GAPS && version >= COMMAND_WITH_USE_GAPS) {
        TRY(start_gaps(a));
    }
    return ERR_OK;
}

/* A store may have reached the version under a build that lacked these records. */
static enum err start_if_missing(struct apply *a)
{
    const struct bytes key = bytes_of_text(LAST_USE_REFUSALS);
    const enum err e = rows_exist(a->v, STORE_USES_SINCE, key);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(put_time(a, key, a->stamp));
    return start_gaps(a);
}

static enum err forget_member(void *arg, struct bytes member_id, const Ringkeep__MemberRow *row)
{
    (void)member_id; /* it points into the store, which the deletion may move */
    return apply_row_forget(arg, STORE_USES_SINCE, wire_bytes(row->member_id));
}

/* A lost use may date from the current second. The earlier times may be those of a wrong clock. */
enum err apply_uses_lost(struct apply *a)
{
    if (!is_recording(a)) {
        return ERR_OK;
    }
    if (a->cluster->cluster_version >= COMMAND_WITH_REFUSED_USES) {
        TRY(put_time(a, bytes_of_text(LAST_USE_REFUSALS), a->stamp + 1));
    }
    if (has_gaps(a)) {
        TRY(apply_row_forget(a, STORE_USES_SINCE, bytes_of_text(LAST_USE_GAPS)));
        TRY(query_each_member(a->v, bytes_of(NULL, 0), forget_member, a));
    }
    return start(a, a->stamp + 1);
}

/* Without a member's id, any earlier use may be lost. */
static enum err interrupt(struct apply *a, struct bytes member_id)
{
    struct use_gaps gaps = { 0 };
    uint64_t from_s = 0;
    if (!is_recording(a)) {
        return ERR_OK;
    }
    if (has_gaps(a)) {
        TRY(start_if_missing(a));
    }
    TRY(put_time(a, bytes_of_text(LAST_USE_SINCE), a->stamp + 1));
    if (!has_gaps(a)) {
        return ERR_OK;
    }
    if (member_id.size > 0) {
        TRY(last_use_reported(a->v, member_id, &from_s));
    }
    TRY(last_use_gaps(a->v, &gaps));
    use_gaps_add(&gaps, MIN(from_s, a->stamp), a->stamp + 1);
    return put_gaps(a, &gaps);
}

enum err apply_uses_removed(struct apply *a, struct bytes member_id)
{
    TRY(interrupt(a, member_id));
    return apply_row_forget(a, STORE_USES_SINCE, member_id);
}

enum err apply_uses_reported(struct apply *a, struct bytes member_id, uint64_t before_s)
{
    uint64_t known_s = 0;
    if (!has_gaps(a) || before_s == 0) {
        return ERR_OK;
    }
    TRY(start_if_missing(a));
    TRY(last_use_reported(a->v, member_id, &known_s));
    return put_time(a, member_id, MAX(known_s, MIN(before_s, a->stamp)));
}

/* -- the rows -- */

/* The keyring has its old handles, and members report no handle twice in one hour. */
enum err apply_uses_restored(struct apply *a, struct bytes keyring_id)
{
    Ringkeep__LastUseRow row = RINGKEEP__LAST_USE_ROW__INIT;
    if (!is_recording(a)) {
        return ERR_OK;
    }
    row.since_s = (a->stamp / LAST_USE_STEP_S + 1) * LAST_USE_STEP_S;
    return put_row(a, keyring_id, LAST_USE_OF_KEYRING, &row);
}

enum err apply_uses_begin(struct apply *a, struct bytes keyring_id, uint64_t handle, bool created)
{
    ROW_SCOPED Ringkeep__LastUseRow *kept = NULL;
    Ringkeep__LastUseRow row = RINGKEEP__LAST_USE_ROW__INIT;
    if (!created) {
        TRY(last_use_get(a->v, keyring_id.data, handle, &kept));
    }
    if (kept != NULL || !is_recording(a)) {
        return ERR_OK;
    }
    row.since_s = a->stamp;
    row.created = created;
    return put_row(a, keyring_id, handle, &row);
}

enum err apply_uses_forget(struct apply *a, struct bytes keyring_id, uint64_t handle)
{
    const struct rows_key key = rows_key_number(keyring_id, handle);
    return apply_row_forget(a, STORE_LAST_USES, rows_key_bytes(&key));
}

static enum err find_keyring(const struct apply *a, struct bytes keyring_id)
{
    const enum err e = rows_exist(a->v, STORE_KEYRINGS, keyring_id);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return rows_exist(a->v, STORE_SOFT_DELETED, keyring_id);
}

/* Returns false if the row has a later event of this kind. */
static bool update_row(Ringkeep__LastUseRow *row, const Ringkeep__ReportedUse *use, uint64_t at_s)
{
    if (use->kind == LAST_USE_SERVED && at_s > row->last_s) {
        row->has_last_s = row->has_client = 1;
        row->last_s = at_s;
        row->client = use->client;
    } else if (use->kind == LAST_USE_REFUSED && at_s > row->refused_s) {
        row->has_refused_s = row->has_refused_client = 1;
        row->refused_s = at_s;
        row->refused_client = use->client;
    } else if (use->kind == LAST_USE_FETCHED && at_s > row->fetched_s) {
        row->has_fetched_s = 1;
        row->fetched_s = at_s;
    } else {
        return false;
    }
    return true;
}

/* Joins the clients of the row with those of the use. No time stays later than limit_s. */
static enum err join_clients(const Ringkeep__LastUseRow *row,
                             const Ringkeep__ReportedUse *use,
                             uint64_t limit_s,
                             struct use_clients *out)
{
    REQUIRE(use_clients_decode(wire_bytes(row->clients), out), ERR_CORRUPT);
    if (row->client.len == DIGEST_SIZE) {
        (void)use_clients_add(out, row->client.data, row->last_s);
    }
    REQUIRE(use_clients_decode(wire_bytes(use->clients), out), ERR_MALFORMED);
    (void)use_clients_add(out, use->client.data, use->last_s);
    use_clients_rewind(out, limit_s);
    return ERR_OK;
}

/* ERR_NOTFOUND: the object or its keyring is gone. */
static enum err note_use(struct apply *a, const Ringkeep__ReportedUse *use)
{
    ROW_SCOPED Ringkeep__LastUseRow *old = NULL;
    Ringkeep__LastUseRow row = RINGKEEP__LAST_USE_ROW__INIT;
    struct use_clients clients = { 0 };
    uint8_t encoded[USE_CLIENTS_SIZE];
    const struct bytes keyring_id = wire_bytes(use->keyring_id);
    const struct rows_key key = rows_key_number(keyring_id, use->handle);
    TRY(last_use_get(a->v, keyring_id.data, use->handle, &old));
    if (old != NULL) {
        row = *old;
    } else {
        TRY(find_keyring(a, keyring_id));
    }
    if (use->handle == LAST_USE_OF_KEYRING) {
        row.since_s = MAX(row.since_s, a->stamp + 1);
        return put_row(a, keyring_id, use->handle, &row);
    }
    if (old == NULL) {
        TRY(rows_exist(a->v, STORE_HANDLES, rows_key_bytes(&key)));
    }
    /* The member's clock may be in the next hour already, but a wrong one must not last. */
    const uint64_t limit_s = a->stamp + LAST_USE_STEP_S;
    if (use->caller != NULL) {
        if (use->last_s < row.caller_s || a->cluster->cluster_version < COMMAND_WITH_USE_CALLERS) {
            return ERR_OK;
        }
        row.caller = use->caller;
        row.has_caller_s = row.has_caller_client = 1;
        row.caller_s = MIN(use->last_s, limit_s);
        row.caller_client = use->client;
        return put_row(a, keyring_id, use->handle, &row);
    }
    if (use->kind == LAST_USE_SERVED && a->cluster->cluster_version >= COMMAND_WITH_USE_CLIENTS) {
        TRY(join_clients(&row, use, limit_s, &clients));
    }
    if (clients.count > 1) {
        row.has_clients = 1;
        row.clients = wire_data(use_clients_encode(&clients, encoded));
    }
    if (!update_row(&row, use, MIN(use->last_s, limit_s)) && clients.count <= 1) {
        return ERR_OK;
    }
    return put_row(a, keyring_id, use->handle, &row);
}

enum err apply_uses_report(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__UsesReport *m = c->uses_report;
    const struct bytes member_id = wire_bytes(m->member_id);
    REQUIRE(m->n_uses <= LIMIT_USES_REPORTED, ERR_MALFORMED);
    REQUIRE(!m->has_member_id || apply_sized(m->member_id, ID_SIZE), ERR_MALFORMED);
    for (size_t i = 0; i < m->n_uses; i++) {
        struct use_clients clients = { 0 };
        REQUIRE(apply_sized(m->uses[i]->keyring_id, ID_SIZE) &&
                    apply_sized(m->uses[i]->client, APPLY_SPKI) &&
                    m->uses[i]->kind < LAST_USE_KINDS &&
                    (m->uses[i]->caller == NULL || strlen(m->uses[i]->caller) < STATEMENT_CALLER) &&
                    use_clients_decode(wire_bytes(m->uses[i]->clients), &clients),
                ERR_MALFORMED);
    }
    for (size_t i = 0; i < m->n_uses; i++) {
        const enum err e = note_use(a, m->uses[i]);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    if (m->lost) {
        TRY(interrupt(a, member_id));
    }
    if (!m->has_member_id) {
        return ERR_OK;
    }
    const enum err e = rows_exist(a->v, STORE_MEMBERS, member_id);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return apply_uses_reported(a, member_id, m->reported_s);
}
