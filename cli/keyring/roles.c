/* SPDX-License-Identifier: Apache-2.0 */
/* Commands for a keyring's roles: change a password, and create, reset, remove or list roles. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "client/include/ringkeep.h"
#include "cli/operations.h"
#include "client/route.h"
#include "cli/internal.h"
#include "cli/attempts.h"
#include "proto/role.h"

#define ROLE_ROWS 8u

static unsigned flags_of(const struct cli *s)
{
    if (s->options.end_sessions) {
        return RINGKEEP_END_SESSIONS;
    }
    return 0;
}

/* Returns true if the keyring still has its initial password, and so cannot hold keys yet. */
static bool is_unused(struct ringkeep_client *c, const uint8_t id[ID_SIZE])
{
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*slots));
    size_t count = 0;
    bool unused = false;
    if (slots != NULL && ringkeep_slots(c, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, &count) == ERR_OK) {
        for (size_t i = 0; i < count && i < LIMIT_ASSIGNMENTS_PER_CLIENT; i++) {
            unused = unused || (memcmp(slots[i].keyring_id, id, ID_SIZE) == 0 && !slots[i].active);
        }
    }
    free(slots);
    return unused;
}

static bool note_object(void *arg, const struct ringkeep_object *o)
{
    (void)o;
    *(bool *)arg = true;
    return false;
}

/* Returns true if the keyring is known to be empty. The KRSO cannot tell, because it does not see
 * private objects. */
static bool is_empty(struct ringkeep_client *c,
                     const uint8_t id[ID_SIZE],
                     unsigned role,
                     const struct cli_password *p)
{
    bool found = false;
    return role != ROLE_KRSO && ringkeep_login(c, id, role, p->data, p->size) == ERR_OK &&
           ringkeep_list(c, id, false, note_object, &found) == ERR_OK && !found;
}

enum err operation_change_password(struct cli *s,
                                   struct ringkeep_client *c,
                                   const uint8_t id[ID_SIZE],
                                   const struct role_change *change)
{
    const struct cli_password *present = change->present, *next = change->next;
    const enum err e = (enum err)ringkeep_change_password(
        c, id, change->role, present->data, present->size, next->data, next->size, flags_of(s));
    if (e == ERR_REFUSED) {
        return cli_error(s, e,
                         "cannot change the password of keyring %s: the new password must differ "
                         "from the current one, and from those of the other roles",
                         change->keyring);
    }
    if (e != ERR_OK) {
        return attempts_fail(s, c, id, change->role, e, "password");
    }
    return ERR_OK;
}

enum err cli_keyring_password(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED before = { .size = 0 };
    PASSWORD_SCOPED after = { .size = 0 };
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(client_use_role(s, ROLE_KRCO, &role));
    TRY(client_use_open(s, &c));
    if (s->options.role == NULL) {
        role = client_user_role(c);
    }
    TRY(client_use_keyring(s, c, s->argument[0], id));
    TRY(password_get(s, "", "Current keyring password", false, &before));
    TRY(password_get(s, "new", "keyring password", true, &after));
    const bool unused = is_unused(c, id);
    TRY(operation_change_password(s, c, id,
                                  &(struct role_change){ s->argument[0], role, &before, &after }));
    const bool has_keys = !unused && !is_empty(c, id, role, &after);
    if (has_keys && role != ROLE_KRSO) {
        cli_note(s, "restart the running applications that use this password, or their next login "
                    "fails; 'ringkeep app rotate' changes it without an outage");
    }
    if (has_keys) {
        cli_note(s,
                 "existing keys stay at risk from anyone who has both the old password and a copy "
                 "of the cluster's data; if that password was compromised, create a new keyring");
    }
    return output_ok(s);
}

/* Logs in as the role that manages `role`: the KRSO for the KRCO, and otherwise the KRCO. */
static enum err login_above(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            unsigned role,
                            struct cli_password *p)
{
    const unsigned above = role == ROLE_KRCO ? ROLE_KRSO : ROLE_KRCO;
    const char *prompt = above == ROLE_KRSO ? "KRSO password" : "KRCO password";
    TRY(password_get(s, "", prompt, false, p));
    return client_use_password(s, c, id, above, p);
}

static enum err take_role(struct cli *s, unsigned min_role, unsigned *role)
{
    *role = role_find(s->argument[1]);
    REQUIRE(*role >= min_role && *role <= ROLE_CU,
            cli_error(s, ERR_USAGE, "invalid role '%s'; use %slco or cu", s->argument[1],
                      min_role == ROLE_KRCO ? "krco, " : ""));
    return ERR_OK;
}

enum err cli_role_set(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED officer = { .size = 0 }, fresh = { .size = 0 };
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(take_role(s, ROLE_KRCO, &role));
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    TRY(login_above(s, c, id, role, &officer));
    TRY(password_get(s, "new", "initial password of the role", true, &fresh));
    enum err e = ERR_REFUSED;
    if (role == ROLE_KRCO || !password_same(&officer, &fresh)) {
        e = (enum err)ringkeep_set_role(c, id, role, fresh.data, fresh.size, flags_of(s));
    }
    if (e == ERR_REFUSED && role != ROLE_KRCO) {
        return cli_error(s, e,
                         "another role of keyring %s has this password; give the role %s its own",
                         s->argument[0], role_name(role));
    }
    TRY(cli_checked_as(s, e, "role set"));
    return output_ok(s);
}

static enum err preview_remove(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t id[ID_SIZE],
                               unsigned role)
{
    struct ringkeep_role row[ROLE_ROWS];
    size_t count = 0;
    const enum err e = (enum err)ringkeep_roles(c, id, row, ROLE_ROWS, &count);
    for (size_t i = 0; e == ERR_OK && i < count && i < ROLE_ROWS; i++) {
        if (row[i].role == role) {
            return output_preview(s, "remove the role %s of keyring %s and end all its sessions",
                                  role_name(role), s->argument[0]);
        }
    }
    return client_use_fail(s, e == ERR_OK ? ERR_NOTFOUND : e, "role remove");
}

enum err cli_role_remove(struct cli *s)
{
    PASSWORD_SCOPED officer = { .size = 0 };
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(take_role(s, ROLE_LCO, &role));
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    if (s->options.dry_run) {
        return preview_remove(s, c, id, role);
    }
    TRY(login_above(s, c, id, role, &officer));
    TRY(cli_checked_as(s, ringkeep_remove_role(c, id, role), "role remove"));
    return output_ok(s);
}

static const char *state_of(const struct ringkeep_role *r)
{
    if (r->locked) {
        return "locked";
    }
    if (r->wait_s > 0) {
        return "waits";
    }
    if (r->must_change) {
        return "must change its password";
    }
    return "ready";
}

static void show_text(struct cli *s, const struct ringkeep_role *r)
{
    output_text(s, "%-5s %-25s tries left %-3u wait %llu s%s\n", role_name(r->role), state_of(r),
                r->tries_left, (unsigned long long)r->wait_s, r->resettable ? "" : "  no reset");
}

#define ROLE_COLUMNS "%-4s  %-24s  %-13s  %-8s  %s\n"

static void show_on_terminal(struct cli *s, const struct ringkeep_role *r)
{
    char attempts[16], wait[24];
    (void)snprintf(attempts, sizeof(attempts), "%u", r->tries_left);
    (void)snprintf(wait, sizeof(wait), "%llu", (unsigned long long)r->wait_s);
    (void)fprintf(s->out, ROLE_COLUMNS, role_name(r->role),
                  !r->locked && r->wait_s > 0 ? "delayed" : state_of(r), attempts, wait,
                  r->resettable ? "possible" : "no reset");
}

static json_t *row_json(const struct ringkeep_role *r)
{
    return json_pack("{ss ss sb sb sb si sI}", "role", role_name(r->role), "state", state_of(r),
                     "must_change", r->must_change, "locked", r->locked, "resettable",
                     r->resettable, "tries_left", (int)r->tries_left, "wait_s",
                     (json_int_t)r->wait_s);
}

enum err cli_keyring_roles_as_client(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_role row[ROLE_ROWS];
    uint8_t id[ID_SIZE];
    size_t count = 0;
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    TRY(cli_checked(s, ringkeep_roles(c, id, row, ROLE_ROWS, &count)));
    const bool terminal = output_is_terminal(s);
    if (terminal) {
        (void)fprintf(s->out, ROLE_COLUMNS, "ROLE", "STATE", "ATTEMPTS LEFT", "WAIT (S)", "RESET");
    }
    json_t *rows = json_array();
    for (size_t i = 0; i < count && i < ROLE_ROWS; i++) {
        (void)json_array_append_new(rows, row_json(&row[i]));
        if (terminal) {
            show_on_terminal(s, &row[i]);
        } else {
            show_text(s, &row[i]);
        }
    }
    return output_values(s, "{so}", "rows", rows);
}
