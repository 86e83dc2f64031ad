/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of `app add`: those of `apply` for a client and a keyring, then the application's role
 * and its first key. */
#include <p11-kit/pkcs11.h>

#include "cli/app/app.h"
#include "cli/attempts.h"
#include "cli/key/generate.h"
#include "client/include/ringkeep.h"
#include "proto/key/template.h"

static enum err survey(struct app *app)
{
    struct apply *a = &app->apply;
    a->serving = a->d->members;
    a->gave_up = a->status[0] == NULL; /* a member that never answered is not waited for */
    TRY(step_read(a, a->serving, "status", NULL, &a->status[0]));
    (void)snprintf(app->member_name, sizeof app->member_name, "%s",
                   format_field(a->status[0], "name"));
    a->gave_up = step_state(a, a->serving) != STATE_MEMBER_AUTHORIZED;
    REQUIRE(!a->gave_up, cli_error(app->s, ERR_SEALED,
                                   "member %s does not serve a cluster (state: %s); 'ringkeep "
                                   "status' names the next step",
                                   app->member_name, format_field(a->status[0], "state")));
    return ERR_OK;
}

/* Leaves *roles as it is if the keyring does not exist. */
static enum err read_roles(struct app *app, json_t **roles)
{
    struct failure f;
    const enum err e =
        step_query(&app->apply, NULL, "keyring roles", app->keyring.label, roles, &f);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return cli_report(app->s, e, &f);
}

/* Begins a client's step on the keyring, logged in as the officer or as the application. */
static enum err begin_as(struct app *app,
                         struct step *x,
                         const char *command,
                         unsigned role,
                         const struct cli_password *p)
{
    json_auto_t *roles = NULL;
    step_begin(x, &app->apply, NULL, command, app->keyring.label, NULL);
    x->cli.options.config = app->config;
    x->cli.options.role = role_name(role);
    x->as_client = true;
    step_secret(x, "", p);
    TRY(read_roles(app, &roles));
    return step_check_attempts(&app->apply, roles, role_name(role), app->keyring.label);
}

/* -- the role -- */

static enum err set_role(struct app *app)
{
    json_auto_t *roles = NULL;
    const char *name = role_name(app->role), *label = app->keyring.label;
    TRY(read_roles(app, &roles));
    if (format_is(step_row(roles, "role", name), "must_change", "yes") && !app->user.saved) {
        return cli_error(
            app->s, ERR_PIN_MUST_CHANGE,
            "somebody else is setting up the role %s of %s; finish that with 'ringkeep "
            "keyring password --role %s', or undo it with 'ringkeep role remove'",
            name, label, name);
    }
    struct wanted_role wanted = { label, app->config, app->role, &app->officer.value,
                                  &app->user.value };
    return apply_role(&app->apply, &wanted, roles);
}

/* -- the key -- */

static bool note_key(void *arg, const struct ringkeep_object *o)
{
    bool *found = arg;
    uint64_t class = 0;
    *found = *found || (template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS,
                                         &class) == ERR_OK &&
                        (class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY));
    return !*found;
}

/* Proves that the application's password works, and looks for its key. */
static enum err try_login(struct app *app, bool *has_key)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED wanted = { 0 };
    struct step x;
    uint8_t id[ID_SIZE];
    const struct cli_password *p = &app->user.value;
    TRY(begin_as(app, &x, "key list", app->role, p));
    TRY(client_use_open(&x.cli, &c));
    TRY(client_use_keyring(&x.cli, c, app->keyring.label, id));
    enum err e = (enum err)ringkeep_login(c, id, app->role, p->data, p->size);
    if (e != ERR_OK) {
        TRY(attempts_fail(&x.cli, c, id, app->role, e, "the application's login"));
    }
    if (app->key == NULL) {
        return ERR_OK;
    }
    TRY(template_put(&wanted, CKA_LABEL, bytes_of_text(app->key)));
    e = (enum err)ringkeep_find_matching(c, id, wanted.data, wanted.size, note_key, has_key);
    return cli_checked_as(&x.cli, e, "key list");
}

static enum err generate(struct step *x)
{
    return key_generate(&x->cli, &(struct key_generation){ .each = NULL });
}

/* For an existing key, this only compares the type, which needs no officer. */
static enum err create_key(struct app *app, bool exists)
{
    struct step x;
    if (app->key == NULL || (exists && app->s->options.type == NULL)) {
        return ERR_OK;
    }
    if (exists) {
        TRY(begin_as(app, &x, "key create", app->role, &app->user.value));
    } else {
        TRY(app_passwords_need_officer(app));
        TRY(begin_as(app, &x, "key create", ROLE_KRCO, &app->officer.value));
    }
    x.cli.options.label = app->key;
    x.cli.options.type = app->s->options.type;
    x.cli.options.if_absent = true;
    x.run = generate;
    if (exists) {
        return generate(&x);
    }
    const char *proviso = app->apply.planning ? ", unless it exists" : "";
    TRY(step_take(&x, "%s%s", app->key, proviso));
    if (app->apply.planning) {
        return ERR_OK;
    }
    return apply_await_members(&app->apply);
}

/* -- the sequence -- */

static enum err take_steps(struct app *app, bool planning)
{
    struct apply *a = &app->apply;
    a->planning = planning;
    a->planned = 0;
    TRY(apply_members(a)); /* only reads the HSM policies */
    if (app->keyring.krso != NULL && a->hsm.value[POLICY_HSM_SO_RESET] == 0) {
        return cli_error(app->s, ERR_POLICY,
                         "--resettable needs HSM policy 15 (so_reset), which is chosen at setup; "
                         "omit the option, and keep a copy of the officer's password");
    }
    TRY(apply_clients(a));
    TRY(apply_keyrings(a));
    if (!planning) {
        TRY(apply_await_slot(a, app->config, app->keyring.label));
    }
    if (app->role == ROLE_KRCO) {
        return ERR_OK;
    }
    return set_role(app);
}

static enum err leave_alone(struct app *app)
{
    if (app->apply.planned > 0 || !app->has_role_line || app->s->options.kubernetes != NULL) {
        return cli_error(app->s, ERR_REFUSED,
                         "%s belongs to another user, who could intercept passwords; give --out a "
                         "directory of your own, and hand it over with --owner",
                         app->directory);
    }
    cli_note(app->s, "%s was handed over, so no password was tested and no key or file was created",
             app->directory);
    return ERR_OK;
}

/* The directory's password is tried only after the keyring is assigned, and at the cost of an
 * attempt. The officer's is known beforehand. */
static enum err check_officer_password(const struct app *app)
{
    if (app->role == ROLE_KRCO && app->apply.planned > 0 && app->user.saved && app->officer.saved &&
        !password_same(&app->user.value, &app->officer.value)) {
        return cli_error(app->s, ERR_USAGE,
                         "%s holds another password than %s; give the officer of each keyring a "
                         "client of its own, such as manager-%s",
                         app->user.file, app->officer.file, app->keyring.label);
    }
    return ERR_OK;
}

enum err app_converge(struct apply *a)
{
    struct app *app = (struct app *)a;
    json_auto_t *roles = NULL;
    bool has_key = false;
    TRY(survey(app));
    TRY(read_roles(app, &roles));
    TRY(app_passwords_find(app, roles));
    TRY(take_steps(app, true));
    if (app->handed_over) {
        return leave_alone(app);
    }
    TRY(check_officer_password(app));
    if (app->s->options.dry_run) {
        return create_key(app, false);
    }
    /* A new password is saved before it is set, and an existing one after it has proved right. */
    const bool is_new =
        app->role != ROLE_KRCO && step_row(roles, "role", role_name(app->role)) == NULL;
    TRY(cli_file_directory(app->s, app->directory));
    if (app->keyring.krso != NULL) {
        TRY(app_password_save(app, &app->krso));
    }
    if (app->keyring.pin_file != NULL) {
        TRY(app_password_save(app, &app->officer));
    }
    if (is_new) {
        TRY(app_password_save(app, &app->user));
    }
    TRY(take_steps(app, false));
    TRY(try_login(app, &has_key));
    TRY(app_password_save(app, &app->user));
    TRY(create_key(app, has_key));
    return app_directory_finish(app);
}
