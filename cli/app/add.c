/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep app add`: turns its options into a declaration, and reports the result. */
#include <ctype.h>

#include "base/file.h"
#include "base/text.h"
#include "client/base/limits.h"
#include "cli/app/app.h"
#include "cli/app/lock.h"
#include "cli/policy/text.h"
#include "cli/key/template.h"

#define OFFICER_CLIENT "-officer"

/* Such a name needs no quoting as a file name, in a shell or in a configuration. */
static bool is_plain_name(const char *name)
{
    const size_t size = strlen(name);
    for (size_t i = 0; i < size; i++) {
        const bool inner = i > 0 && i + 1 < size;
        if (!isalnum((unsigned char)name[i]) && !(inner && strchr("._-", name[i]) != NULL)) {
            return false;
        }
    }
    return size > 0 && size <= LIMIT_LABEL;
}

static bool is_label(const char *text, size_t limit)
{
    json_auto_t *utf8 = json_string(text);
    uint8_t id[ID_SIZE];
    return utf8 != NULL && text[0] != '\0' && text[0] != '-' && strlen(text) <= limit &&
           !text_has_control(bytes_of_text(text)) && hex_to(text, id, ID_SIZE) != ERR_OK;
}

static enum err check_key(const struct app *app)
{
    BUF_SCOPED private = { 0 }, public = { 0 };
    uint64_t mechanism = 0;
    if (app->key == NULL || app->s->options.key_count != 1 || !is_label(app->key, LIMIT_NAME)) {
        return cli_error(app->s, ERR_USAGE,
                         "--key takes one label of 1 to %u printable bytes, and --type requires it",
                         LIMIT_NAME);
    }
    return key_template_make(app->s, &mechanism, &private, &public);
}

enum err app_take_role(struct app *app)
{
    struct cli *s = app->s;
    const struct cli_options *o = &s->options;
    if (o->role == NULL) {
        app->role = ROLE_CU;
    } else {
        app->role = role_find(o->role);
    }
    if (app->role < ROLE_KRCO || app->role > ROLE_CU) {
        return cli_error(s, ERR_USAGE, "an application's role is cu, lco or krco");
    }
    return ERR_OK;
}

const char *app_officer_file(const char *name, const char *label, char out[CLI_PATH])
{
    (void)snprintf(out, CLI_PATH, "%.32s.officer.pin", is_plain_name(label) ? label : name);
    return out;
}

static bool sets_policy(const struct app *app, unsigned number, unsigned value)
{
    const struct policy_changes *c = &app->keyring.policies.values;
    for (unsigned i = 0; i < c->count; i++) {
        if (c->row[i].number == number) {
            return c->row[i].value == value;
        }
    }
    return false;
}

static enum err check_options(struct app *app)
{
    struct cli *s = app->s;
    const struct cli_options *o = &s->options;
    if (!is_plain_name(app->name)) {
        return cli_error(s, ERR_USAGE,
                         "an application's name has 1 to %u letters and digits, with '.', '_' or "
                         "'-' between them",
                         LIMIT_LABEL);
    }
    if (!is_label(app->keyring.label, LIMIT_LABEL)) {
        return cli_error(s, ERR_USAGE,
                         "name the keyring by a label of 1 to %u printable bytes, not by its id",
                         LIMIT_LABEL);
    }
    if (o->ped_count > 0) {
        return cli_error(
            s, ERR_USAGE,
            "key holders answer for one command at a time; list the steps with --dry-run "
            "instead of --ped, and run each with --ped");
    }
    TRY(app_take_role(app));
    if (app->key != NULL || o->type != NULL) {
        TRY(check_key(app));
    }
    TRY(policy_text_given(s, POLICY_OF_KEYRING, &app->keyring.policies.values));
    if (sets_policy(app, POLICY_MAX_FAILED, 1) && sets_policy(app, POLICY_DELAY_LOCKOUT, 0) &&
        !sets_policy(app, POLICY_IGNORE_FAILED, 1)) {
        return cli_error(s, ERR_USAGE,
                         "one wrong password would lock a role, and app commands never use the "
                         "last attempt; give max_failed=2 or more, or leave delay_lockout on");
    }
    return app_lines_check(app);
}

/* -- the result -- */

static void print_application(struct cli *s, const void *arg)
{
    const struct app *app = arg;
    FILE *out = s->out;
    char path[CLI_PATH];
    (void)fprintf(out, "%s\napplication  %s (role %s on keyring %s)\n",
                  json_array_size(app->apply.changes) == 0 ? "nothing to change in the cluster\n"
                                                           : "",
                  app->directory, role_name(app->role), app->keyring.label);
    if (app_has_file(app->directory, APP_ENVIRONMENT, path)) {
        (void)fprintf(out, "variables    %s (source it as its owner, for short key commands)\n",
                      path);
    }
    if (app->s->options.kubernetes != NULL) {
        (void)fprintf(out, "secret       %s (for kubectl apply -f)\n", app->s->options.kubernetes);
    }
    const char *kit = app->s->options.kit;
    const bool in_kit = kit != NULL && bytes_start_with(bytes_of_text(app->officer.file), kit);
    if (app->officer.saved && !in_kit) {
        (void)fprintf(out,
                      "officer      %s (this password manages the keys; move it to a safe place)\n",
                      app->officer.file);
    }
    if (app->krso.saved && !in_kit) {
        (void)fprintf(
            out,
            "krso         %s (this password resets the officer's; keep a copy apart from it)\n",
            app->krso.file);
    }
    if (kit != NULL) {
        (void)fprintf(out, "resettable   %s\n",
                      app->resettable ? "yes (the KRSO's password resets the officer's)"
                                      : "no (nobody can reset the officer's password)");
    }
    app_kit_print(app);
    (void)fputc('\n', out);
}

static enum err report(const struct app *app)
{
    struct cli *s = app->s;
    const struct cli_options *o = &s->options;
    json_t *changes = app->apply.changes;
    json_auto_t *lines = app_lines(app);
    if (lines == NULL) {
        return ERR_NOMEM;
    }
    json_t *result =
        json_pack("{sb,ss,ss,ss,ss,ss*,ss*,ss*,ss*,sO,sO}", "changed",
                  json_array_size(changes) > 0 && !o->dry_run, "name", app->name, "keyring",
                  app->keyring.label, "role", role_name(app->role), "directory", app->directory,
                  "officer_file", app->officer.saved ? app->officer.file : NULL, "krso_file",
                  app->krso.saved ? app->krso.file : NULL, "secret", o->kubernetes, "key", app->key,
                  "lines", lines, "rows", changes);
    if (o->dry_run) {
        return output_result(s, result, "nothing was changed (dry run)\n");
    }
    output_section(s, print_application, app);
    app_lines_print(s, lines);
    return output_layout(s, result, NULL);
}

static enum err run(struct app *app)
{
    struct cli *s = app->s;
    json_auto_t *changes = json_array();
    const size_t clients = app->client[0].public_key != NULL ? 2 : 1;
    const struct declared_client *acting = &app->client[clients - 1];
    struct declared_member member = { .name = app->member_name };
    struct declared_assignment assignments[] = {
        { .keyring = app->keyring.label, .client = acting },
        { .keyring = app->keyring.label, .client = &app->client[0] },
    };
    assignments[clients - 1].role = role_name(app->role);
    const struct declaration wanted = {
        .members = &member,
        .member_count = 1,
        .keyrings = &app->keyring,
        .keyring_count = 1,
        .clients = app->client,
        .client_count = clients,
        .assignments = assignments,
        .assignment_count = clients,
    };
    (void)apply_client_has(acting, "ringkeep.conf", app->config);
    app->apply = (struct apply){ .s = s,
                                 .d = &wanted,
                                 .progress = output_is_json(s) ? NULL : s->out,
                                 .changes = changes,
                                 .attended = true };
    const enum err e = apply_run(&app->apply, app_converge);
    app->apply.d = NULL;
    (void)password_name_refused(s, e);
    if (e != ERR_OK && !s->options.dry_run && json_array_size(changes) > 0) {
        cli_note(s, "keep the files, and repeat the command to resume");
    }
    if (e != ERR_OK) {
        output_json_rows(s, changes);
    }
    TRY(e);
    TRY(app_kit_fill(app));
    return report(app);
}

WIPE_FUNCTION(app_wipe, struct app)

enum err cli_app_add(struct cli *s)
{
    if (s->seals || s->confined) {
        return app_request(s);
    }
    const struct cli_options *o = &s->options;
    const char *name = s->argument[0], *label = o->keyring != NULL ? o->keyring : name;
    char officer_file[CLI_PATH], officer[LIMIT_LABEL + sizeof OFFICER_CLIENT];
    (void)app_officer_file(name, label, officer_file);
    (void)snprintf(officer, sizeof officer, "%.32s" OFFICER_CLIENT, name);
    __attribute__((cleanup(app_wipe))) struct app app = {
        .s = s,
        .name = name,
        .key = o->key_count > 0 ? o->key[0] : NULL,
        .keyring.label = label,
        .client = { { .name = name,
                      .directory = o->out != NULL ? o->out : name,
                      .public_key = s->argument_count > 1 ? s->argument[1] : NULL },
                    { .name = officer, .directory = officer } },
        .officer.file = o->officer_file != NULL ? o->officer_file : officer_file,
    };
    TRY(check_options(&app));
    TRY(app_kit_open(&app, officer_file));
    APP_LOCK_SCOPED lock = APP_UNLOCKED;
    if (!o->dry_run) {
        TRY(app_lock(s, app.client[0].directory, app.officer.file, &lock));
    }
    TRY(app_directory_check(&app));
    return run(&app);
}
