/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the commands that set, use and remove this member's unseal key. Loop thread. */
#include "appliance/admin/unseal_key.h"

#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/step.h"
#include "appliance/periodic/periodic.h"
#include "appliance/state/unseal_key.h"
#include "appliance/task/core_port.h"
#include "proto/state.h"
#include "proto/unseal_key.h"
#include "proto/version.h"

#define IDS_TEXT (CORE_UNSEAL_KEYS * UNSEAL_KEY_ID_TEXT)

/* Lists the ids of the keys whose bits are set in `which`. */
static const char *ids_of(const struct core_status *s, unsigned which, char out[IDS_TEXT])
{
    out[0] = '\0';
    for (unsigned i = 0; i < CORE_UNSEAL_KEYS; i++) {
        const struct bytes id = bytes_of(s->unseal_key[i], UNSEAL_KEY_ID);
        size_t used = strlen(out);
        if ((which & 1u << i) == 0 || bytes_all_zero(id)) {
            continue;
        }
        if (used > 0) {
            out[used++] = ' ';
        }
        (void)hex_from(id, out + used);
    }
    return out;
}

void admin_put_unseal_key(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    const char *why = NULL;
    char ids[IDS_TEXT];
    admin_text(r, "unseal_key", ids_of(s, ~0u, ids));
    if (ids[0] != '\0' && s->state != CORE_AUTHORIZED && unseal_key_verdict(r->a, &why) != ERR_OK) {
        admin_text(r, "unseal_key_blocked", why);
    }
    if (s->unseal_key_due != 0) {
        admin_text(r, "unseal_key_due", ids_of(s, s->unseal_key_due, ids));
    }
    if (s->unsealed_by_key != 0) {
        admin_text(r, "unsealed_by_key", "yes");
    }
}

/* Puts the key's envelope into q. On error, fails the request and returns false. */
static bool take_key(struct admin_request *r, struct core_request *q)
{
    if (admin_envelope(r, "secret", &q->section[CORE_IN(UNSEAL_KEY_USE, challenge)],
                       &q->section[CORE_IN(UNSEAL_KEY_USE, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the unseal key's envelope is missing or has the wrong size");
        return false;
    }
    return true;
}

/* -- setting -- */

static void on_set(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_refresh(r, admin_done);
}

static void set(struct admin_request *r)
{
    struct core_request q = { .command = CORE_UNSEAL_KEY_SET, .handle = r->handle };
    if (take_key(r, &q)) {
        admin_core(r, &q, "setting the unseal key", on_set);
    }
}

void admin_unseal_key_set(struct admin_request *r)
{
    if (cluster_version(r->a->cluster) < COMMAND_WITH_UNSEAL_KEYS) {
        r->doing = "setting the unseal key";
        admin_fail(r, ERR_RELEASE, NULL);
        return;
    }
    admin_login(r, "co", ROLE_CO, set);
}

/* -- using -- */

static void used(struct admin_request *r)
{
    const bool authorized = core_port_status(r->a->port)->state == CORE_AUTHORIZED;
    admin_text(r, "state",
               state_member_text(authorized ? STATE_MEMBER_AUTHORIZED : STATE_MEMBER_SEALED));
    admin_put_fingerprint(r);
    if (authorized) {
        periodic_run(r->a->periodic);
    }
    admin_done(r);
}

static void on_used(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_refresh(r, used);
}

/* The core may have restarted since its last status, so it unseals only when told that it may. */
static void use(struct admin_request *r)
{
    const char *why = NULL;
    const enum err verdict = unseal_key_verdict(r->a, &why);
    struct core_request q = { .command = CORE_UNSEAL_KEY_USE, .number = verdict == ERR_OK };
    if (verdict != ERR_OK && core_port_status(r->a->port)->state != CORE_AUTHORIZED) {
        admin_fail(r, verdict, why);
    } else if (take_key(r, &q)) {
        admin_core(r, &q, "using the unseal key", on_used);
    }
}

void admin_unseal_key_use(struct admin_request *r)
{
    admin_refresh(r, use);
}

/* -- removing -- */

static void on_removed(struct admin_request *r, const struct core_reply *core)
{
    admin_number(r, "removed", core->number);
    if (core->number != 0) {
        admin_step(r, TODO("replace-unseal-key", NULL, RINGKEEP("setup", "--auto-unseal")),
                   "after an outage, this member now needs a peer or the CO; for a new key, ");
    }
    admin_refresh(r, admin_done);
}

void admin_unseal_key_remove(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_UNSEAL_KEY_REMOVE };
    admin_core(r, &q, "removing the unseal key", on_removed);
}

static void preview_removal(struct admin_request *r)
{
    char ids[IDS_TEXT];
    if (ids_of(core_port_status(r->a->port), ~0u, ids)[0] == '\0') {
        admin_preview(r, "change nothing, because this member has no unseal key");
    } else {
        admin_preview(
            r, "end the unseal key %s, so that only a peer or the CO can unseal this member", ids);
    }
}

void admin_unseal_key_remove_preview(struct admin_request *r)
{
    admin_refresh(r, preview_removal);
}
