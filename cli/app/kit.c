/* SPDX-License-Identifier: Apache-2.0 */
/* An application's passwords in the recovery kit. */
#include "cli/kit.h"

#include <unistd.h>

#include "cli/app/app.h"

enum err app_kit_open(struct app *app, char officer_file[CLI_PATH])
{
    const struct cli_options *o = &app->s->options;
    char kept[PATH_MAX];
    if (o->kit == NULL) {
        return ERR_OK;
    }
    TRY(kit_open(app->s));
    TRY(kit_password_path(o->kit, app->keyring.label, role_name(ROLE_KRCO), kept));
    if (!o->dry_run) {
        TRY(kit_make_parent(kept));
    }
    const bool is_kept = access(kept, F_OK) == 0;
    if (is_kept || (access(officer_file, F_OK) != 0 && !o->dry_run)) {
        (void)snprintf(officer_file, CLI_PATH, "%s", kept);
    }
    return ERR_OK;
}

enum err app_kit_fill(const struct app *app)
{
    const char *label = app->keyring.label;
    if (app->s->options.dry_run) {
        return ERR_OK;
    }
    TRY(kit_add_password(app->s, label, ROLE_KRSO, &app->krso.value));
    TRY(kit_add_password(app->s, label, ROLE_KRCO, &app->officer.value));
    return kit_add_password(app->s, label, app->role, &app->user.value);
}

static void print_password(const struct app *app, unsigned role, const struct app_password *p)
{
    const char *kit = app->s->options.kit;
    char path[PATH_MAX];
    if (kit_password_path(kit != NULL ? kit : "KIT", app->keyring.label, role_name(role), path) !=
        ERR_OK) {
        (void)snprintf(path, sizeof path, "the recovery kit");
    }
    if (kit != NULL && access(path, F_OK) == 0) {
        (void)fprintf(app->s->out, "kit          holds %s\n", path);
    } else {
        (void)fprintf(app->s->out, "kit          copy %s to %s\n",
                      p->saved ? p->file : "the role's password", path);
    }
}

void app_kit_print(const struct app *app)
{
    if (app->krso.saved) {
        print_password(app, ROLE_KRSO, &app->krso);
    }
    print_password(app, ROLE_KRCO, &app->officer);
    if (app->role != ROLE_KRCO) {
        print_password(app, app->role, &app->user);
    }
}
