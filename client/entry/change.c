/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the transaction of an import or a renewal, and says what a failure has left. */
#include "client/entry/change.h"

#include <stdio.h>
#include <string.h>

#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/named/discard.h"
#include "client/transaction.h"

#define NOTHING_STORED "nothing was stored"
#define PART_STORED "a part was stored: see 'ringkeep key list', and repeat the command"

struct run {
    const struct entry_change *change;
    struct entry_store store; /* collects the notes */
    struct buf notes;         /* each ends with a zero */
    bool staged, built;
    const char *outcome; /* what a failure has left, or NULL if a note says so */
};

static struct record_store store_of(const struct entry_store *s)
{
    return (struct record_store){ s->client, s->keyring_id };
}

bool entry_is_staging(const struct entry_view *v)
{
    const struct record_store store = store_of(v->store);
    return transaction_is_staging(&store);
}

enum err entry_rely_on(const struct entry_view *v, const struct entry_object *o)
{
    const struct record_store store = store_of(v->store);
    if (o == NULL || !transaction_is_staging(&store)) {
        return ERR_OK;
    }
    return transaction_require(&store, o->stored.object_id, true);
}

static void keep_note(void *notes, const char *text)
{
    (void)!buf_append(notes, bytes_of(text, strlen(text) + 1), LIMIT_KEY_FILE);
}

static enum err build(void *arg)
{
    struct run *r = arg;
    const struct record_store store = store_of(&r->store);
    buf_clear(&r->notes);
    r->staged = transaction_is_staging(&store);
    r->outcome = r->staged ? NOTHING_STORED : PART_STORED;
    const enum err e = r->change->build(&r->store, r->change->arg);
    r->built = e == ERR_OK;
    return e;
}

static enum err undo(void *arg)
{
    BUF_SCOPED ids = { 0 };
    struct run *r = arg;
    const struct entry_view *v = r->change->view;
    const struct record_store store = store_of(&r->store);
    if (v->created == 0 || r->change->keeps(r->change->arg)) {
        r->outcome = NULL;
        return ERR_OK;
    }
    for (const struct entry_object *o = v->objects; o != NULL; o = o->next) {
        if (o->is_new) {
            TRY(entry_destroy(v, o));
            TRY(buf_append(&ids, bytes_of(o->stored.object_id, ID_SIZE), v->created * ID_SIZE));
        }
    }
    r->outcome = "what was stored is deleted again; 'ringkeep key purge' erases it";
    TRY(named_discard(&store, buf_bytes(&ids)));
    r->outcome = NOTHING_STORED;
    return ERR_OK;
}

static void explain(const struct run *r, enum err e)
{
    char cause[LIMIT_ERROR_TEXT];
    if (r->change->view->created == 0 || r->outcome == NULL ||
        (r->staged && e == ERR_UNKNOWN_OUTCOME)) {
        return;
    }
    const bool keeps_text = client_text_states_cause(e) || err_class_of(e) == ERR_CLASS_RETRY;
    if (!keeps_text && client_text_get()[0] != '\0') { /* the member's advice says more */
        entry_note(r->change->view, "%s", r->outcome);
        return;
    }
    (void)snprintf(cause, sizeof cause, "%s", keeps_text ? client_text_get() : err_text(e));
    client_text_set("%s%s%s", cause, cause[0] != '\0' ? "; " : "", r->outcome);
}

static bool take_handle(void *stored, const struct ringkeep_object *o)
{
    ((struct ringkeep_object *)stored)->handle = o->handle;
    return true;
}

/* Staged objects get their handles with the commit. The change stands even if this fails. */
static void read_handles(const struct entry_view *v)
{
    int e = ERR_OK;
    for (struct entry_object *o = v->objects; o != NULL && e == ERR_OK; o = o->next) {
        if (o->is_new) {
            e = ringkeep_find_object(v->store->client, v->store->keyring_id, o->stored.object_id,
                                     take_handle, &o->stored);
        }
    }
}

enum err entry_change_run(const struct entry_store *s, const struct entry_change *change)
{
    struct run r = { .change = change, .store = *s };
    const struct transaction t = { .store = store_of(s),
                                   .build = build,
                                   .undo = undo,
                                   .arg = &r,
                                   .objects = change->objects,
                                   .if_large = TRANSACTION_SINGLY };
    r.store.note = keep_note;
    r.store.note_arg = &r.notes;
    enum err e = transaction_run(&t);
    const unsigned attempts = transaction_is_staging(&t.store) ? 1 : LIMIT_CLAIM_ATTEMPTS;
    for (unsigned i = 1; i < attempts && e == ERR_CONFLICT && r.staged; i++) {
        e = transaction_run(&t);
    }
    change->view->store = s;
    const char *notes = (const char *)r.notes.data;
    for (size_t at = 0; at < r.notes.size && (e == ERR_OK || !r.built);
         at += strlen(notes + at) + 1) {
        entry_note(change->view, "%s", notes + at);
    }
    buf_drop(&r.notes);
    if (e == ERR_CONFLICT) {
        e = entry_refuse_contested();
    }
    if (e != ERR_OK) {
        explain(&r, e);
    } else if (r.staged && s->each != NULL) {
        read_handles(change->view);
    }
    return e;
}
