/* SPDX-License-Identifier: Apache-2.0 */
/* The list of kept reservations. An entry belongs to its timer, which cannot be canceled, or to its
 * withdrawal. Loop thread. */
#include "appliance/state/reservations.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/task/task.h"
#include "keyring/store/query.h"
#include "proto/role.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define ATTEMPTS_PER_KEPT 3u /* at most a third of a role's attempts stay reserved */

struct kept_reservation {
    struct kept_reservation *next;
    struct reservation v;
    uint64_t until_ms; /* boot clock */
    struct task task;
};

bool reservation_may_stay(const struct appliance *a,
                          const struct store_view *view,
                          const struct reservation *v)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    ROW_SCOPED Ringkeep__MemberRow *member = NULL;
    uint8_t member_id[ID_SIZE];
    bool open = false;
    cluster_member_id(a->cluster, member_id);
    if (query_member(view, member_id, &member) != ERR_OK ||
        query_keyring(view, v->keyring_id, &keyring) != ERR_OK ||
        query_login_of(view, keyring, v->role, &row) != ERR_OK) {
        return false;
    }
    for (size_t i = 0; i < row->n_pending; i++) {
        open = open || bytes_equal(wire_bytes(row->pending[i]->attempt_id),
                                   bytes_of(v->attempt_id, ID_SIZE));
    }
    return open && row->failed == 0 && row->n_pending * ATTEMPTS_PER_KEPT <= keyring->max_fail;
}

/* -- withdrawing -- */

static void propose(void *arg);

/* A withdrawal may be repeated. If none commits, the reservation expires as a failure. */
static void on_withdrawn(void *arg, enum err e, const struct outcome *outcome)
{
    struct kept_reservation *k = arg;
    if (outcome != NULL || e == ERR_CANCELLED || task_expired(&k->task) ||
        appliance_later(k->task.a, TASK_RETRY_MS, propose, k) != ERR_OK) {
        free(k);
    }
}

static void propose(void *arg)
{
    struct kept_reservation *k = arg;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    m.keyring_id = wire_array(k->v.keyring_id, ID_SIZE);
    m.role = k->v.role;
    m.attempt_id = wire_array(k->v.attempt_id, ID_SIZE);
    m.has_not_compared = m.not_compared = true;
    task_propose(&k->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_withdrawn);
}

static struct kept_reservation *make(struct appliance *a, const struct reservation *v)
{
    struct kept_reservation *k = calloc(1, sizeof *k);
    if (k != NULL) {
        k->v = *v;
        task_begin(&k->task, a, 1000u * LIMIT_RESERVATION_S, k);
    }
    return k;
}

void reservations_withdraw(struct appliance *a, const struct reservation *v)
{
    struct kept_reservation *k = make(a, v);
    if (k != NULL) {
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
    TRY(count < LIMIT_LOGIN_KEPT ? ERR_OK : ERR_FULL);
    struct kept_reservation *k = make(a, v);
    if (k == NULL || appliance_later(a, LIMIT_LOGIN_AGAIN_MS, on_timer, k) != ERR_OK) {
        free(k);
        return ERR_NOMEM;
    }
    k->until_ms = clock_boot_ms(a->clock) + LIMIT_LOGIN_AGAIN_MS;
    k->next = a->reservations;
    a->reservations = k;
    return ERR_OK;
}

bool reservations_take(struct appliance *a, struct reservation *v)
{
    for (struct kept_reservation **link = &a->reservations; *link != NULL; link = &(*link)->next) {
        const struct kept_reservation *k = *link;
        if (k->v.role == v->role && id_equal(k->v.keyring_id, v->keyring_id)) {
            *v = k->v;
            *link = k->next;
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
