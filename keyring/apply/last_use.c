/* SPDX-License-Identifier: Apache-2.0 */
/* Records the last use of each object (keyring/store/last_use.h). No keyring's changed_index moves,
 * so clients' caches remain valid. */
#include "keyring/store/last_use.h"

#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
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

static enum err put_time(struct apply *a, const char *key, uint64_t seconds)
{
    uint8_t value[8];
    put_u64(value, seconds);
    return store_txn_put(a->t, STORE_USES_SINCE, bytes_of_text(key), bytes_of(value, sizeof value));
}

enum err apply_uses_start(struct apply *a, uint64_t since_s)
{
    TRY(put_time(a, LAST_USE_BEGUN, since_s));
    return put_time(a, LAST_USE_SINCE, since_s);
}

/* A lost use may date from the current second. */
enum err apply_uses_lost(struct apply *a)
{
    if (!is_recording(a)) {
        return ERR_OK;
    }
    return apply_uses_start(a, a->stamp + 1);
}

enum err apply_uses_interrupted(struct apply *a)
{
    if (!is_recording(a)) {
        return ERR_OK;
    }
    return put_time(a, LAST_USE_SINCE, a->stamp + 1);
}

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
    const enum err e = rows_exist(a->v, STORE_LAST_USES, rows_key_bytes(&key));
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return store_txn_delete(a->t, STORE_LAST_USES, rows_key_bytes(&key));
}

static enum err find_keyring(const struct apply *a, struct bytes keyring_id)
{
    const enum err e = rows_exist(a->v, STORE_KEYRINGS, keyring_id);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return rows_exist(a->v, STORE_SOFT_DELETED, keyring_id);
}

/* ERR_NOTFOUND: the object or its keyring is gone. */
static enum err note_use(struct apply *a, const Ringkeep__ReportedUse *use)
{
    ROW_SCOPED Ringkeep__LastUseRow *old = NULL;
    Ringkeep__LastUseRow row = RINGKEEP__LAST_USE_ROW__INIT;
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
    const uint64_t last_s = MIN(use->last_s, a->stamp + LAST_USE_STEP_S);
    if (last_s <= row.last_s) {
        return ERR_OK;
    }
    row.has_last_s = row.has_client = 1;
    row.last_s = last_s;
    row.client = use->client;
    return put_row(a, keyring_id, use->handle, &row);
}

enum err apply_uses_report(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__UsesReport *m = c->uses_report;
    REQUIRE(m->n_uses <= LIMIT_USES_REPORTED, ERR_MALFORMED);
    for (size_t i = 0; i < m->n_uses; i++) {
        REQUIRE(apply_sized(m->uses[i]->keyring_id, ID_SIZE) &&
                    apply_sized(m->uses[i]->client, APPLY_SPKI),
                ERR_MALFORMED);
    }
    for (size_t i = 0; i < m->n_uses; i++) {
        const enum err e = note_use(a, m->uses[i]);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    if (!m->lost) {
        return ERR_OK;
    }
    return apply_uses_interrupted(a);
}
