/* SPDX-License-Identifier: Apache-2.0 */
/* The list of kept reservations. An entry belongs to its timer, which cannot be canceled, or to its
 * resolution. Loop thread. */
#include "appliance/state/reservations.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/task/task.h"
#include "keyring/store/query.h"
#include "proto/role.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define ATTEMPTS_PER_KEPT 3u /* at most a third of a role's attempts stay reserved */
#define WATCH_MS 500u /* between checks for an uncertain reservation that has committed late */
/* By then a reservation has expired, although its stamp is a little later than its request. */
#define EXPIRED_MS (1000u * LIMIT_RESERVATION_S + LIMIT_REQUEST_MS)

struct kept_reservation {
    struct kept_reservation *next;
    struct reservation v;
    uint64_t until_ms; /* boot clock */
    struct task task;
    struct command_origin spent; /* present if it resolves as a failure */
};

static bool is_pending(const Ringkeep__LoginRow *row, const struct reservation *v)
{
    for (size_t i = 0; i < row->n_pending; i++) {
        if (bytes_equal(wire_bytes(row->pending[i]->attempt_id),
                        bytes_of(v->attempt_id, ID_SIZE))) {
            return true;
        }
    }
    return false;
}

bool reservation_may_stay(const struct appliance *a,
                          const struct store_view *view,
                          const struct reservation *v)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    ROW_SCOPED Ringkeep__MemberRow *member = NULL;
    uint8_t member_id[ID_SIZE];
    cluster_member_id(a->cluster, member_id);
    if (query_member(view, member_id, &member) != ERR_OK ||
        query_keyring(view, v->keyring_id, &keyring) != ERR_OK ||
        query_login_of(view, keyring, v->role, &row) != ERR_OK) {
        return false;
    }
    return is_pending(row, v) &&
           row->failed + row->n_pending * ATTEMPTS_PER_KEPT <= keyring->max_fail;
}

/* -- resolving in the background -- */

static void propose(void *arg);

static bool is_visible(const struct appliance *a, const struct reservation *v)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    return store_view_open(a->store, &view) == ERR_OK &&
           query_keyring(view, v->keyring_id, &keyring) == ERR_OK &&
           query_login_of(view, keyring, v->role, &row) == ERR_OK && is_pending(row, v);
}

/* Returns false if it is too late: the reservation has expired, and counted as a failure. */
static bool repeat(struct kept_reservation *k, unsigned delay_ms, void (*cb)(void *arg))
{
    return clock_boot_ms(k->task.a->clock) - k->v.start_ms < EXPIRED_MS &&
           appliance_later(k->task.a, delay_ms, cb, k) == ERR_OK;
}

/* A delayed proposal can commit after its own withdrawal, which must then be repeated. */
static void watch(void *arg)
{
    struct kept_reservation *k = arg;
    if (is_visible(k->task.a, &k->v)) {
        k->task.a->attempts++;
        propose(k);
    } else if (!repeat(k, WATCH_MS, watch)) {
        free(k);
    }
}

static void on_resolved(void *arg, enum err e, const struct outcome *outcome)
{
    struct kept_reservation *k = arg;
    if (outcome == NULL && e != ERR_CANCELLED && repeat(k, TASK_RETRY_MS, propose)) {
        return;
    }
    k->task.a->attempts--;
    const bool withdrawn = outcome != NULL && !k->spent.present;
    if (!withdrawn || k->v.role == 0 || !k->v.uncertain || !repeat(k, WATCH_MS, watch)) {
        free(k);
    }
}

static void propose_for_key(struct kept_reservation *k)
{
    Ringkeep__KeyResolve m = RINGKEEP__KEY_RESOLVE__INIT;
    m.keyring_id = wire_array(k->v.keyring_id, ID_SIZE);
    m.object_id = wire_array(k->v.object_id, ID_SIZE);
    m.attempt_id = wire_array(k->v.attempt_id, ID_SIZE);
    m.has_not_compared = m.not_compared = !k->spent.present;
    m.has_refused = k->v.refused != 0;
    m.refused = k->v.refused;
    task_propose(&k->task, &k->spent, RINGKEEP__COMMAND__OP_KEY_RESOLVE, &m, on_resolved);
}

static void propose(void *arg)
{
    struct kept_reservation *k = arg;
    task_extend(&k->task, LIMIT_LOGIN_COMMIT_MS);
    if (k->v.role == 0) {
        propose_for_key(k);
        return;
    }
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    m.keyring_id = wire_array(k->v.keyring_id, ID_SIZE);
    m.role = k->v.role;
    m.attempt_id = wire_array(k->v.attempt_id, ID_SIZE);
    m.has_not_compared = m.not_compared = !k->spent.present;
    Ringkeep__LoginNote note = RINGKEEP__LOGIN_NOTE__INIT, *notes = &note;
    note.client = wire_array(k->v.wrong_client, DIGEST_SIZE);
    m.has_wrong = m.wrong = k->v.wrong;
    m.n_notes = k->v.wrong;
    m.notes = &notes;
    task_propose(&k->task, &k->spent, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_resolved);
}

static struct kept_reservation *make(struct appliance *a, const struct reservation *v)
{
    struct kept_reservation *k = calloc(1, sizeof *k);
    if (k != NULL) {
        k->v = *v;
        task_begin(&k->task, a, 0, k);
    }
    return k;
}

void reservations_withdraw(struct appliance *a, const struct reservation *v)
{
    struct kept_reservation *k = make(a, v);
    if (k != NULL) {
        a->attempts++;
        propose(k);
    }
}

void reservations_spend(struct appliance *a,
                        const struct reservation *v,
                        const struct command_origin *origin)
{
    assert(origin->present);
    struct kept_reservation *k = make(a, v);
    if (k != NULL) {
        k->spent = *origin;
        a->attempts++;
        propose(k);
    }
}

/* -- the list -- */

static void on_timer(void *arg)
{
    struct kept_reservation *k = arg, **link = &k->task.a->reservations;
    while (*link != NULL && *link != k) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        free(k); /* a login has taken it */
        return;
    }
    const uint64_t now_ms = clock_boot_ms(k->task.a->clock);
    if (now_ms >= k->until_ms ||
        appliance_later(k->task.a, (unsigned)(k->until_ms - now_ms), on_timer, k) != ERR_OK) {
        *link = k->next;
        propose(k);
    }
}

enum err reservations_keep(struct appliance *a, const struct reservation *v)
{
    unsigned count = 0;
    for (const struct kept_reservation *k = a->reservations; k != NULL; k = k->next) {
        count++;
    }
    REQUIRE(count < LIMIT_LOGIN_KEPT, ERR_FULL);
    struct kept_reservation *k = make(a, v);
    if (k == NULL || appliance_later(a, LIMIT_LOGIN_AGAIN_MS, on_timer, k) != ERR_OK) {
        free(k);
        return ERR_NOMEM;
    }
    k->until_ms = clock_boot_ms(a->clock) + LIMIT_LOGIN_AGAIN_MS;
    k->next = a->reservations;
    a->reservations = k;
    a->attempts++;
    return ERR_OK;
}

bool reservations_take(struct appliance *a, struct reservation *v)
{
    for (struct kept_reservation **link = &a->reservations; *link != NULL; link = &(*link)->next) {
        const struct kept_reservation *k = *link;
        if (k->v.role == v->role && id_equal(k->v.keyring_id, v->keyring_id)) {
            *v = k->v;
            *link = k->next;
            a->attempts--;
            return true;
        }
    }
    return false;
}

/* The KRSO and the KRCO may share a counter. */
void reservations_yield(struct appliance *a, const uint8_t keyring_id[ID_SIZE], unsigned role)
{
    const bool pair = role == ROLE_KRSO || role == ROLE_KRCO;
    for (unsigned i = pair ? ROLE_KRSO : role; i <= (pair ? ROLE_KRCO : role); i++) {
        struct reservation v = { .role = i };
        memcpy(v.keyring_id, keyring_id, ID_SIZE);
        if (reservations_take(a, &v)) {
            reservations_withdraw(a, &v);
        }
    }
}
