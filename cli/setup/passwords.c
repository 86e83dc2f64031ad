/* SPDX-License-Identifier: Apache-2.0 */
/* The secrets of `ringkeep setup`: generates them or explains and prompts for them, and lists them
 * at the end. Each is read once for all steps. */
#include <string.h>
#include <assert.h>
#include <unistd.h>

#include "cli/member/machine.h"
#include "cli/operations.h"
#include "cli/setup/setup.h"
#include "cli/secrets_file.h"

static void describe(FILE *out, const char *purpose)
{
    const struct secret_kind *kind = secret_kind_of(purpose);
    (void)fprintf(out, "  %s\n    %s\n    %s\n", kind->name, kind->use, kind->replacement);
}

static enum err take(struct setup *x, const char *purpose, bool is_new)
{
    struct cli *s = x->s;
    assert(x->password_count < SETUP_PASSWORDS);
    struct cli_password *p = &x->password[x->password_count++];
    const char *what = secret_kind_of(purpose)->name;
    bool given = false;
    TRY(password_is_given(s, purpose, &given));
    if (!given && isatty(fileno(s->err)) == 1) {
        (void)fputc('\n', s->err);
        describe(s->err, purpose);
    }
    TRY(password_get(s, purpose, what, is_new, p));
    options_set_source(&s->options, purpose, NULL, p);
    return ERR_OK;
}

/* Generates the file of --secrets-out. It omits secrets that have their own option, and the HSM SO
 * password of an initialized core. */
static enum err generate(struct setup *x, bool new_core)
{
    static const char *const all[] = { "so", "po", "co", "domain" };
    const char *purposes[sizeof(all) / sizeof(all[0])];
    struct cli_options *o = &x->s->options;
    size_t count = 0;
    for (size_t i = new_core ? 0 : 1; i < sizeof(all) / sizeof(all[0]); i++) {
        if (options_source(o, all[i]) == NULL) {
            purposes[count++] = all[i];
        }
    }
    TRY(secrets_file_create(x->s, o->secrets_out, x->cluster, purposes, count));
    o->secrets = o->secrets_out;
    return ERR_OK;
}

enum err setup_passwords_take(struct setup *x, bool new_core)
{
    struct cli *s = x->s;
    const bool creates =
        !x->resumes && !x->is_member && x->token == NULL && s->options.restore == NULL;
    if (x->guided) {
        TRY(setup_kit_secrets(x, new_core));
    } else if (creates) {
        TRY(secrets_file_warn_of_reuse(s));
    }
    if (x->is_member) {
        if (x->invites > 0) {
            TRY(take(x, "po", false));
        }
        return s->options.restore != NULL ? take(x, "co", false) : ERR_OK;
    }
    if (s->options.secrets_out != NULL) {
        TRY(generate(x, new_core));
    }
    TRY(take(x, "so", new_core));
    if (x->token != NULL) {
        return take(x, "domain", false);
    }
    const bool is_new = s->options.restore == NULL; /* a restore keeps the backup's passwords */
    if (is_new || x->invites > 0) {
        TRY(take(x, "po", is_new));
    }
    return take(x, "co", is_new);
}

/* It is shown before it takes effect, so that an interruption cannot lose it. */
enum err setup_passwords_show_domain(struct setup *x)
{
    bool given = false;
    TRY(password_is_given(x->s, "domain", &given));
    if (given || x->s->options.domain_out != NULL) {
        return ERR_OK;
    }
    struct cli_password *p = &x->password[x->password_count++];
    TRY(password_generate(x->s, "cluster secret", p));
    options_set_source(&x->s->options, "domain", NULL, p);
    if (x->resumes) {
        (void)fputs("Discard any cluster secret that the unfinished setup showed.\n", x->s->err);
    }
    operation_show_domain(x->s, p);
    REQUIRE(fflush(x->s->err) == 0 && ferror(x->s->err) == 0, ERR_IO);
    return ERR_OK;
}

void setup_passwords_list(const struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    FILE *out = x->s->out;
    if (o->kit != NULL || (o->secrets != NULL && strcmp(o->secrets, "-") == 0)) {
        return;
    }
    (void)fputs("\nSecrets to keep:\n", out);
    describe(out, "so");
    if (x->token == NULL) {
        describe(out, "po");
        describe(out, "co");
        describe(out, "domain");
    }
    if (x->mtk[0] != '\0') {
        (void)fprintf(
            out,
            "  MTK file %s\n    It seals this core's state, which cannot be opened without it.\n",
            x->mtk);
    } else if (o->secrets != NULL && o->mtk == NULL) {
        (void)fputs("\nThe MTK, which seals the core's state, is on the same disk as that state.\n"
                    "To separate them, see --mtk in 'ringkeep help setup'.\n",
                    out);
        if (machine_has_tpm()) {
            (void)fputs("This machine's TPM can hold it: see 'ringkeep help hsm tpm'.\n", out);
        }
    }
    if (o->domain_out != NULL) {
        (void)fprintf(out, "\nThe cluster secret is in %s.\n", o->domain_out);
    }
    if (o->secrets_out != NULL) {
        (void)fprintf(out,
                      "\nThe generated secrets are in %s.\nCopy that file to each joining member. "
                      "Afterwards keep it offline, and\ndelete it from the members.\n",
                      o->secrets_out);
    } else if (o->secrets != NULL) {
        (void)fprintf(out, "\nKeep %s offline, and delete it from this machine.\n", o->secrets);
    }
}

void setup_passwords_wipe(struct setup *x)
{
    bytes_wipe(x->password, sizeof x->password);
    secrets_file_drop_input();
    x->s->options.source_count = 0;
}
