/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a browser may supply passwords. The same code answers `console passwords`, which
 * the page sends before showing a password field, and checks a session's commands. */
#include "appliance/command/console_passwords.h"

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/task/core_port.h"
#include "proto/ped/quorum.h"
#include "proto/policy.h"
#include "proto/suite.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static bool is_query(const struct admin_request *r)
{
    return r->handler->run == admin_console_passwords;
}

static const struct admin_row *command_of(const struct admin_request *r)
{
    const char *name = NULL;
    if (is_query(r)) {
        name = admin_argument(r, "command");
    }
    const struct admin_row *row = NULL;
    if (name != NULL) {
        row = admin_listener_find(name);
    }
    if (row != NULL) {
        return row;
    }
    return r->row;
}

/* Reports or enforces the decision. An empty `reason` means that passwords are allowed. */
static void decide(struct admin_request *r, const char *reason, const char *text)
{
    if (is_query(r)) {
        admin_text(r, "reason", reason);
        admin_text(r, "text", text);
        admin_done(r);
    } else if (reason[0] != '\0') {
        admin_fail(r, ERR_POLICY, text);
    } else {
        r->handler->run(r);
    }
}

static bool takes_keyring_password(const struct admin_row *row)
{
    for (const struct answer_login *l = row->logins; l->purpose != NULL; l++) {
        if (l->role >= ROLE_KRSO) {
            return true;
        }
    }
    return false;
}

/* The keyring that the command logs in to, or NULL. */
static Ringkeep__KeyringRow *keyring_of(const struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__KeyringRow *row = NULL;
    uint8_t id[ID_SIZE];
    const bool found = takes_keyring_password(command_of(r)) &&
                       store_view_open(r->a->store, &view) == ERR_OK &&
                       admin_find_is_keyring(view, admin_argument(r, "keyring"), id) &&
                       query_keyring(view, id, &row) == ERR_OK;
    return found ? row : NULL;
}

static bool logs_in(const struct admin_request *r, unsigned role)
{
    const char *named = admin_argument(r, "role");
    if (role >= ROLE_KRSO && named != NULL) {
        return role == role_find(named);
    }
    for (const struct answer_login *l = command_of(r)->logins; l->purpose != NULL; l++) {
        if (l->role == role && !l->set) {
            return true;
        }
    }
    return false;
}

static void check_next_role(struct admin_request *r);

static void on_holders(void *arg, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK && core != NULL && core->number == PED_INACTIVE) {
        decide(arg, "quorum",
               "this role belongs to key holders: use the command line with --ped, or activate a "
               "keyring's role");
    } else {
        check_next_role(arg);
    }
}

/* Checks whether the command's next login role requires a PED. r->role is the last role checked. */
static void check_next_role(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = keyring_of(r);
    while (++r->role < (keyring != NULL ? ROLE_COUNT : ROLE_KRSO)) {
        struct core_request q = { .command = CORE_PED_HOLDERS, .number = r->role };
        if (keyring != NULL && r->role >= ROLE_KRSO) {
            q.section[CORE_IN(PED_HOLDERS, record)] = wire_bytes(keyring->record);
        }
        if (logs_in(r, r->role)) {
            task_core(&r->task, &q, on_holders);
            return;
        }
    }
    decide(r, "", "");
}

static void on_policies(struct admin_request *r, const struct core_reply *core)
{
    struct policy_set hsm, keyring;
    const bool has_keyring =
        policy_change_decode_set(core->section[CORE_OUT(POLICIES, effective)], &keyring) == ERR_OK;
    if (policy_change_decode_set(core->section[CORE_OUT(POLICIES, core)], &hsm) != ERR_OK ||
        hsm.value[POLICY_HSM_BROWSER_PASSWORDS] == 0) {
        decide(r, "policy",
               "HSM policy 61 (browser_passwords) is off on this member: use the command line");
    } else if (core_port_status(r->a->port)->suite == SUITE_REQUIRED) {
        decide(r, "hybrid",
               "this cluster requires suite 2, which browsers lack: use the command line");
    } else if (has_keyring && keyring.value[POLICY_FORCE_STC] != 0) {
        decide(r, "stc",
               "this keyring requires a secure trusted channel (policy 37): use the command line");
    } else if (is_query(r)) { /* for a real command, the core itself enforces PED roles */
        check_next_role(r);
    } else {
        decide(r, "", "");
    }
}

void console_passwords_admit(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = keyring_of(r);
    struct core_request q = { .command = CORE_POLICIES };
    if (keyring != NULL) {
        q.section[CORE_IN(POLICIES, record)] = wire_bytes(keyring->record);
    }
    admin_core(r, &q, NULL, on_policies);
}

void admin_console_passwords(struct admin_request *r)
{
    console_passwords_admit(r);
}
