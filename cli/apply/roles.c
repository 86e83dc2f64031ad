/* SPDX-License-Identifier: Apache-2.0 */
/* The steps for a keyring's role: create it, and name it in a client's configuration. */
#include "cli/apply/step.h"
#include "cli/key/match.h"
#include "client/config.h"
#include "client/include/ringkeep.h"
#include "proto/role.h"

#define CONFIG_MAX 65536u

static enum err create_role(struct step *x)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED initial = { .size = 0 };
    struct cli *s = &x->cli;
    const unsigned *role = x->arg;
    uint8_t id[ID_SIZE];
    TRY(key_use_keyring(s, &c, id));
    TRY(password_get(s, "new", "initial password of the role", true, &initial));
    return cli_checked_as(s, ringkeep_set_role(c, id, *role, initial.data, initial.size, 0),
                          "role set");
}

static void begin_as(
    struct step *x, struct apply *a, struct wanted_role *w, const char *command, unsigned role)
{
    step_begin(x, a, a->serving, command, w->keyring, NULL);
    x->cli.options.config = w->config;
    x->cli.options.role = role_name(role);
    x->as_client = true;
    x->arg = &w->role;
}

enum err apply_role(struct apply *a, struct wanted_role *w, const json_t *roles)
{
    PASSWORD_SCOPED initial = *w->password;
    struct step x;
    const char *name = role_name(w->role);
    const json_t *row = step_row(roles, "role", name);
    bool changes = format_is(row, "must_change", "yes");
    step_derive_initial(&initial);
    if (row == NULL && w->role == ROLE_KRSO) { /* it comes with the planned keyring */
        changes = a->hsm.value[POLICY_HSM_FORCE_CHANGE] != 0;
    } else if (row == NULL) {
        changes = a->hsm.value[POLICY_HSM_FORCE_CHANGE] != 0;
        const unsigned above = w->role == ROLE_KRCO ? ROLE_KRSO : ROLE_KRCO;
        TRY(step_check_attempts(a, roles, role_name(above), w->keyring));
        begin_as(&x, a, w, "role set", above);
        x.run = create_role;
        step_secret(&x, "", w->officer);
        step_secret(&x, "new", changes ? &initial : w->password);
        TRY(step_take(&x, "%s of %s", name, w->keyring));
    }
    if (!changes) {
        return ERR_OK;
    }
    TRY(step_check_attempts(a, roles, name, w->keyring));
    begin_as(&x, a, w, "keyring password", w->role);
    x.run = apply_change_password;
    step_secret(&x, "", &initial);
    step_secret(&x, "new", w->password);
    return step_take(&x, "%s of %s", name, w->keyring);
}

/* -- a client's configuration -- */

enum err apply_write_role(struct cli *s, const char *path, unsigned role)
{
    static const char section[] = "\n[client]\n";
    BUF_SCOPED old = { 0 }, text = { 0 };
    char line[64];
    TRY(cli_file_text(s, path, CONFIG_MAX, &old));
    const char *start = (const char *)old.data, *found = strstr(start, section);
    const char *rest = found != NULL ? found + strlen(section) : start;
    const bool decided = strstr(start, "relogin") != NULL;
    (void)snprintf(line, sizeof line, "%srole = %s\n%s", found != NULL ? "" : section + 1,
                   role_name(role), decided ? "" : "relogin = yes\n");
    TRY(buf_append(&text, bytes_of(start, (size_t)(rest - start)), CONFIG_MAX));
    TRY(buf_append(&text, bytes_of_text(line), CONFIG_MAX));
    TRY(buf_append(&text, bytes_of_text(rest), CONFIG_MAX));
    return cli_file_write(s, path, buf_bytes(&text), 0644, true);
}

static enum err write_role(struct step *x)
{
    return apply_write_role(&x->cli, x->cli.options.config, *(const unsigned *)x->arg);
}

static enum err set_client_role(struct apply *a, const struct declared_client *c)
{
    struct client_config config = { .role = 0 };
    struct step x;
    char path[CLI_PATH], why[2 * CLIENT_PATH];
    unsigned role = role_find(c->role);
    if (apply_client_has(c, "ringkeep.conf", path) &&
        client_config_read(path, 0, &config, why, sizeof why) != ERR_OK) {
        return cli_error(a->s, ERR_CONFIG, "%s", why);
    }
    if (config.role == role) {
        return ERR_OK;
    }
    REQUIRE(config.role == 0,
            cli_error(a->s, ERR_EXISTS,
                      "%s names the role %s; remove that line, or declare that role", path,
                      role_name(config.role)));
    step_begin(&x, a, a->serving, "role set", NULL, NULL);
    x.cli.options.config = path;
    x.as_client = true;
    x.run = write_role;
    x.arg = &role;
    return step_take(&x, "%s in %s", c->role, path);
}

enum err apply_client_roles(struct apply *a)
{
    for (size_t i = 0; i < a->d->client_count; i++) {
        if (a->d->clients[i].role != NULL) {
            TRY(set_client_role(a, &a->d->clients[i]));
        }
    }
    return ERR_OK;
}
