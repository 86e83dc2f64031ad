/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the recovery kit on the temporary member of a drill, so that a wrong password costs the
 * real cluster no attempt. The HSM SO's is left out, because a restore sets a new one. */
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include <admin.pb-c.h>

#include "host/kit.h"
#include "cli/backup/drill.h"
#include "cli/ped/ped.h"
#include "cli/secrets_file.h"
#include "proto/role.h"
#include "proto/state.h"
#include "proto/status.h"

struct attempt {
    const char *name;              /* as the kit names the secret */
    unsigned role;                 /* 0 for the cluster secret */
    const char *keyring;           /* its id in hex, for a keyring's role */
    const struct cli_password *so; /* for the cluster secret */
};

static enum err build_request(struct cli *s,
                              const struct attempt *a,
                              const struct cli_password *p,
                              struct cli_request *l)
{
    cli_request_text(l, "role", a->role == 0 ? "domain" : role_name(a->role));
    cli_request_text(l, "keyring", a->keyring);
    if (a->role == 0) {
        TRY(cli_request_seal(s, l, "so", ROLE_HSM_SO, false, a->so));
    }
    return cli_request_seal(s, l, "password", a->role, a->role == 0, p);
}

/* A refusal is only noted, so that one drill finds every wrong secret. */
static enum err try_secret(struct cli *s,
                           const struct attempt *a,
                           const struct cli_password *p,
                           struct drill_kit *kit)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct admin_link link = cli_link(s);
    uint8_t id[ID_SIZE];
    char text[256];
    TRY(cli_request_begin(s, &l, "backup try"));
    link.refused = NULL; /* drill_try_kit names all of them */
    l.new_core = true;
    if (a->keyring != NULL) {
        TRY(hex_to(a->keyring, id, ID_SIZE));
        l.keyring_id = id;
    }
    TRY(build_request(s, a, p, &l));
    const enum err e = admin_link_ask(&link, &l.m, &r);
    if (e == ERR_PIN_MUST_CHANGE && a->keyring != NULL) {
        backup_names_add(&kit->skipped, a->name); /* a login does not compare a first password */
        return ERR_OK;
    }
    if (e == ERR_OK) {
        backup_names_add(&kit->proved, a->name);
        return ERR_OK;
    }
    REQUIRE(r.reply != NULL, cli_report(s, e, &link.failure));
    (void)snprintf(text, sizeof text, "%.128s (%s)", a->name,
                   e == ERR_PIN_INCORRECT || e == ERR_KEY_AUTH ? "wrong" : err_text(e));
    backup_names_add(&kit->failed, text);
    return ERR_OK;
}

/* A restore ends activations, so no password opens a role that has key holders. */
static bool has_holders(struct cli *s, const struct attempt *a)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    const char *const argument[] = { role_name(a->role), a->keyring };
    const struct admin_call call = { .command = "ped holders",
                                     .argument = argument,
                                     .argument_count = a->keyring != NULL ? 2 : 1 };
    return admin_call(&link, &call, &r) == ERR_OK && admin_socket_data(&r, "quorum").size > 0;
}

static enum err read_list(struct cli *s, const char *command, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_query(&link, command, NULL, r), &link.failure);
}

/* -- the secrets file ------------------------------------------------------------------------ */

static enum err try_line(struct cli *s, const struct attempt *a, bool exists, struct drill_kit *kit)
{
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(secrets_file_get(s, a->name, &p));
    if (!exists && p.size == 0) {
        return ERR_OK;
    }
    if (!exists || (a->role != 0 && has_holders(s, a))) {
        backup_names_add(&kit->skipped, a->name);
        return ERR_OK;
    }
    if (p.size == 0) {
        backup_names_add(&kit->missing, a->name);
        return ERR_OK;
    }
    return try_secret(s, a, &p, kit);
}

static enum err try_officers(struct cli *s, struct drill_kit *kit)
{
    REPLY_SCOPED r = { 0 };
    TRY(read_list(s, "hsm roles", &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const char *name = status_row_text(r.reply->rows[i], "role");
        const struct attempt a = { .name = name, .role = role_find(name) };
        if (a.role > ROLE_HSM_SO) {
            TRY(try_line(s, &a, !status_row_is(r.reply->rows[i], "state", "not made"), kit));
        }
    }
    return ERR_OK;
}

/* -- the keyrings' password files ------------------------------------------------------------ */

static enum err try_file(struct cli *s,
                         const struct attempt *a,
                         const char *path,
                         struct drill_kit *kit)
{
    PASSWORD_SCOPED p = { .size = 0 };
    if (has_holders(s, a)) {
        backup_names_add(&kit->skipped, a->name);
        return ERR_OK;
    }
    TRY(password_read_file(s, path, &p));
    return try_secret(s, a, &p, kit);
}

static enum err try_keyring(struct cli *s,
                            const char *directory,
                            const Ringkeep__AdminRow *row,
                            struct drill_kit *kit)
{
    const char *label = status_row_text(row, "label");
    const struct attempt officer = { .role = ROLE_KRCO,
                                     .keyring = status_row_text(row, "keyring") };
    bool has_officer = false;
    for (unsigned role = ROLE_KRSO; role < ROLE_COUNT; role++) {
        char path[PATH_MAX];
        if (kit_password_path(directory, label, role_name(role), path) != ERR_OK ||
            (access(path, F_OK) != 0 && errno == ENOENT)) {
            continue;
        }
        const struct attempt a = { .name = strrchr(path, '/') + 1,
                                   .role = role,
                                   .keyring = officer.keyring };
        has_officer = has_officer || role == ROLE_KRCO;
        TRY(try_file(s, &a, path, kit));
    }
    if (!has_officer && !has_holders(s, &officer)) {
        backup_names_add(&kit->keyrings, label);
    }
    return ERR_OK;
}

static enum err try_keyrings(struct cli *s, struct drill_kit *kit)
{
    REPLY_SCOPED r = { 0 };
    char secrets[PATH_MAX];
    (void)snprintf(secrets, sizeof secrets, "%s", s->options.secrets);
    const char *directory = dirname(secrets);
    TRY(read_list(s, "keyring list", &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = r.reply->rows[i];
        if (state_keyring_of(status_row_text(row, "state")) != STATE_KEYRING_DELETED) {
            TRY(try_keyring(s, directory, row, kit));
        }
    }
    return ERR_OK;
}

enum err drill_try_kit(struct cli *s, const struct cli_password *so, struct drill_kit *out)
{
    const struct attempt cluster_secret = { .name = "domain", .so = so };
    out->tried = true;
    TRY(try_line(s, &cluster_secret, true, out));
    TRY(try_officers(s, out));
    TRY(try_keyrings(s, out));
    REQUIRE(out->failed.count == 0,
            cli_error(s, ERR_PIN_INCORRECT,
                      "these secrets of the recovery kit would not work after a restore of this "
                      "backup: %s; correct them in %s and the directory keyrings beside it or, if "
                      "they changed after the backup, take a new one. No attempt was counted in "
                      "the cluster",
                      out->failed.text, s->options.secrets));
    return ERR_OK;
}
