/* SPDX-License-Identifier: Apache-2.0 */
/* What `app rotate` and `app replace` print. The tests run the commands in it as printed. */
#include "base/shell_word.h"
#include "cli/app/change.h"

static void put_option(FILE *out, const char *name, const char *value)
{
    if (value != NULL) {
        (void)fprintf(out, " --%s ", name);
        shell_word_put(out, value);
    }
}

static void put_rotate(FILE *out, const struct app *app)
{
    const struct cli_options *o = &app->s->options;
    (void)fputs("ringkeep app rotate ", out);
    shell_word_put(out, app->name);
    put_option(out, "out", o->out);
    put_option(out, "keyring", o->keyring);
    put_option(out, "role", o->role);
}

/* The note is not read: the directory's owner could choose where the printed command writes. A
 * rotation to the present password only writes the files. */
static void warn_of_secret(const struct app *app)
{
    char note[CLI_PATH];
    FILE *err = app->s->err;
    if (app->s->options.kubernetes != NULL ||
        !app_has_file(app->directory, APP_SECRET_NOTE, note)) {
        return;
    }
    (void)fprintf(err,
                  CLI_WARNING "the Kubernetes Secret named in %s was not rewritten, and is "
                              "stale; update it with: ",
                  note);
    put_rotate(err, app);
    put_option(err, "new-pin-file", app->pin_file);
    (void)fputs(" --kubernetes FILE\n", err);
}

static void print_sharing(const struct change *c, const char *names)
{
    char text[LIMIT_ERROR_TEXT];
    FILE *out = c->app.s->out;
    (void)snprintf(text, sizeof text, "%s", names);
    output_clean(text);
    (void)fprintf(out,
                  "shared with  %s\n\n# %s Run this for each that lacks the new one, and restart "
                  "it:\nringkeep app rotate NAME",
                  text,
                  c->kind == CHANGE_REPLACE ? "These have lost the password too."
                                            : "These use the same password.");
    put_option(out, "new-pin-file", c->app.pin_file);
    put_option(out, "keyring", c->app.s->options.keyring);
    put_option(out, "role", c->app.s->options.role);
    put_option(out, "officer-file", c->kind == CHANGE_REPLACE ? c->app.officer.file : NULL);
    (void)fputc('\n', out);
}

static void warn_of_unclear(const struct app *app, const json_t *reply)
{
    char names[LIMIT_ERROR_TEXT];
    (void)snprintf(names, sizeof names, "%s", format_field(reply, "role_unclear"));
    output_clean(names);
    if (names[0] != '\0') {
        cli_warning(app->s,
                    "the role of these clients is unclear: %s. Only those that run as the role %s "
                    "may get the new password. Record each one's role with 'ringkeep keyring "
                    "assign KEYRING CLIENT --role ROLE'",
                    names, role_name(app->role));
    }
}

static void print_ending(const struct app *app)
{
    FILE *out = app->s->out;
    (void)fputs(
        "# Deploy the files and restart the application; a reload may keep the old password.\n"
        "# When every process has restarted, and 'ringkeep app show' names no user\n"
        "# of the old password, end it:\n",
        out);
    put_rotate(out, app);
    put_option(out, "kit", app->s->options.kit);
    (void)fputs(" --end-old\n", out);
}

struct report {
    const struct change *change;
    const char *shared_with;
};

static void print_change(struct cli *s, const void *arg)
{
    const struct report *r = arg;
    const struct change *c = r->change;
    const struct app *app = &c->app;
    FILE *out = s->out;
    (void)fprintf(out, "application  %s (role %s on keyring %s)\n", app->directory,
                  role_name(app->role), c->label);
    if (app->s->options.kubernetes != NULL) {
        (void)fprintf(out, "secret       %s (for kubectl apply -f)\n", app->s->options.kubernetes);
    }
    if (app->s->options.windows != NULL) {
        (void)fprintf(out, "copy to      %s\n", app->s->options.windows);
    }
    if (c->kind == CHANGE_REPLACE) {
        (void)fputs("password     new; the old one and its logins have ended\nkey          new; "
                    "the old client is revoked\n",
                    out);
    } else {
        (void)fprintf(out, "password     %s\n", app->pin_file);
    }
    if (c->kind == CHANGE_ROTATE && c->new_key) {
        (void)fprintf(out, "key          new; the old one works as the client %s.old\n", app->name);
        (void)fputs("changed      pin, client.key, client.crt, client.spki, login.state.slots\n",
                    out);
    }
    if (app->role == ROLE_KRCO && app->officer.saved) {
        (void)fprintf(out, "officer      %s (rewritten)\n", app->officer.file);
    }
    if (r->shared_with[0] != '\0') {
        print_sharing(c, r->shared_with);
    }
    (void)fputc('\n', out);
    if (c->kind == CHANGE_ROTATE) {
        print_ending(app);
    }
}

enum err change_report(const struct change *c, const json_t *reply)
{
    const struct app *app = &c->app;
    struct cli *s = app->s;
    json_auto_t *lines = NULL;
    if (app->key != NULL || s->options.program != NULL ||
        (s->options.windows != NULL && c->kind == CHANGE_REPLACE)) {
        lines = app_lines(app);
    }
    if (app->role == ROLE_KRCO) {
        cli_warning(
            s, "%s is now the officer's password, which nobody can reset; replace your safe copy",
            app->pin_file);
    }
    if (json_array_size(json_object_get(c->shown, "rows")) > 1) {
        cli_warning(s,
                    "its other keyrings keep their passwords; for each that had the same one, "
                    "repeat this with --keyring, --officer-file and --new-pin-file %s",
                    SHELL_WORD(app->pin_file, "FILE"));
    }
    warn_of_secret(app);
    warn_of_unclear(app, reply);
    output_section(s, print_change, &(struct report){ c, format_field(reply, "shared_with") });
    app_lines_print(s, lines);
    return output_values(
        s, "{ss,ss,ss,ss,ss*,ss,sO*,sO*,sO*,sO*,sO*}", "name", app->name, "keyring", c->label,
        "role", role_name(app->role), "directory", app->directory, "secret", s->options.kubernetes,
        "shared_with", format_field(reply, "shared_with"), "client",
        json_object_get(reply, "client"), "revoked", json_object_get(reply, "revoked"),
        "unconfirmed", json_object_get(reply, "unconfirmed"), "role_unclear",
        json_object_get(reply, "role_unclear"), "lines", lines);
}
