/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `keyring batch`, which creates many keyrings under a single CO login. The CLI sends a few
 * dozen per request. As in `keyring create`, each has an id, a label and an initial password sealed
 * to that id, and is created atomically. Existing keyrings are skipped, so repeating the command
 * resumes it. Each password costs one scrypt run in the core, so only a few run at once, which
 * leaves capacity for logins. Loop thread. */
#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/keyring/keyring.h"
#include "appliance/state/new_record.h"
#include "appliance/task/capacity.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "proto/envelope.h"

#include <admin.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define KEYRINGS 64u                             /* maximum per request */
#define MAX_IN_FLIGHT (2 * LIMIT_SCRYPT_THREADS) /* keeps threads busy while results commit */

enum item_state { ITEM_PENDING, ITEM_CREATED, ITEM_EXISTS };

struct item {
    struct admin_request *r;
    const char *label; /* borrowed from the request, like `envelope` */
    const Ringkeep__AdminEnvelope *envelope;
    uint8_t id[ID_SIZE];
    enum item_state state;
};

struct batch {
    struct item item[KEYRINGS];
    unsigned count, next, running, made;
    unsigned identity; /* enum keymgr_identity */
    uint64_t keyrings; /* number of keyrings when the batch began */
    uint64_t index;    /* highest log index of the creations */
    struct first_policies policies;
    enum err error; /* the first error; it stops further creations */
};

/* -- completion -- */

static void reply_summary(struct admin_request *r)
{
    static const char *const texts[] = {
        [ITEM_PENDING] = "not made", [ITEM_CREATED] = "made", [ITEM_EXISTS] = "there already"
    };
    const struct batch *b = r->state;
    admin_number(r, "made", b->made);
    if (b->error != ERR_OK) {
        const char *advice = NULL;
        if (b->error == ERR_FULL) {
            advice = capacity_explain_command(r->a, "keyring create", NULL, false);
        } else if (b->error == ERR_POLICY) {
            advice = capacity_explain_keyring(r->a);
        }
        if (advice == NULL) {
            advice = appliance_advice(b->error);
        }
        admin_number(r, "error", b->error);
        admin_text(r, "trouble", advice != NULL ? advice : err_text(b->error));
    }
    for (unsigned i = 0; i < b->count; i++) {
        admin_row_begin(r);
        admin_text(r, "label", b->item[i].label);
        admin_hex(r, "keyring", bytes_of(b->item[i].id, ID_SIZE));
        admin_text(r, "state", texts[b->item[i].state]);
    }
    admin_row_end(r);
    admin_done(r);
}

static void create_next(struct admin_request *r);

/* Records the result for one keyring, and continues the batch. */
static void ended(struct item *i, enum err e)
{
    struct batch *b = i->r->state;
    b->running--;
    if (e != ERR_OK && b->error == ERR_OK) {
        b->error = e;
    }
    create_next(i->r);
}

/* -- one keyring --------------------------------------------------------------------- */

static void on_put(void *arg, enum err e, const struct outcome *outcome)
{
    struct item *i = arg;
    struct batch *b = i->r->state;
    if (e == ERR_OK) {
        if (outcome == NULL) {
            e = ERR_UNKNOWN_OUTCOME;
        } else {
            e = outcome->error;
        }
    }
    if (e == ERR_OK) {
        i->state = ITEM_CREATED;
        b->made++;
        if (outcome->index > b->index) {
            b->index = outcome->index;
        }
    }
    ended(i, e);
}

static enum err propose(struct item *i, const struct core_reply *core)
{
    const struct batch *b = i->r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    struct new_record record = { 0 };
    TRY(new_record_take(&record, core, 0));
    new_record_put(&record, &m);
    new_record_put_no_grace(b->policies.changes, cluster_version(i->r->a->cluster), &m);
    admin_keyring_fill(core->number, b->identity == KEYMGR_IDENTITY_SINGLE, i->label, &m);
    const enum err e =
        task_send(&i->r->task, NULL, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put, i);
    new_record_drop(&record);
    return e;
}

static void on_record(void *arg, enum err e, const struct core_reply *core)
{
    struct item *i = arg;
    if (e == ERR_OK) {
        if (core == NULL) {
            e = ERR_PROTOCOL;
        } else {
            e = propose(i, core);
        }
    }
    if (e != ERR_OK) {
        ended(i, e);
    }
}

static enum err begin(struct item *i)
{
    const struct batch *b = i->r->state;
    uint8_t total[8]; /* for HSM policy 33; includes earlier keyrings of this batch */
    struct core_request q = { .command = CORE_KEYRING_CREATE,
                              .handle = i->r->handle,
                              .number = b->identity };
    put_u64(total, b->keyrings + b->made + b->running);
    q.section[CORE_IN(KEYRING_CREATE, keyring_id)] = bytes_of(i->id, ID_SIZE);
    q.section[CORE_IN(KEYRING_CREATE, challenge)] = wire_bytes(i->envelope->challenge);
    q.section[CORE_IN(KEYRING_CREATE, envelope)] = wire_bytes(i->envelope->envelope);
    q.section[CORE_IN(KEYRING_CREATE, policies)] = b->policies.changes;
    q.section[CORE_IN(KEYRING_CREATE, keyring_count)] = bytes_of(total, sizeof total);
    return task_ask(&i->r->task, &q, on_record, i);
}

/* -- the batch -- */

static void create_next(struct admin_request *r)
{
    struct batch *b = r->state;
    while (b->error == ERR_OK && b->next < b->count && b->running < MAX_IN_FLIGHT) {
        struct item *i = &b->item[b->next++];
        if (i->state == ITEM_PENDING) {
            b->error = begin(i);
            if (b->error == ERR_OK) {
                b->running++;
            }
        }
    }
    if (b->running > 0) {
        return;
    }
    if (b->made > 0) {
        admin_visible(r, b->index, reply_summary);
    } else {
        reply_summary(r);
    }
}

static void check_and_begin(struct admin_request *r)
{
    struct batch *b = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t id[ID_SIZE];
    if (!admin_keyring_add_grace(r, b->policies.changes, &b->policies) ||
        !admin_view(r, &view, NULL)) {
        return;
    }
    b->keyrings = store_count(view, STORE_KEYRINGS);
    for (unsigned i = 0; i < b->count; i++) {
        if (query_keyring_by_label(view, b->item[i].label, id) == ERR_OK) {
            memcpy(b->item[i].id, id, ID_SIZE);
            b->item[i].state = ITEM_EXISTS;
        }
    }
    create_next(r);
}

/* Pairs the `keyring` arguments (label and id) with the `password` envelopes, in order. */
static bool parse_items(struct admin_request *r, struct batch *b)
{
    const Ringkeep__AdminRequest *m = r->message;
    unsigned sealed = 0;
    for (size_t i = 0; i < m->n_arguments; i++) {
        const Ringkeep__AdminArgument *a = m->arguments[i];
        struct item *item = &b->item[b->count];
        if (strcmp(a->name, "keyring") != 0) {
            continue;
        }
        if (b->count == KEYRINGS || a->text == NULL || a->text[0] == '\0' ||
            strlen(a->text) > LIMIT_LABEL || !a->has_data || a->data.len != ID_SIZE) {
            return false;
        }
        *item = (struct item){ .r = r, .label = a->text };
        memcpy(item->id, a->data.data, ID_SIZE);
        b->count++;
    }
    for (size_t i = 0; i < m->n_envelopes; i++) {
        const Ringkeep__AdminEnvelope *e = m->envelopes[i];
        if (strcmp(e->purpose, "password") == 0 && sealed < b->count &&
            e->challenge.len == ID_SIZE && envelope_pin_fits(e->envelope.len)) {
            b->item[sealed++].envelope = e;
        }
    }
    return b->count > 0 && sealed == b->count;
}

void admin_keyring_batch(struct admin_request *r)
{
    struct batch *b = admin_state(r, sizeof *b, NULL);
    if (b == NULL) {
        return;
    }
    if (!parse_items(r, b) || !admin_keyring_identity(r, &b->identity)) {
        admin_fail(r, ERR_USAGE,
                   "each keyring requires a label of 1 to 32 characters, an id and an initial "
                   "password; at most 64 per request");
        return;
    }
    (void)admin_argument_data(r, "policies", &b->policies.changes);
    admin_act(r, "co", ROLE_CO, check_and_begin);
}
