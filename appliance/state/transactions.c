/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the open transactions, and audits the writes that they abandon. */
#include "appliance/state/transactions.h"

#include <stdlib.h>

#include "appliance/limits.h"
#include "base/log.h"

enum err transactions_add(struct appliance *a, const struct open_transaction *t)
{
    unsigned all = 0, own = 0;
    for (const struct open_transaction *x = a->transactions; x != NULL; x = x->next) {
        all++;
        if (x->share == t->share) {
            own++;
        }
    }
    REQUIRE(all < LIMIT_TRANSACTIONS && own < LIMIT_TRANSACTIONS / LIMIT_CLIENT_SHARE, ERR_BUSY);
    struct open_transaction *added = malloc(sizeof *added);
    REQUIRE(added != NULL, ERR_NOMEM);
    *added = *t;
    added->used_ms = clock_mono_ms(a->clock);
    added->serial = random_u64(a->random);
    added->next = a->transactions;
    a->transactions = added;
    return ERR_OK;
}

struct open_transaction *transactions_find(struct appliance *a,
                                           const void *connection,
                                           uint64_t number)
{
    for (struct open_transaction *t = a->transactions; t != NULL; t = t->next) {
        if (t->connection == connection && t->number == number) {
            t->used_ms = clock_mono_ms(a->clock);
            return t;
        }
    }
    return NULL;
}

void transactions_hold(struct open_transaction *t)
{
    t->connection = NULL;
}

static void on_recorded(void *arg, enum err e, const struct core_reply *reply)
{
    (void)arg;
    (void)reply;
    if (e != ERR_OK) {
        log_warn("the audit log lacks the record of an abandoned key change: %s", err_text(e));
    }
}

void transactions_retract(struct appliance *a,
                          struct open_transaction *t,
                          size_t kept,
                          enum err result)
{
    const struct staged_write *writes = (const void *)t->writes.data;
    struct core_request q = {
        .command = CORE_AUDIT_OUTCOME, .number = result, .origin = t->origin, .share = t->share
    };
    q.section[CORE_IN(AUDIT_OUTCOME, command)] = bytes_of_text(TRANSACTION_AUDIT_COMMAND);
    q.section[CORE_IN(AUDIT_OUTCOME, keyring_id)] = bytes_of(t->keyring_id, ID_SIZE);
    q.section[CORE_IN(AUDIT_OUTCOME, client)] = bytes_of(t->client, sizeof t->client);
    q.section[CORE_IN(AUDIT_OUTCOME, arguments)] =
        bytes_of_text(result == ERR_UNKNOWN_OUTCOME ? "committed=unknown" : "committed=no");
    enum err e = ERR_OK;
    for (size_t i = kept / sizeof *writes; i < t->writes.size / sizeof *writes && e == ERR_OK;
         i++) {
        q.origin.operation = writes[i].operation;
        q.section[CORE_IN(AUDIT_OUTCOME, object_id)] = bytes_of(writes[i].id, ID_SIZE);
        e = core_call(a->core, &q, LIMIT_CALL_MS, on_recorded, NULL);
    }
    on_recorded(NULL, e, NULL);
    t->writes.size = kept;
}

void transactions_end(struct appliance *a, struct open_transaction *t, enum err result)
{
    struct open_transaction **link = &a->transactions;
    while (*link != t) {
        link = &(*link)->next;
    }
    *link = t->next;
    if (result != ERR_OK) {
        transactions_retract(a, t, 0, result);
    }
    buf_drop(&t->objects);
    buf_drop(&t->writes);
    buf_drop(&t->command);
    free(t);
}

void transactions_sweep(struct appliance *a, const void *closed)
{
    for (struct open_transaction *t = a->transactions, *next; t != NULL; t = next) {
        const bool idle = clock_mono_ms(a->clock) - t->used_ms >= LIMIT_TRANSACTION_IDLE_MS;
        next = t->next;
        if (t->connection != NULL && (idle || t->connection == closed)) {
            transactions_end(a, t, ERR_CANCELLED);
        }
    }
}
