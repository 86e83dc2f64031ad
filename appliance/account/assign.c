/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `keyring assign` for one or many clients under a single PO login. Each client succeeds or
 * fails independently. An existing assignment is not an error, so the same list can be submitted
 * again. Loop thread. */
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define CLIENTS 1000u     /* maximum per request */
#define MAX_IN_FLIGHT 64u /* concurrent proposals */
#define MAX_LISTED 100u   /* failed clients listed in the reply */

struct item {
    struct admin_request *r;
    char name[2 * X509_SPKI_HASH + 1]; /* the client's name, or its key hash in hex */
    uint8_t spki_hash[X509_SPKI_HASH];
    enum err error;
};
struct many {
    uint8_t keyring_id[ID_SIZE];
    struct item item[CLIENTS];
    unsigned role; /* to record, or 0 */
    unsigned count, next, running;
    uint64_t index; /* highest log index of the assignments */
};

/* -- one client -- */

static void one_done(struct admin_request *r)
{
    const struct many *m = r->state;
    admin_hex(r, "keyring", bytes_of(m->keyring_id, ID_SIZE));
    admin_hex(r, "client", bytes_of(m->item[0].spki_hash, X509_SPKI_HASH));
    admin_done(r);
}

static void on_one(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, one_done);
}

static void fill(const struct many *m, const struct item *i, Ringkeep__Assign *out)
{
    out->keyring_id = wire_array(m->keyring_id, ID_SIZE);
    out->has_role = m->role != 0;
    out->role = m->role;
    out->spki_hash = wire_array(i->spki_hash, X509_SPKI_HASH);
}

/* Runs after a barrier, so that the lookups see a client or keyring that was just created. */
static void assign_one(struct admin_request *r)
{
    struct many *m = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__Assign message = RINGKEEP__ASSIGN__INIT;
    if (admin_view(r, &view, NULL) && admin_find_keyring(r, view, m->keyring_id) &&
        admin_find_client(r, view, m->item[0].spki_hash)) {
        fill(m, &m->item[0], &message);
        admin_propose(r, RINGKEEP__COMMAND__OP_ASSIGN, &message, "saving the assignment", on_one);
    }
}

/* -- many clients -- */

static void reply_summary(struct admin_request *r)
{
    const struct many *m = r->state;
    unsigned done = 0, existing = 0, named = 0;
    for (unsigned i = 0; i < m->count; i++) {
        const enum err e = m->item[i].error;
        if (e == ERR_OK) {
            done++;
        }
        if (e == ERR_EXISTS) {
            existing++;
        }
        if (e != ERR_OK && e != ERR_EXISTS && named++ < MAX_LISTED) {
            admin_row_begin(r);
            admin_text(r, "client", m->item[i].name);
            admin_text(r, "trouble", e == ERR_NOTFOUND ? "no such client" : err_text(e));
        }
    }
    admin_row_end(r);
    admin_hex(r, "keyring", bytes_of(m->keyring_id, ID_SIZE));
    admin_number(r, "assigned", done);
    admin_number(r, "there_already", existing);
    admin_number(r, "not_assigned", m->count - done - existing);
    admin_done(r);
}

static void propose_next(struct admin_request *r);

static void on_many(void *arg, enum err e, const struct outcome *outcome)
{
    struct item *i = arg;
    struct many *m = i->r->state;
    if (e != ERR_OK) {
        i->error = e;
    } else if (outcome == NULL) {
        i->error = ERR_UNKNOWN_OUTCOME;
    } else {
        i->error = outcome->error;
    }
    if (outcome != NULL && outcome->index > m->index) {
        m->index = outcome->index;
    }
    m->running--;
    propose_next(i->r);
}

static void propose_next(struct admin_request *r)
{
    struct many *m = r->state;
    while (m->next < m->count && m->running < MAX_IN_FLIGHT) {
        struct item *i = &m->item[m->next++];
        Ringkeep__Assign message = RINGKEEP__ASSIGN__INIT;
        if (i->error == ERR_OK) {
            fill(m, i, &message);
            i->error =
                task_send(&r->task, NULL, RINGKEEP__COMMAND__OP_ASSIGN, &message, on_many, i);
            if (i->error == ERR_OK) {
                m->running++;
            }
        }
    }
    if (m->running == 0) {
        admin_visible(r, m->index, reply_summary);
    }
}

static void find(const struct store_view *view, struct item *i)
{
    if (admin_find_is_client(view, i->name, i->spki_hash)) {
        i->error = ERR_OK;
    } else {
        i->error = ERR_NOTFOUND;
    }
}

static void assign_many(struct admin_request *r)
{
    struct many *m = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, m->keyring_id)) {
        return;
    }
    for (unsigned i = 0; i < m->count; i++) {
        find(view, &m->item[i]);
    }
    propose_next(r);
}

/* Parses one client name per line. Returns false for no names, too many, or an overlong one. */
static bool parse_names(struct admin_request *r, struct many *m, const char *at)
{
    while (*at != '\0') {
        const size_t size = strcspn(at, "\n");
        struct item *i = &m->item[m->count];
        if (size >= sizeof i->name || (size > 0 && m->count == CLIENTS)) {
            return false;
        }
        if (size > 0) {
            *i = (struct item){ .r = r };
            memcpy(i->name, at, size);
            m->count++;
        }
        at += size + (at[size] == '\n' ? 1 : 0);
    }
    return m->count > 0;
}

void admin_keyring_assign(struct admin_request *r)
{
    const char *clients = admin_argument(r, "clients");
    struct many *m = admin_state(r, sizeof *m, NULL);
    if (m == NULL || !admin_find_app_role(r, &m->role)) {
        return;
    }
    if (clients == NULL) {
        admin_act(r, "po", ROLE_PO, assign_one);
    } else if (admin_argument(r, "client") != NULL) {
        admin_fail(r, ERR_USAGE, "give either 'client' or 'clients', not both");
    } else if (!parse_names(r, m, clients)) {
        admin_fail(r, ERR_USAGE,
                   "clients must list one client name per line, at most 1000 per request");
    } else {
        admin_act(r, "po", ROLE_PO, assign_many);
    }
}
