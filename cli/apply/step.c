/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the state of a declaration's members, and checks, announces and takes single steps. */
#include "cli/apply/step.h"

#include <assert.h>
#include <poll.h>
#include <stdarg.h>

#include "base/clock.h"
#include "base/crypt/digest.h"
#include "cli/operations.h"
#include "cli/policy/text.h"
#include "cli/policy/warning.h"
#include "proto/answer_json.h"
#include "proto/role.h"

#define CO_ATTEMPTS_SPARED 6 /* the fewest with which `cluster unseal --watch` still unseals */
#define PAUSE_MIN_MS 20u
#define PAUSE_MAX_MS 500u

const json_t *step_row(const json_t *reply, const char *field, const char *text)
{
    const json_t *rows = json_object_get(reply, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (format_is(json_array_get(rows, i), field, text)) {
            return json_array_get(rows, i);
        }
    }
    return NULL;
}

enum state_member step_state(const struct apply *a, const struct declared_member *m)
{
    return state_member_of(format_field(a->status[m - a->d->members], "state"));
}

bool step_is_transient(enum err e)
{
    return cli_exit_code(e) == cli_exit_code(ERR_UNREACHABLE);
}

bool step_pause(uint64_t *since_ms, uint64_t limit_ms)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    if (*since_ms == 0) {
        *since_ms = now_ms;
    }
    if (now_ms - *since_ms >= limit_ms) {
        return false;
    }
    const uint64_t pause_ms = PAUSE_MIN_MS + (now_ms - *since_ms) / 16;
    (void)poll(NULL, 0, (int)(pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS));
    return true;
}

/* -- preparing a step, and reading -- */

void step_password(struct step *x, const char *purpose, const char *file)
{
    if (file != NULL) {
        options_set_source(&x->cli.options, purpose, file, NULL);
    }
}

void step_secret(struct step *x, const char *purpose, const struct cli_password *p)
{
    options_set_source(&x->cli.options, purpose, NULL, p);
}

void step_derive_initial(struct cli_password *p)
{
    PASSWORD_SCOPED hash = { .size = 0 };
    const struct bytes parts[] = { bytes_of_text("ringkeep initial password"),
                                   bytes_of(p->data, p->size) };
    digest_sha256(parts, 2, hash.data);
    for (size_t i = 0; i < p->size; i++) { /* the same length satisfies the same policies */
        p->data[i] = (uint8_t)('0' + hash.data[i % DIGEST_SIZE] % 64);
    }
}

static struct cli aimed_at(const struct apply *a, const struct declared_member *m)
{
    struct cli s = *a->s;
    if (m->socket != NULL || m->via != NULL) {
        s.options.socket = m->socket;
        s.options.via = m->via;
    }
    if (s.options.secrets == NULL) {
        s.options.secrets = a->d->secrets;
    }
    s.options.yes = true;
    return s;
}

void step_begin(struct step *x,
                struct apply *a,
                const struct declared_member *at,
                const char *command,
                const char *first,
                const char *second)
{
    const struct declaration *d = a->d;
    if (at == NULL) {
        at = d->members;
    }
    *x = (struct step){ .a = a, .at = at, .cli = aimed_at(a, at) };
    x->cli.command = command_named(command);
    assert(x->cli.command != NULL);
    x->cli.argument[0] = first;
    x->cli.argument[1] = second;
    x->cli.argument_count = 0;
    while (x->cli.argument_count < 2 && x->cli.argument[x->cli.argument_count] != NULL) {
        x->cli.argument_count++;
    }
    x->ask = (struct cli_ask){ .command = command_admin(command),
                               .argument = x->cli.argument,
                               .argument_count = x->cli.argument_count };
    step_password(x, "so", at->so_pin_file != NULL ? at->so_pin_file : d->so_pin_file);
    step_password(x, "po", d->po_pin_file);
    step_password(x, "co", d->co_pin_file);
    step_password(x, "domain", d->domain_pin_file);
}

enum err step_query(struct apply *a,
                    const struct declared_member *at,
                    const char *command,
                    const char *argument,
                    json_t **reply,
                    struct failure *f)
{
    REPLY_SCOPED r = { 0 };
    struct cli s = aimed_at(a, at == NULL ? a->d->members : at);
    struct admin_link link = cli_link(&s);
    const enum err e = admin_query(&link, command, argument, &r);
    *f = link.failure;
    TRY(e);
    json_decref(*reply);
    *reply = answer_json(command, r.reply);
    REQUIRE(*reply != NULL, ERR_NOMEM);
    return ERR_OK;
}

enum err step_read(struct apply *a,
                   const struct declared_member *at,
                   const char *command,
                   const char *argument,
                   json_t **reply)
{
    struct failure f;
    return cli_report(a->s, step_query(a, at, command, argument, reply, &f), &f);
}

enum err apply_list(struct apply *a, const char *command, const char *argument, json_t **reply)
{
    uint64_t since_ms = 0;
    do {
        if (a->serving != NULL) {
            TRY(step_read(a, a->serving, command, argument, reply));
        }
        if (json_object_get(*reply, "as_of") == NULL) {
            return ERR_OK;
        }
    } while (step_pause(&since_ms, a->wait_ms));
    a->gave_up = true;
    return cli_error(a->s, ERR_NO_QUORUM,
                     "the cluster has no majority; see 'ringkeep status', and repeat the command");
}

/* -- passwords -- */

/* Something that restarts a failed apply would otherwise zeroize a core or lock a role. */
enum err step_check_attempts(struct apply *a,
                             const json_t *roles,
                             const char *role,
                             const char *owner)
{
    const json_t *left = json_object_get(step_row(roles, "role", role), "tries_left");
    const json_int_t count = json_integer_value(left);
    if (a->attended && format_is(roles, "full_counter", "delays")) {
        return ERR_OK;
    }
    if (left == NULL || (role_find(role) == ROLE_CO ? count > CO_ATTEMPTS_SPARED : count != 1)) {
        return ERR_OK;
    }
    return cli_error(a->s, ERR_PIN_LOCKED,
                     "the role %s of %s has too few attempts remaining (%u); correct the "
                     "password's file, and log in once with another command to reset the count%s",
                     role, owner, (unsigned)count,
                     role_find(role) >= ROLE_KRSO ? ", or raise the policy max_failed if it is 1"
                                                  : "");
}

static enum err check_secret(struct step *x, const struct answer_login *login)
{
    PASSWORD_SCOPED p = { .size = 0 };
    bool given = false;
    TRY(password_is_given(&x->cli, login->purpose, &given));
    if (!given) {
        return cli_error(&x->cli, ERR_CONFIG,
                         "'%s' needs the %s; add %s_pin_file to [cluster], or a line '%s' to the "
                         "secrets file",
                         x->cli.command->name, password_name(login), login->purpose,
                         login->purpose);
    }
    TRY(password_get(&x->cli, login->purpose, password_name(login), login->set, &p));
    if (login->role == 0 && envelope_domain_secret_check(bytes_of(p.data, p.size)) != ERR_OK) {
        return cli_error(&x->cli, ERR_PIN_LENGTH, "the cluster secret must have at least %u bytes",
                         ENVELOPE_DOMAIN_SECRET_MIN);
    }
    return ERR_OK;
}

static enum err ask_once(struct step *x, const struct answer_login *login)
{
    struct apply *a = x->a;
    assert(login->role == ROLE_PO || login->role == ROLE_CO);
    struct cli_password *p = login->role == ROLE_PO ? &a->po : &a->co;
    step_secret(x, login->purpose, p);
    if (p->size > 0 || a->s->options.dry_run) {
        return ERR_OK;
    }
    return password_get(a->s, login->purpose, password_name(login), false, p);
}

static enum err check_officer(struct step *x, const struct answer_login *login)
{
    json_auto_t *roles = NULL;
    if (x->a->attended) {
        TRY(ask_once(x, login));
    } else {
        TRY(check_secret(x, login));
    }
    if (x->a->planning || login->set) {
        return ERR_OK;
    }
    TRY(step_read(x->a, x->at, "hsm roles", NULL, &roles));
    return step_check_attempts(x->a, roles, role_name(login->role), x->at->name);
}

enum err step_check(struct step *x)
{
    if (x->as_client || x->a->unchecked) {
        return ERR_OK;
    }
    for (const struct answer_login *l = x->cli.command->logins; l->purpose != NULL; l++) {
        if (l->role >= ROLE_KRSO) {
            continue;
        }
        TRY(check_officer(x, l));
    }
    return ERR_OK;
}

static enum err make_change(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    if (x->run != NULL) {
        return x->run(x);
    }
    return admin_command_ask(&x->cli, &x->ask, &r);
}

enum err step_take(struct step *x, const char *format, ...)
{
    struct apply *a = x->a;
    const char *command = x->cli.command->name;
    char subject[STEP_POLICIES + 4 * LIMIT_NAME];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(subject, sizeof subject, format, arguments);
    va_end(arguments);
    TRY(step_check(x));
    a->planned++;
    if (a->planning && !a->s->options.dry_run) {
        return ERR_OK;
    }
    if (a->progress != NULL) {
        (void)fprintf(a->progress, "%s%s: %s\n", a->planning ? "would run " : "", command, subject);
        (void)fflush(a->progress);
    }
    if (!a->planning) {
        TRY(make_change(x));
    }
    a->taken++;
    (void)json_array_append_new(a->changes,
                                json_pack("{ss,ss}", "command", command, "subject", subject));
    return ERR_OK;
}

/* -- policies -- */

static enum err add_verdict(struct step *x,
                            const char *keyring,
                            bool exists,
                            const struct policy_verdict *v)
{
    enum policy_scope scope = POLICY_OF_KEYRING;
    if (keyring == NULL) {
        scope = POLICY_OF_HSM;
    }
    char name[LIMIT_NAME],
        why[LIMIT_NAME + 64] =
            "apply makes no destructive change; see 'ringkeep policy set --dry-run'";
    const size_t used = strlen(x->policies);
    policy_name(policy_find(scope, v->number), name);
    if (v->error != ERR_OK) {
        policy_text_reason(scope, v, why);
    }
    if (v->error != ERR_OK || (exists && v->destructive)) {
        return cli_error(x->a->s, ERR_POLICY, "cannot change policy %s of %s from %u to %u: %s",
                         name, keyring == NULL ? x->at->name : keyring, v->from, v->to, why);
    }
    (void)snprintf(x->policies + used, sizeof x->policies - used, "%s%s=%u", used > 0 ? "," : "",
                   name, v->to);
    x->changes.row[x->changes.count++] = (struct policy_change){ v->number, v->to };
    return ERR_OK;
}

enum err step_policies(struct step *x,
                       const char *keyring,
                       bool exists,
                       const struct policy_changes *wanted)
{
    struct apply *a = x->a;
    const bool hsm = keyring == NULL;
    const enum policy_scope scope = hsm ? POLICY_OF_HSM : POLICY_OF_KEYRING;
    struct policy_changes differing = { .count = 0 };
    struct policy_verdicts v;
    struct policy_set now, after;
    if (a->unchecked) {
        x->changes = *wanted;
        return ERR_OK;
    }
    policy_set_initial(scope, &now);
    if (exists) {
        TRY(operation_read_policies(&x->cli, keyring, &now));
    }
    for (unsigned i = 0; i < wanted->count; i++) {
        if (!exists || now.value[wanted->row[i].number] != wanted->row[i].value) {
            differing.row[differing.count++] = wanted->row[i];
        }
    }
    (void)policy_change_evaluate(scope, &differing, &now, hsm ? NULL : &a->hsm, &v, &after);
    for (unsigned i = 0; i < v.count; i++) {
        TRY(add_verdict(x, keyring, exists, &v.row[i]));
    }
    if (a->s->options.dry_run) {
        policy_warning_print(a->s->err, scope, &v);
    }
    if (hsm && (a->serving == NULL || a->serving == x->at)) {
        a->hsm = after;
    }
    return ERR_OK;
}
