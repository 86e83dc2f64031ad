/* SPDX-License-Identifier: Apache-2.0 */
/* Counts attempts at a key's own authorization data in the key's row. An attempt is reserved before
 * a core compares the data and resolved before the reply is sent, so no failure goes uncounted. An
 * expired reservation counts as a failure. Each key has one attempt at a time, so the core sees an
 * exact count. From LIMIT_MAX_FAIL failures on, each attempt must wait as a role's does. Runs
 * inside apply. */
#include "keyring/apply/internal.h"

#include "proto/core.h"
#include "proto/role.h"
#include "proto/version.h"

#include "command.pb-c.h"

struct attempts {
    struct rows_key key;
    Ringkeep__ObjectRow *row;       /* owned */
    Ringkeep__Reservation *pending; /* borrowed; NULL without a valid reservation */
    uint32_t failed;
    uint64_t failed_s; /* when the last failure was counted, or 0 if that is unknown */
};
#define ATTEMPTS_SCOPED __attribute__((cleanup(drop_attempts))) struct attempts

static void drop_attempts(struct attempts *t)
{
    rows_drop(t->row);
}

static void count_failure(struct attempts *t, uint64_t stamp)
{
    t->failed_s = stamp;
    if (t->failed < UINT32_MAX) {
        t->failed++;
    }
}

/* Whether a reservation has expired. One far in the future also counts as expired, since it was
 * made before the timestamp was set back (keyring/apply/clock.c). */
static bool is_expired(const struct apply *a, const Ringkeep__Reservation *r)
{
    uint64_t distance_s;
    if (a->stamp > r->stamp_s) {
        distance_s = a->stamp - r->stamp_s;
    } else {
        distance_s = r->stamp_s - a->stamp;
    }
    return distance_s > LIMIT_RESERVATION_S;
}

static enum err load(struct apply *a,
                     ProtobufCBinaryData keyring_id,
                     ProtobufCBinaryData object_id,
                     struct attempts *t)
{
    if (!apply_sized(keyring_id, ID_SIZE) || !apply_sized(object_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_exist(a->v, STORE_KEYRINGS, wire_bytes(keyring_id)));
    t->key = rows_key_pair(wire_bytes(keyring_id), wire_bytes(object_id));
    TRY(rows_get_object(a->v, rows_key_bytes(&t->key), &t->row));
    t->failed = t->row->has_failed ? t->row->failed : 0;
    t->failed_s = t->row->failed_s;
    t->pending = t->row->pending;
    if (t->pending != NULL && is_expired(a, t->pending)) {
        count_failure(t, t->pending->stamp_s);
        t->pending = NULL;
    }
    return ERR_OK;
}

/* Puts the tag first in the row's list, for which `tags` is the storage. */
static void put_refusal(Ringkeep__ObjectRow *row, uint64_t tag, uint64_t tags[CORE_REFUSALS])
{
    size_t count = 0;
    tags[count++] = tag;
    for (size_t i = 0; i < row->n_refused && count < CORE_REFUSALS; i++) {
        if (row->refused[i] != tag) {
            tags[count++] = row->refused[i];
        }
    }
    row->refused = tags;
    row->n_refused = count;
}

/* `refused` is the tag of wrong data, or 0. */
static enum err save(struct apply *a, const struct attempts *t, uint64_t refused)
{
    uint64_t tags[CORE_REFUSALS];
    Ringkeep__ObjectRow row = *t->row;
    row.has_failed = t->failed != 0;
    row.failed = t->failed;
    row.has_failed_s = t->failed != 0 && a->cluster->cluster_version >= COMMAND_WITH_KEY_DELAYS;
    row.failed_s = t->failed_s;
    row.pending = t->pending;
    if (refused != 0) {
        put_refusal(&row, refused, tags);
    }
    a->out->number = t->failed;
    return rows_put(a->t, STORE_OBJECTS, rows_key_bytes(&t->key), &row);
}

static bool is_pending(const struct attempts *t, ProtobufCBinaryData attempt_id)
{
    return t->pending != NULL && apply_same(t->pending->attempt_id, attempt_id);
}

/* Returns the seconds until the next attempt. A failure in the future was counted before the
 * timestamp was set back, and must not keep the key waiting until then. */
static uint64_t remaining_wait_s(const struct apply *a, const struct attempts *t)
{
    if (a->cluster->cluster_version < COMMAND_WITH_KEY_DELAYS || t->failed < LIMIT_MAX_FAIL ||
        t->failed_s > a->stamp) {
        return 0;
    }
    const uint64_t until_s = t->failed_s + role_delay_s(t->failed - LIMIT_MAX_FAIL);
    return until_s > a->stamp ? until_s - a->stamp : 0;
}

enum err apply_key_reserve(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyReserve *reserve = c->key_reserve;
    Ringkeep__Reservation r = RINGKEEP__RESERVATION__INIT;
    ATTEMPTS_SCOPED t = { 0 };
    if (!apply_sized(reserve->attempt_id, ID_SIZE) || !apply_sized(reserve->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    const enum err member = rows_exist(a->v, STORE_MEMBERS, wire_bytes(reserve->member_id));
    if (member != ERR_OK) {
        REQUIRE(member != ERR_NOTFOUND, ERR_REFUSED);
        return member;
    }
    TRY(load(a, reserve->keyring_id, reserve->object_id, &t));
    a->out->number = t.failed;
    if (t.pending != NULL) {
        if (is_pending(&t, reserve->attempt_id)) {
            return ERR_EXISTS;
        }
        return ERR_BUSY;
    }
    const uint64_t wait_s = remaining_wait_s(a, &t);
    if (wait_s > 0) {
        a->out->number = wait_s;
        return ERR_PIN_WAIT;
    }
    r.attempt_id = reserve->attempt_id;
    r.member_id = reserve->member_id;
    r.stamp_s = a->stamp;
    t.pending = &r;
    return save(a, &t, 0);
}

enum err apply_key_resolve(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyResolve *resolve = c->key_resolve;
    const bool not_compared = resolve->has_not_compared && resolve->not_compared;
    ATTEMPTS_SCOPED t = { 0 };
    if (!apply_sized(resolve->attempt_id, ID_SIZE) || (not_compared && resolve->ok)) {
        return ERR_MALFORMED;
    }
    TRY(load(a, resolve->keyring_id, resolve->object_id, &t));
    a->out->number = t.failed;
    if (is_pending(&t, resolve->attempt_id)) {
        t.pending = NULL;
    } else if (resolve->ok) {
        return ERR_TIMEOUT; /* the expired attempt already counts as a failure */
    }
    if (resolve->ok) {
        t.failed = 0;
    } else if (!not_compared) {
        count_failure(&t, a->stamp);
    }
    return save(a, &t, resolve->ok ? 0 : resolve->refused);
}
