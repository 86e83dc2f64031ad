/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the writes of a transaction. */
#include "client/transaction.h"

#include <stdio.h>

#include "client/base/text.h"
#include "client/link/call.h"

static enum err run_singly(const struct transaction *t)
{
    char text[CLIENT_KEPT_TEXT];
    if (t->mark != NULL) {
        TRY(t->mark(t->arg));
    }
    const enum err e = t->build(t->arg);
    if (t->undo == NULL || e == ERR_OK || e == ERR_CONFLICT ||
        err_class_of(e) != ERR_CLASS_CALLER) {
        return e;
    }
    const bool own = client_text_states_cause(e);
    (void)snprintf(text, sizeof text, "%s", client_text_get());
    (void)t->undo(t->arg);
    if (own) {
        client_text_set("%s", text);
    } else {
        client_text_set_foreign(text);
    }
    return e;
}

enum err transaction_run(const struct transaction *t)
{
    return run_singly(t);
}

bool transaction_is_staging(const struct record_store *s)
{
    (void)s;
    return false;
}

enum err transaction_require(const struct record_store *s, const uint8_t id[ID_SIZE], bool exists)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    const enum err e = record_find(s, id, RINGKEEP_LINEARIZABLE, &attributes, &o);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    REQUIRE(exists == (e == ERR_OK), ERR_CONFLICT);
    return ERR_OK;
}

enum err transaction_claim(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct Ringkeep__WriteClaim *claim)
{
    (void)s;
    (void)id;
    (void)claim;
    return ERR_OK;
}
