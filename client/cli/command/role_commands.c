/* SPDX-License-Identifier: Apache-2.0 */
/* Roles of a keyring through libringkeep: passwords changed, roles made, reset,
 * removed, listed. */
#include <string.h>

#include <jansson.h>

#include "client/ringkeep.h"
#include "client/cli/internal.h"
#include "client/cli/attempts.h"
#include "proto/role.h"

#define ROLE_ROWS 8u

static unsigned flags_of(const struct cli *s)
{
    return s->options.end_sessions ? RINGKEEP_END_SESSIONS : 0;
}

enum err cli_keyring_passwd(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED before = { .size = 0 };
    PASSWORD_SCOPED after = { .size = 0 };
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(client_use_role(s, ROLE_KRCO, &role));
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    TRY(password_get(s, "", "present keyring password", false, &before));
    TRY(password_get(s, "new", "keyring password", true, &after));
    const enum err e = (enum err)ringkeep_change_password(c, id, role, before.data, before.size,
                                                          after.data, after.size, flags_of(s));
    if (e == ERR_REFUSED) {
        return cli_error(s, e, "password: %s; the new one must be another one than the present",
                         err_text(e));
    }
    if (e != ERR_OK) {
        return attempts_fail(s, c, id, role, e, "password");
    }
    (void)fprintf(s->err, "ringkeep: keys made before this change stay at risk where others knew "
                          "the old password and have a "
                          "copy of the cluster's data; only a new keyring cures that\n");
    client_use_ok(s);
    return ERR_OK;
}

/* Who may set or remove this role. */
static enum err login_above(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            unsigned role)
{
    PASSWORD_SCOPED p = { .size = 0 };
    const unsigned above = role == ROLE_KRCO ? ROLE_KRSO : ROLE_KRCO;
    TRY(password_get(s, "", above == ROLE_KRSO ? "KRSO password" : "KRCO password", false, &p));
    const enum err e = (enum err)ringkeep_login(c, id, above, p.data, p.size);
    return e == ERR_OK ? e : attempts_fail(s, c, id, above, e, "login");
}

static enum err take_role(struct cli *s, unsigned least, unsigned *role)
{
    *role = role_find(s->argument[1]);
    return *role >= least && *role <= ROLE_CU
               ? ERR_OK
               : cli_error(s, ERR_USAGE, "'%s': give %slco or cu", s->argument[1],
                           least == ROLE_KRCO ? "krco, " : "");
}

enum err cli_role_set(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED fresh = { .size = 0 };
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(take_role(s, ROLE_KRCO, &role));
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    TRY(login_above(s, c, id, role));
    TRY(password_get(s, "new", "first password of the role", true, &fresh));
    const enum err e =
        (enum err)ringkeep_set_role(c, id, role, fresh.data, fresh.size, flags_of(s));
    if (e != ERR_OK) {
        return client_use_fail(s, e, "role set");
    }
    client_use_ok(s);
    return ERR_OK;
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
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    unsigned role = 0;
    TRY(take_role(s, ROLE_LCO, &role));
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    if (s->options.dry_run) {
        return preview_remove(s, c, id, role);
    }
    TRY(login_above(s, c, id, role));
    const enum err e = (enum err)ringkeep_remove_role(c, id, role);
    if (e != ERR_OK) {
        return client_use_fail(s, e, "role remove");
    }
    client_use_ok(s);
    return ERR_OK;
}

static const char *state_of(const struct ringkeep_role *r)
{
    return r->locked        ? "locked"
           : r->wait_s > 0  ? "waits"
           : r->must_change ? "must change its password"
                            : "ready";
}

static void show_text(struct cli *s, const struct ringkeep_role *r)
{
    (void)fprintf(s->out, "%-5s %-25s tries left %-3u wait %llu s%s\n", role_name(r->role),
                  state_of(r), r->tries_left, (unsigned long long)r->wait_s,
                  r->resettable ? "" : "  no reset");
}

static json_t *row_json(const struct ringkeep_role *r)
{
    return json_pack("{ss ss sb sb sb si sI}", "role", role_name(r->role), "state", state_of(r),
                     "must_change", r->must_change, "locked", r->locked, "resettable",
                     r->resettable, "tries_left", (int)r->tries_left, "wait_s",
                     (json_int_t)r->wait_s);
}

enum err cli_role_list(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_role row[ROLE_ROWS];
    uint8_t id[ID_SIZE];
    size_t count = 0;
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[0], id));
    const enum err e = (enum err)ringkeep_roles(c, id, row, ROLE_ROWS, &count);
    if (e != ERR_OK) {
        return client_use_fail(s, e, "role list");
    }
    json_t *rows = json_array();
    for (size_t i = 0; i < count && i < ROLE_ROWS; i++) {
        (void)json_array_append_new(rows, row_json(&row[i]));
        if (!s->options.json) {
            show_text(s, &row[i]);
        }
    }
    if (s->options.json) {
        output_json(s, json_pack("{sb so}", "ok", 1, "rows", rows));
    } else {
        json_decref(rows);
    }
    return ERR_OK;
}
