/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `invite list` and `invite cancel`. Loop thread. */
#include <strings.h>

#include "appliance/command/handlers.h"
#include "appliance/command/invites.h"
#include "appliance/command/preview.h"
#include "proto/envelope.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static void on_listed(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct open_invites *all = r->state;
    if (!admin_require(r, e)) {
        return;
    }
    invites_drop_ended(all, core);
    for (unsigned i = 0; i < all->count; i++) {
        admin_row_begin(r);
        admin_text(r, "invite", all->invite[i].shown);
        admin_text(r, "creator", all->invite[i].creator);
        admin_number(r, "expires", all->invite[i].expiry);
        admin_row_end(r);
    }
    admin_done(r);
}

static void list(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct open_invites), NULL) != NULL) {
        invites_read(r, r->state, on_listed);
    }
}

void admin_invite_list(struct admin_request *r)
{
    admin_read_barrier(r, list);
}

static const struct open_invite *find(const struct open_invites *all, const char *shown)
{
    struct envelope_token token;
    char of_token[2 * INVITE_SHOWN + 1];
    if (shown != NULL && envelope_token_decode(shown, &token) == ERR_OK) {
        shown = hex_from(bytes_of(token.invite_id, INVITE_SHOWN), of_token);
    }
    envelope_token_wipe(&token);
    for (unsigned i = 0; shown != NULL && i < all->count; i++) {
        if (strcasecmp(all->invite[i].shown, shown) == 0) {
            return &all->invite[i];
        }
    }
    return NULL;
}

/* Cancelling spends the invite, so that only one of a cancellation and a join can succeed. */
static void on_found(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    Ringkeep__InviteSpend m = RINGKEEP__INVITE_SPEND__INIT;
    if (!admin_require(r, e)) {
        return;
    }
    invites_drop_ended(r->state, core);
    const struct open_invite *v = find(r->state, admin_argument(r, "invite"));
    if (v == NULL) {
        admin_fail(r, ERR_NOTFOUND,
                   "no open invite has this id: see ringkeep invite list; if it was used, ringkeep "
                   "member list shows the new member");
    } else if (r->dry_run) {
        admin_preview(r, "cancel invite %s", v->shown);
    } else {
        m.invite_id = wire_array(v->id, ID_SIZE);
        admin_propose(r, RINGKEEP__COMMAND__OP_INVITE_SPEND, &m, "cancelling the invite",
                      admin_done_when_visible);
    }
}

static void cancel(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct open_invites), NULL) != NULL) {
        invites_read(r, r->state, on_found);
    }
}

void admin_invite_cancel(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, cancel);
}

void admin_invite_cancel_preview(struct admin_request *r)
{
    cancel(r);
}
