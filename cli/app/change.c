/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep app rotate` and `app replace`: finds the keyring and the passwords, and sends the
 * request. */
#include "cli/app/change.h"
#include "cli/app/lock.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/crypt/x509.h"
#include "base/file.h"
#include "cli/ask.h"
#include "cli/kit.h"
#include "proto/answer_json.h"
#include "proto/password.h"

static const char *const requests[] = { [CHANGE_ROTATE] = "app rotate",
                                        [CHANGE_END_OLD] = "app end-old",
                                        [CHANGE_REPLACE] = "app replace" };

/* `seal` and an account's shell only build the request. */
static bool has_files(const struct cli *s)
{
    return !s->seals && !s->confined;
}

static enum err check_options(struct change *c)
{
    struct cli *s = c->app.s;
    const struct cli_options *o = &s->options;
    const bool writes =
        o->new_key || o->kubernetes != NULL || o->owner != NULL || o->windows != NULL;
    if (c->kind == CHANGE_END_OLD &&
        (writes || s->argument_count > 1 || options_source(o, "new") != NULL)) {
        return cli_error(s, ERR_USAGE,
                         "--end-old writes nothing, and takes no new key or password; rotate "
                         "first, in a command of its own");
    }
    const bool lacks_key = c->kind == CHANGE_REPLACE && s->argument_count < 2 && !o->dry_run;
    if (!has_files(s) &&
        (writes || lacks_key || o->out != NULL || o->program != NULL || o->key_count > 0)) {
        return cli_error(
            s, ERR_USAGE,
            "without files, this takes a new password and a public key from you; to write a "
            "directory, run it with 'ringkeep --member HOST' on your own machine");
    }
    TRY(app_take_role(&c->app));
    return app_lines_check(&c->app);
}

/* -- the keyring -- */

static enum err find_keyring(struct change *c)
{
    json_auto_t *shown = NULL;
    struct app *app = &c->app;
    struct cli *s = app->s;
    struct failure f;
    const char *keyring = s->options.keyring;
    if (s->seals && keyring != NULL && hex_to(keyring, c->keyring_id, ID_SIZE) == ERR_OK) {
        return ERR_OK; /* no member need be reachable */
    }
    enum err e = step_query(&app->apply, NULL, "app show", app->name, &c->shown, &f);
    if (e != ERR_OK && e != ERR_NOTFOUND && s->options.challenges != NULL) {
        cli_note(s, "to seal without a member, give --keyring the keyring's ID, which GET "
                    "/api/v1/app/show returns");
    }
    if (e != ERR_NOTFOUND || c->kind != CHANGE_REPLACE) {
        TRY(cli_report(s, e, &f));
    }
    const json_t *rows = json_object_get(c->shown, "rows");
    if (keyring == NULL && json_array_size(rows) > 1) {
        return cli_error(
            s, ERR_USAGE,
            "%s has several keyrings; name the one whose password changes with --keyring",
            app->name);
    }
    if (keyring == NULL && json_array_size(rows) == 1) {
        keyring = format_field(json_array_get(rows, 0), "keyring");
    }
    e = step_query(&app->apply, NULL, "keyring show", keyring != NULL ? keyring : app->name, &shown,
                   &f);
    if (e == ERR_NOTFOUND && keyring == NULL) {
        return cli_error(
            s, e,
            "%s is not in 'ringkeep app list'; if it was removed, name its keyring with --keyring; "
            "for a KMIP application, repeat the command with --kmip on a gateway's machine",
            app->name);
    }
    TRY(cli_report(s, e, &f));
    (void)snprintf(c->label, sizeof c->label, "%s", format_field(shown, "label"));
    return hex_to(format_field(shown, "keyring"), c->keyring_id, ID_SIZE);
}

/* -- the passwords -- */

static enum err read_present(struct change *c)
{
    BUF_SCOPED text = { 0 };
    struct app *app = &c->app;
    struct cli *s = app->s;
    struct cli_password *p = &c->passwords.present;
    const bool given = options_source(&s->options, "password") != NULL;
    if (s->options.officer_file != NULL ||
        (c->by_officer && !given && has_files(s) && access(app->officer.file, F_OK) == 0)) {
        app->officer.saved = true;
        return password_read_file(s, app->officer.file, p);
    }
    if (!c->by_officer && options_source(&s->options, "") != NULL) {
        return password_get(s, "", "current password", false, p);
    }
    if (!c->by_officer && !given && has_files(s)) {
        REQUIRE(access(app->pin_file, F_OK) == 0,
                cli_error(s, ERR_NOTFOUND,
                          "%s does not exist; name the application's directory with --out, or give "
                          "--officer-file",
                          app->pin_file));
        TRY(app_read_file(s, app->directory, "pin", &text));
        p->size = password_text(buf_bytes(&text), p->data);
        REQUIRE(p->size > 0, cli_error(s, ERR_PIN_LENGTH,
                                       "%s holds no password; give --officer-file", app->pin_file));
        return ERR_OK;
    }
    if (!given && has_files(s) && isatty(STDIN_FILENO) == 0) {
        return cli_error(
            s, ERR_USAGE,
            "a replacement needs the KRCO's password, and %s does not exist; give --officer-file",
            app->officer.file);
    }
    return password_get(s, "password",
                        c->by_officer ? "KRCO password" : "Application's current password", false,
                        p);
}

/* Without the KRCO's login, the core recognizes only a generated password as another role's
 * (hsm-sim/core/login/separation.c). A chosen one is compared with the files that are at hand. */
static enum err check_chosen(struct change *c)
{
    struct app *app = &c->app;
    const struct cli_password *officer = &c->passwords.present;
    if (app->role == ROLE_KRCO || c->passwords.next.size == 0) {
        return ERR_OK;
    }
    if (!c->by_officer) {
        officer = &app->officer.value;
        if (has_files(app->s) && access(app->officer.file, R_OK) == 0) {
            TRY(password_read_file(app->s, app->officer.file, &app->officer.value));
        }
    }
    REQUIRE(!password_same(officer, &c->passwords.next),
            cli_error(app->s, ERR_REFUSED, "the new password is the officer's; choose another"));
    return app_password_check_origin(app, options_source(&app->s->options, "new"),
                                     "omit --new-pin-file to generate one");
}

static enum err find_passwords(struct change *c)
{
    struct app *app = &c->app;
    struct cli *s = app->s;
    struct cli_change *p = &c->passwords;
    TRY(read_present(c));
    if (app->role == ROLE_KRCO && !app->officer.saved && has_files(s) &&
        access(app->officer.file, F_OK) == 0) {
        TRY(password_read_file(s, app->officer.file, &app->officer.value));
        app->officer.saved = password_same(&app->officer.value, &p->present);
    }
    if (c->kind != CHANGE_END_OLD &&
        (!has_files(s) || options_source(&s->options, "new") != NULL)) {
        TRY(password_get(s, "new", "password of the application", true, &p->next));
    }
    TRY(check_chosen(c));
    return password_get(s, "po", "PO password", false, &app->apply.po);
}

/* -- the request -- */

struct sending {
    struct change *c;
    const struct cli_password *present;
    struct cli_reply *reply;
};

static enum err send_request(void *arg)
{
    const struct sending *x = arg;
    struct change *c = x->c;
    struct cli s = *c->app.s;
    char id[2 * ID_SIZE + 1];
    struct cli_ask ask = { .command = command_admin(requests[c->kind]),
                           .argument = s.argument,
                           .argument_count = s.confined ? s.argument_count : 1,
                           .extra = { { .name = "spki", .data = buf_bytes(&c->spki) } },
                           .extra_count = c->spki.size > 0 ? 1 : 0,
                           .keyring_id = c->keyring_id,
                           .set_role = c->app.role };
    ask_text(&ask, "keyring", hex_from(bytes_of(c->keyring_id, ID_SIZE), id));
    if (s.options.role != NULL) {
        ask_text(&ask, "role", role_name(c->app.role));
    }
    if (c->by_officer && c->kind != CHANGE_REPLACE) {
        ask_text(&ask, "by", "krco");
    }
    ask_flag(&ask, "force", s.options.force);
    options_set_source(&s.options, "po", NULL, &c->app.apply.po);
    options_set_source(&s.options, "password", NULL, x->present);
    options_set_source(&s.options, "new", NULL, &c->passwords.next);
    const enum err e = admin_command_ask(&s, &ask, x->reply);
    c->app.s->sealed = s.sealed;
    c->app.s->problem = s.problem;
    return e;
}

static bool has_new_key(const struct change *c)
{
    uint8_t hash[X509_SPKI_HASH];
    char id[2 * X509_SPKI_HASH + 1];
    x509_spki_hash(buf_bytes(&c->spki), hash);
    return format_is(c->shown, "client", hex_from(bytes_of(hash, sizeof hash), id));
}

/* An interrupted replacement of the officer's own password may have ended the one that is given.
 * The member may still be working on it, and registers the key last. The key therefore shows which
 * password works, unless the member has failed between the two changes. */
static enum err resume_as_officer(struct change *c, struct cli_reply *r)
{
    struct app *app = &c->app;
    struct sending old = { c, &c->passwords.present, r }, next = { c, &c->passwords.next, r };
    struct failure f;
    uint64_t since_ms = 0;
    while (!has_new_key(c) && step_pause(&since_ms, LIMIT_REQUEST_MS)) {
        const enum err e = step_query(&app->apply, NULL, "app show", app->name, &c->shown, &f);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, cli_report(app->s, e, &f));
    }
    const bool changed = has_new_key(c);
    enum err e = cli_attempt(app->s, send_request, changed ? &next : &old, &f);
    if (e == ERR_PIN_INCORRECT && !password_same(old.present, next.present)) {
        since_ms = 0;
        do { /* that failure may have begun a delay */
            e = cli_attempt(app->s, send_request, changed ? &old : &next, &f);
        } while (e == ERR_PIN_WAIT && step_pause(&since_ms, LIMIT_CALL_MS));
    }
    return cli_report(app->s, e, &f);
}

/* --force ends the old password despite an interrupted rotation, but not with that password. */
static enum err end_interrupted(struct change *c, struct cli_reply *r)
{
    struct failure f;
    struct sending x = { c, &c->passwords.present, r };
    const enum err e = cli_attempt(c->app.s, send_request, &x, &f);
    REQUIRE(e != ERR_PIN_OLD,
            cli_error(c->app.s, e,
                      "after an interrupted rotation, the given password is the old one, which "
                      "cannot end itself. The new one is in %s; keep that, repeat the rotation "
                      "without --end-old, and then end the old password",
                      c->stage));
    return cli_report(c->app.s, e, &f);
}

static enum err send_change(struct change *c, struct cli_reply *r)
{
    if (c->resumes && c->kind == CHANGE_REPLACE && c->app.role == ROLE_KRCO) {
        return resume_as_officer(c, r);
    }
    if (c->resumes && c->kind == CHANGE_END_OLD) {
        return end_interrupted(c, r);
    }
    return send_request(&(struct sending){ c, &c->passwords.present, r });
}

/* -- with the application's files -- */

static enum err check_state(const struct change *c)
{
    const struct app *app = &c->app;
    if (!c->resumes && has_new_key(c)) {
        return cli_error(app->s, ERR_EXISTS,
                         "that is the present key of %s; make a new one with 'ringkeep client "
                         "init' in a new directory",
                         app->name);
    }
    if (c->kind == CHANGE_END_OLD && c->resumes && !app->s->options.force) {
        return cli_error(
            app->s, ERR_REFUSED,
            "a rotation was interrupted, and has left %s; repeat it without --end-old first",
            c->stage);
    }
    return ERR_OK;
}

/* Whether the member has refused before it changed the password. It reports any later failure as
 * ERR_UNKNOWN_OUTCOME. */
static bool changed_nothing(enum err e)
{
    return e == ERR_PIN_INCORRECT || e == ERR_PIN_OLD || e == ERR_PIN_LENGTH || e == ERR_PIN_WAIT ||
           e == ERR_PIN_LOCKED || e == ERR_PIN_MUST_CHANGE || e == ERR_POLICY || e == ERR_RELEASE ||
           e == ERR_USAGE || e == ERR_EXISTS || e == ERR_REFUSED || e == ERR_NOTFOUND;
}

static enum err install(struct change *c, const struct cli_reply *r)
{
    TRY(kit_add_password(c->app.s, c->label, c->app.role, &c->passwords.next));
    return stage_install(c, r);
}

static enum err change_files(struct change *c, struct cli_reply *r)
{
    struct cli *s = c->app.s;
    TRY(stage_fill(c));
    enum err e = send_change(c, r);
    if (e == ERR_OK) {
        e = install(c, r);
    } else if (!c->resumes && changed_nothing(e)) {
        TRY(stage_remove(c->stage));
        return e;
    }
    if (e != ERR_OK) {
        cli_note(s, "%s has the new password; keep it, and repeat the command to resume", c->stage);
    }
    return e;
}

static enum err run(struct apply *a)
{
    struct change *c = (struct change *)a;
    struct app *app = &c->app;
    struct cli *s = app->s;
    REPLY_SCOPED r = { 0 };
    APP_LOCK_SCOPED lock = APP_UNLOCKED;
    const bool files = has_files(s) && !s->options.dry_run;
    if (files) {
        TRY(app_directory_find(app));
        TRY(app_lock(s, app->directory, NULL, &lock));
        TRY(step_read(a, NULL, "status", NULL, &a->status[0]));
    }
    TRY(find_keyring(c));
    if (app->officer.file == NULL) {
        app->officer.file = app_officer_file(app->name, c->label, c->officer_file);
    }
    TRY(app_kit_open(app, c->officer_file));
    if (files) {
        TRY(stage_check(c));
        TRY(check_state(c));
    }
    if (!s->options.dry_run) {
        TRY(find_passwords(c));
    }
    if (!files || c->kind == CHANGE_END_OLD) {
        TRY(send_change(c, &r));
        return output_reply(s, &r);
    }
    TRY(change_files(c, &r));
    json_auto_t *reply = answer_json(requests[c->kind], r.reply);
    return change_report(c, reply);
}

static void change_drop(struct change *c)
{
    json_decref(c->shown);
    buf_drop(&c->spki);
    bytes_wipe(c, sizeof *c);
}

static enum err begin(struct cli *s, enum change_kind kind)
{
    const struct cli_options *o = &s->options;
    const char *name = s->argument[0], *public_key = s->argument_count > 1 ? s->argument[1] : NULL;
    struct declared_member member = { .name = "" };
    const struct declaration one = { .members = &member, .member_count = 1 };
    __attribute__((cleanup(change_drop))) struct change c = {
        /* gave_up: passwords are read once, so a failed run is repeated by its user */
        .app = { .apply = { .s = s,
                            .d = &one,
                            .serving = &member,
                            .attended = true,
                            .gave_up = true },
                 .s = s,
                 .name = name,
                 .key = o->key_count > 0 ? o->key[0] : NULL,
                 .client = { { .name = name,
                               .directory = o->out != NULL ? o->out : name,
                               .public_key = public_key } },
                 .officer.file = o->officer_file },
        .kind = kind,
        .by_officer = kind == CHANGE_REPLACE || o->officer_file != NULL,
        .new_key = kind == CHANGE_REPLACE || o->new_key || public_key != NULL,
    };
    c.app.keyring.label = c.label;
    TRY(check_options(&c));
    TRY(crypt_init());
    if (public_key != NULL && !s->confined) {
        TRY(apply_public_key(s, public_key, &c.spki));
    }
    return apply_run(&c.app.apply, run);
}

enum err cli_app_end_old(struct cli *s)
{
    return begin(s, CHANGE_END_OLD);
}

enum err cli_app_rotate(struct cli *s)
{
    return begin(s, s->options.end_old ? CHANGE_END_OLD : CHANGE_ROTATE);
}

enum err cli_app_replace(struct cli *s)
{
    return begin(s, CHANGE_REPLACE);
}
