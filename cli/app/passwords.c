/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, generates and saves the passwords of an application and of its keyring's officer. */
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/app/app.h"
#include "cli/operations.h"
#include "cli/location_warning.h"
#include "client/config.h"
#include "proto/password_form.h"

/* `present` has the keyring's policies, or is NULL. */
static size_t length_policy(const struct app *app, const json_t *present, enum policy number)
{
    char key[8];
    (void)snprintf(key, sizeof key, "%u", (unsigned)number);
    const json_t *value = json_object_get(present, key);
    size_t length = policy_find(POLICY_OF_KEYRING, number)->initial;
    if (json_is_integer(value)) {
        length = (size_t)json_integer_value(value);
    }
    return apply_declared_policy(&app->keyring, number, length);
}

enum err app_password_generate(struct app *app, struct cli_password *out)
{
    json_auto_t *listed = NULL;
    struct failure f;
    /* This fails for a new keyring, and for an account that may not list policies. The defaults
     * then apply, and the core has the last word. */
    (void)!step_query(&app->apply, NULL, "policy list", app->keyring.label, &listed, &f);
    const json_t *present = json_object_get(listed, "keyring");
    return password_form_generate(length_policy(app, present, POLICY_PIN_MIN),
                                  length_policy(app, present, POLICY_PIN_MAX), out->data,
                                  &out->size);
}

static enum err load(struct app *app, struct app_password *p)
{
    struct stat st;
    p->saved = lstat(p->file, &st) == 0;
    if (!p->saved) {
        return ERR_OK;
    }
    return password_read_file(app->s, p->file, &p->value);
}

enum err app_password_save(struct app *app, struct app_password *p)
{
    if (!p->saved) {
        TRY(cli_file_write(app->s, p->file, bytes_of(p->value.data, p->value.size), 0600, false));
    }
    p->saved = true;
    return ERR_OK;
}

/* -- the officer -- */

enum err app_passwords_need_officer(struct app *app)
{
    struct app_password *p = &app->officer;
    if (p->value.size > 0 || app->s->options.dry_run) {
        return ERR_OK;
    }
    /* Names no option, because the gateway's setup, which has others, also chooses the file. */
    if (app->s->options.officer_file != NULL) {
        return cli_error(
            app->s, ERR_USAGE,
            "keyring %s exists, but %s does not; put the KRCO's password into that file",
            app->keyring.label, p->file);
    }
    if (isatty(STDIN_FILENO) == 0) {
        return cli_error(
            app->s, ERR_USAGE,
            "keyring %s exists, but %s does not; give the KRCO's password with --officer-file",
            app->keyring.label, p->file);
    }
    return password_get(app->s, "officer", "KRCO password", false, &p->value);
}

/* Only an interrupted run explains a file that is older than its keyring, unless the user named it.
 */
static void warn_of_reuse(const struct app *app,
                          const struct app_password *p,
                          const json_t *roles,
                          const char *role)
{
    if (roles == NULL && p->saved && app->s->options.officer_file == NULL) {
        cli_warning(app->s,
                    "%s exists already, so the %s of the new keyring %s gets that password. If the "
                    "file belongs to another cluster or keyring, both then share it; "
                    "--officer-file names a separate file",
                    p->file, role, app->keyring.label);
    }
}

static enum err find_officer(struct app *app, const json_t *roles)
{
    struct app_password *p = &app->officer;
    struct declared_keyring *k = &app->keyring;
    const struct cli_source *initial = options_source(&app->s->options, "password");
    const bool in_use = format_is(step_row(roles, "role", "krco"), "must_change", "no");
    TRY(load(app, p));
    warn_of_reuse(app, p, roles, "KRCO");
    k->initial_pin_file = initial != NULL ? initial->file : NULL;
    k->pin_file = p->saved || !in_use ? p->file : NULL;
    k->is_new = roles == NULL && !p->saved;
    if (p->saved || in_use) {
        return ERR_OK;
    }
    if (roles != NULL && k->initial_pin_file == NULL) {
        return cli_error(
            app->s, ERR_USAGE,
            "keyring %s still has its initial password. Change it with keyring password, or give "
            "it to app add with --password-pin-file; if app add was interrupted, give it the same "
            "--officer-file again",
            k->label);
    }
    TRY(output_check_location(app->s, p->file));
    k->password = &p->value;
    return app_password_generate(app, &p->value);
}

/* -- the KRSO of a resettable keyring -- */

/* The file is beside the officer's: web.officer.pin and web.krco.pin give web.krso.pin. */
static void name_krso_file(struct app *app)
{
    static const char *const endings[] = { ".pin", ".officer", ".krco" };
    const char *file = app->officer.file;
    size_t size = strlen(file);
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        const size_t ending = strlen(endings[i]);
        if (size > ending && memcmp(file + size - ending, endings[i], ending) == 0) {
            size -= ending;
        }
    }
    (void)snprintf(app->krso_file, sizeof app->krso_file, "%.*s.krso.pin", (int)size, file);
    app->krso.file = app->krso_file;
}

static enum err find_krso(struct app *app, const json_t *roles)
{
    struct app_password *p = &app->krso;
    const json_t *krco = step_row(roles, "role", "krco");
    const char *label = app->keyring.label;
    if (krco != NULL && !format_is(krco, "reset_by", "krso")) {
        return cli_error(app->s, ERR_USAGE,
                         "keyring %s was not created resettable, which is permanent; omit "
                         "--resettable, or name a new keyring",
                         label);
    }
    name_krso_file(app);
    TRY(load(app, p));
    warn_of_reuse(app, p, roles, "KRSO");
    app->keyring.krso = NULL;
    if (format_is(krco, "must_change", "no")) {
        return ERR_OK;
    }
    app->keyring.krso = &p->value;
    if (p->saved) {
        return ERR_OK;
    }
    REQUIRE(roles == NULL, cli_error(app->s, ERR_USAGE,
                                     "keyring %s is unfinished, and its KRSO's password belongs in "
                                     "%s; repeat the command where it was interrupted",
                                     label, p->file));
    return app_password_generate(app, &p->value);
}

/* With a kit, a new keyring is resettable if the cluster allows that. An existing one stays as it
 * is; it has no KRCO yet if its creation as a resettable keyring was interrupted. */
static enum err choose_resettable(struct app *app, const json_t *roles)
{
    struct policy_set hsm;
    app->resettable = app->s->options.resettable;
    if (app->resettable || app->s->options.kit == NULL) {
        return ERR_OK;
    }
    if (roles != NULL) {
        const json_t *krco = step_row(roles, "role", "krco");
        app->resettable = krco == NULL || format_is(krco, "reset_by", "krso");
        return ERR_OK;
    }
    TRY(operation_read_policies(app->s, NULL, &hsm));
    app->resettable = hsm.value[POLICY_HSM_SO_RESET] != 0;
    return ERR_OK;
}

/* -- the application -- */

enum err app_password_check_origin(const struct app *app,
                                   const struct cli_source *source,
                                   const char *advice)
{
    struct client_config config;
    char real[PATH_MAX], path[CLI_PATH], why[2 * CLIENT_PATH];
    if (source == NULL || source->file == NULL || realpath(source->file, real) == NULL ||
        strcmp(strrchr(real, '/'), "/pin") != 0 ||
        !app_has_file(dirname(real), "ringkeep.conf", path) ||
        client_config_read(path, 0, &config, why, sizeof why) != ERR_OK || config.role == 0 ||
        config.role >= app->role) {
        return ERR_OK;
    }
    return cli_error(app->s, ERR_REFUSED, "%s holds the password of the stronger role %s; %s",
                     source->file, role_name(config.role), advice);
}

static enum err take_given(struct app *app)
{
    PASSWORD_SCOPED given = { .size = 0 };
    struct app_password *p = &app->user;
    TRY(app_password_check_origin(app, options_source(&app->s->options, ""),
                                  "give that of the application's own role, or add --role"));
    TRY(password_get(app->s, "", "Password of the application's role", false, &given));
    if (p->saved && !password_same(&p->value, &given)) {
        return cli_error(
            app->s, ERR_USAGE,
            "%s holds another password than --pin-file; move it away if it is outdated", p->file);
    }
    p->value = given;
    return ERR_OK;
}

static enum err find_user(struct app *app, bool exists)
{
    struct app_password *p = &app->user;
    TRY(load(app, p));
    if (options_source(&app->s->options, "") != NULL) {
        return take_given(app);
    }
    if (p->saved || app->s->options.dry_run) {
        return ERR_OK;
    }
    if (app->role == ROLE_KRCO) {
        TRY(app_passwords_need_officer(app));
        p->value = app->officer.value;
        return ERR_OK;
    }
    if (!exists) {
        return app_password_generate(app, &p->value);
    }
    REQUIRE(isatty(STDIN_FILENO) != 0,
            cli_error(app->s, ERR_USAGE,
                      "keyring %s already has the role %s, which its applications share; give that "
                      "password with --pin-file, or run 'ringkeep app replace' if it is lost",
                      app->keyring.label, role_name(app->role)));
    return take_given(app);
}

enum err app_passwords_find(struct app *app, const json_t *roles)
{
    struct cli_password *user = &app->user.value, *officer = &app->officer.value;
    const bool exists = step_row(roles, "role", role_name(app->role)) != NULL;
    TRY(choose_resettable(app, roles));
    if (app->resettable) {
        TRY(find_krso(app, roles));
    }
    TRY(find_officer(app, roles));
    if (app->handed_over) {
        return ERR_OK;
    }
    if (user->size <= 0) {
        TRY(find_user(app, exists));
    }
    password_normalize(user);
    if (app->role == ROLE_KRCO && !app->officer.saved && user->size > 0) {
        *officer = *user;
    }
    if (!exists) {
        TRY(app_passwords_need_officer(app));
    }
    if (app->role != ROLE_KRCO && user->size > 0 && password_same(user, officer)) {
        return cli_error(app->s, ERR_REFUSED,
                         "the application would hold the officer's password; omit --pin-file and "
                         "move %s away if it exists, or add --role krco",
                         app->user.file);
    }
    return ERR_OK;
}
