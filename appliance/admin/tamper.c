/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `tamper show` and `tamper clear`. Loop thread. */
#include "appliance/state/tamper.h"

#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/command/step.h"
#include "keyring/store/query.h"
#include "proto/role.h"
#include "proto/state.h"

#include <command.pb-c.h>

static enum err put_marked(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    struct admin_request *r = arg;
    (void)key;
    if (m->tamper_s != 0) {
        admin_row_begin(r);
        admin_text(r, "member", m->name);
        admin_number(r, "tampered_at", m->tamper_s);
        admin_row_end(r);
    }
    return ERR_OK;
}

static void show(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    const struct tamper_state *t = r->state;
    enum err e = ERR_OK;
    admin_text(r, "tamper", t->name);
    if (t->event.time_s != 0) {
        admin_number(r, "tampered_at", t->event.time_s);
    }
    if (t->event.text[0] != '\0') {
        admin_text(r, "event", t->event.text);
    }
    if (t->next != NULL) {
        admin_step(r, TODO("clear-tamper", t->name, t->command), "%s", t->next);
    }
    if (cluster_is_member(r->a->cluster)) {
        admin_text(r, "current", cluster_is_confirmed(r->a->cluster) ? "yes" : "no");
        e = store_view_open(r->a->store, &view);
        if (e == ERR_OK) {
            e = query_each_member(view, bytes_of(NULL, 0), put_marked, r);
        }
    }
    admin_finish(r, e);
}

static void on_reason(struct admin_request *r, const struct core_reply *core)
{
    struct tamper_state *t = r->state;
    const struct bytes reason = core->section[CORE_OUT(TAMPER_SHOW, reason)];
    if (reason.size > 0 && reason.size < sizeof t->event.text) {
        memcpy(t->event.text, reason.data, reason.size);
    }
    show(r);
}

static void on_refreshed(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_TAMPER_SHOW };
    struct tamper_state *t = r->state;
    tamper_state_now(r->a, t);
    if (t->event.op == 0 && t->event.time_s != 0) {
        admin_core(r, &q, "reading the tamper event", on_reason);
    } else {
        show(r);
    }
}

void admin_tamper_show(struct admin_request *r)
{
    struct tamper_state *t = admin_state(r, sizeof *t, NULL);
    if (t == NULL) {
        return;
    }
    tamper_state_now(r->a, t);
    if (t->event.op != 0) { /* the core is down */
        show(r);
    } else {
        admin_refresh(r, on_refreshed);
    }
}

static void on_cleared(struct admin_request *r, const struct core_reply *core)
{
    admin_text(r, "tamper",
               state_tamper_text(core->number != 0 ? STATE_TAMPER_CLEARED : STATE_TAMPER_NONE));
    if (core->number != 0 && cluster_is_member(r->a->cluster)) {
        admin_step(r, TODO("unseal", NULL, RINGKEEP("cluster", "unseal")),
                   "unless a peer unseals this member within a few seconds, ");
    }
    admin_refresh(r, admin_done);
}

static void clear(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_TAMPER_CLEAR, .handle = r->handle };
    admin_core(r, &q, "clearing the tamper event", on_cleared);
}

void admin_tamper_clear(struct admin_request *r)
{
    admin_login(r, "so", ROLE_HSM_SO, clear);
}
