/* SPDX-License-Identifier: Apache-2.0 */
/* The steps for a keyring: create it, assign it, replace its initial password, set its policies
 * and create its roles. Only a client of the keyring can take the last three. */
#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/apply/step.h"
#include "cli/ask.h"
#include "cli/operations.h"

#define REPORT_MS 3000u /* members report their applied index once a second */

struct keyring_work {
    struct apply *a;
    const struct declared_keyring *k;
    bool existed;
    bool needs_change;                 /* its initial password is yet to be replaced */
    const char *client_as[ROLE_COUNT]; /* for each role, an assigned client that declares it */
    char config[CLI_PATH];             /* of an assigned client whose private key is here, or "" */
};

size_t apply_declared_policy(const struct declared_keyring *k, enum policy number, size_t otherwise)
{
    const struct policy_changes *c = &k->policies.values;
    for (unsigned i = 0; i < c->count; i++) {
        if (c->row[i].number == number) {
            return c->row[i].value;
        }
    }
    return otherwise;
}

static size_t declared_policy(const struct declared_keyring *k, enum policy number)
{
    return apply_declared_policy(k, number, policy_find(POLICY_OF_KEYRING, number)->initial);
}

static enum err read_password(struct keyring_work *w, const char *file, struct cli_password *out)
{
    struct step x;
    const size_t min = declared_policy(w->k, POLICY_PIN_MIN);
    const size_t max = declared_policy(w->k, POLICY_PIN_MAX);
    step_begin(&x, w->a, NULL, "keyring create", NULL, NULL);
    step_password(&x, "password", file);
    if (w->a->planning && w->k->password != NULL && file == w->k->pin_file) {
        *out = *w->k->password;
    } else {
        TRY(password_get(&x.cli, "password", "keyring password", true, out));
    }
    REQUIRE(out->size >= min && out->size <= max,
            cli_error(w->a->s, ERR_PIN_LENGTH, "the password in %s must have %zu to %zu bytes",
                      file, min, max));
    return ERR_OK;
}

/* Unless it is declared, the initial password is derived from the final one. *p holds it. */
static enum err give_initial(struct keyring_work *w,
                             struct step *x,
                             const char *purpose,
                             struct cli_password *p)
{
    const struct declared_keyring *k = w->k;
    if (k->krso != NULL) {
        *p = *k->krso;
        if (w->needs_change) {
            step_derive_initial(p);
        }
        step_secret(x, purpose, p);
        return ERR_OK;
    }
    if (k->pin_file != NULL) {
        TRY(read_password(w, k->pin_file, p));
    }
    const char *file;
    if (k->pin_file != NULL && !w->needs_change) {
        file = k->pin_file;
    } else {
        file = k->initial_pin_file;
    }
    if (file != NULL) {
        step_password(x, purpose, file);
        return read_password(w, file, p);
    }
    step_derive_initial(p);
    step_secret(x, purpose, p);
    return ERR_OK;
}

static enum err send_creation(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    uint8_t id[ID_SIZE], encoded[LIMIT_POLICY_CHANGES];
    struct cli_ask ask = x->ask;
    operation_add_keyring_id(id, &ask);
    operation_add_policies(&x->cli, POLICY_OF_KEYRING, &x->changes, encoded, &ask);
    return admin_command_ask(&x->cli, &ask, &r);
}

static enum err create(struct keyring_work *w)
{
    PASSWORD_SCOPED initial = { .size = 0 };
    struct step x;
    const struct declared_keyring *k = w->k;
    if (k->pin_file == NULL && k->initial_pin_file == NULL) {
        return cli_error(w->a->s, ERR_CONFIG,
                         "keyring %s does not exist; to create it, add pin_file or "
                         "initial_pin_file to its section",
                         k->label);
    }
    step_begin(&x, w->a, w->a->serving, "keyring create", k->label, NULL);
    TRY(step_policies(&x, k->label, false, &k->policies.values));
    TRY(give_initial(w, &x, "password", &initial));
    if (k->krso != NULL) {
        ask_text(&x.ask, "identity", "dual");
        x.ask.set_role = ROLE_KRSO;
    }
    x.run = send_creation;
    const char *with = x.policies[0] != '\0' ? " with " : "";
    return step_take(&x, "%s%s%s", k->label, with, x.policies);
}

static enum err assign(struct keyring_work *w,
                       const struct declared_assignment *wanted,
                       const json_t *list)
{
    const struct declared_client *c = wanted->client;
    const char *role = wanted->role != NULL ? wanted->role : c->role;
    const json_t *row = step_row(list, "name", c->name);
    struct step x;
    char path[CLI_PATH];
    if (w->config[0] == '\0' &&
        (c->public_key == NULL || apply_client_has(c, "client.key", path))) {
        (void)apply_client_has(c, "ringkeep.conf", w->config);
    }
    if (c->role != NULL) {
        w->client_as[role_find(c->role)] = c->name;
    }
    step_begin(&x, w->a, w->a->serving, "keyring assign", w->k->label, c->name);
    if (row != NULL) {
        const unsigned recorded = role_find(format_field(row, "role"));
        if (role == NULL || recorded == role_find(role) || format_is(row, "role", "")) {
            return ERR_OK;
        }
        /* A declaration is the operator's, but `app add` may read the role from the application. */
        REQUIRE(wanted->role == NULL || recorded < role_find(role),
                cli_error(w->a->s, ERR_REFUSED,
                          "client %s has the weaker role %s on keyring %s; to promote it, first "
                          "run 'ringkeep keyring assign' with --role",
                          c->name, role_name(recorded), w->k->label));
    }
    if (role != NULL && !w->a->planning) {
        ask_text(&x.ask, "role", role);
    }
    return step_take(&x, "%s to %s", w->k->label, c->name);
}

static enum err assign_all(struct keyring_work *w)
{
    json_auto_t *list = NULL;
    const struct declaration *d = w->a->d;
    if (w->existed) {
        TRY(apply_list(w->a, "keyring clients", w->k->label, &list));
    }
    for (size_t i = 0; i < d->assignment_count; i++) {
        const struct declared_assignment *x = &d->assignments[i];
        if (strcmp(x->keyring, w->k->label) == 0) {
            TRY(assign(w, x, list));
        }
    }
    return ERR_OK;
}

/* -- as a client -- */

static bool lists_lagging_member(const json_t *status, json_int_t index)
{
    const json_t *rows = json_object_get(status, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (format_is(row, "alive", "yes") &&
            json_integer_value(json_object_get(row, "applied")) < index) {
            return true;
        }
    }
    return false;
}

enum err apply_await_members(struct apply *a)
{
    json_auto_t *status = NULL;
    uint64_t since_ms = 0;
    TRY(step_read(a, a->serving, "status", NULL, &status));
    const json_int_t index = json_integer_value(json_object_get(status, "applied"));
    for (size_t i = 0; i < a->d->member_count;) {
        TRY(step_read(a, &a->d->members[i], "status", NULL, &status));
        const bool current = json_integer_value(json_object_get(status, "visible")) >= index;
        if (current || !step_pause(&since_ms, a->wait_ms)) {
            i++;
        }
    }
    while (a->attended && lists_lagging_member(status, index) && step_pause(&since_ms, REPORT_MS)) {
        TRY(step_read(a, a->serving, "status", NULL, &status));
    }
    return ERR_OK;
}

struct slot_search {
    const char *label;
    bool found;
};

static void note_slot(void *arg, const char *label)
{
    struct slot_search *search = arg;
    search->found = search->found || strcmp(label, search->label) == 0;
}

enum err apply_await_slot(struct apply *a, const char *config, const char *label)
{
    struct slot_search search = { .label = label };
    uint64_t since_ms = 0;
    TRY(apply_await_members(a));
    while (client_use_labels(config, note_slot, &search) != ERR_OK || !search.found) {
        if (!step_pause(&since_ms, a->wait_ms)) {
            a->gave_up = true;
            return cli_error(a->s, ERR_UNREACHABLE,
                             "cannot reach keyring %s as a client from this machine; see 'ringkeep "
                             "client doctor --config %s', and repeat the command",
                             label, SHELL_WORD(config, "FILE"));
        }
    }
    return ERR_OK;
}

static enum err check_access(const struct keyring_work *w, const char *command)
{
    if (w->config[0] == '\0' || w->k->pin_file == NULL) {
        return cli_error(w->a->s, ERR_CONFIG,
                         "'%s' on keyring %s needs its pin_file, and an assigned client whose "
                         "directory holds the private key; declare both, or declare "
                         "initial_pin_file and let the keyring's owner run that command",
                         command, w->k->label);
    }
    return ERR_OK;
}

static enum err prepare_login(struct keyring_work *w, struct step *x, const char *role)
{
    json_auto_t *roles = NULL;
    struct apply *a = w->a;
    const char *label = w->k->label, *command = x->cli.command->name;
    TRY(check_access(w, command));
    if (w->existed) {
        TRY(step_read(a, a->serving, "keyring roles", label, &roles));
    }
    if (format_is(roles, "identity", "dual")) {
        return cli_error(a->s, ERR_REFUSED, "keyring %s has its own KRSO, who must run '%s'", label,
                         command);
    }
    TRY(step_check_attempts(a, roles, role, label));
    x->cli.options.config = w->config;
    x->as_client = true;
    if (a->planning) {
        return ERR_OK;
    }
    return apply_await_slot(a, w->config, label);
}

enum err apply_change_password(struct step *x)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED present = { .size = 0 };
    PASSWORD_SCOPED next = { .size = 0 };
    struct cli *s = &x->cli;
    const struct role_change change = { s->argument[0], *(const unsigned *)x->arg, &present,
                                        &next };
    uint8_t id[ID_SIZE];
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, change.keyring, id));
    TRY(password_get(s, "", "Current keyring password", false, &present));
    TRY(password_get(s, "new", "keyring password", true, &next));
    return operation_change_password(s, c, id, &change);
}

static enum err set_password(struct keyring_work *w)
{
    PASSWORD_SCOPED initial = { .size = 0 };
    struct step x;
    step_begin(&x, w->a, w->a->serving, "keyring password", w->k->label, NULL);
    x.run = apply_change_password;
    x.arg = &(unsigned){ ROLE_KRCO }; /* whatever role the client is configured for */
    TRY(prepare_login(w, &x, "krco"));
    TRY(give_initial(w, &x, "", &initial));
    step_password(&x, "new", w->k->pin_file);
    return step_take(&x, "%s", w->k->label);
}

/* With dual identity, the KRSO replaces the initial password, and then creates the KRCO. */
static enum err set_officers(struct keyring_work *w)
{
    json_auto_t *roles = NULL;
    PASSWORD_SCOPED officer = { .size = 0 };
    struct apply *a = w->a;
    const struct declared_keyring *k = w->k;
    TRY(check_access(w, "role set"));
    TRY(read_password(w, k->pin_file, &officer));
    if (!a->planning) {
        TRY(apply_await_slot(a, w->config, k->label));
    }
    if (w->existed || !a->planning) {
        TRY(step_read(a, a->serving, "keyring roles", k->label, &roles));
    }
    TRY(apply_role(a, &(struct wanted_role){ k->label, w->config, ROLE_KRSO, NULL, k->krso },
                   roles));
    return apply_role(a, &(struct wanted_role){ k->label, w->config, ROLE_KRCO, k->krso, &officer },
                      roles);
}

static enum err send_policies(struct step *x)
{
    const struct keyring_work *w = x->arg;
    return operation_set_policies(&x->cli, w->k->label, &x->changes);
}

static enum err set_policies(struct keyring_work *w)
{
    struct step x;
    step_begin(&x, w->a, w->a->serving, "policy set", NULL, NULL);
    TRY(step_policies(&x, w->k->label, true, &w->k->policies.values));
    if (x.policies[0] == '\0') {
        return ERR_OK;
    }
    TRY(prepare_login(w, &x, "krso"));
    x.run = send_policies;
    x.arg = w;
    step_password(&x, "", w->k->pin_file);
    return step_take(&x, "keyring %s with %s", w->k->label, x.policies);
}

/* `file` holds the role's password, or is NULL if the role is not declared. */
static enum err set_role(struct keyring_work *w, unsigned role, const char *file)
{
    json_auto_t *roles = NULL;
    PASSWORD_SCOPED officer = { .size = 0 };
    PASSWORD_SCOPED password = { .size = 0 };
    struct apply *a = w->a;
    const char *label = w->k->label, *name = role_name(role);
    if (file == NULL && w->client_as[role] == NULL) {
        return ERR_OK;
    }
    if (w->existed) {
        TRY(step_read(a, a->serving, "keyring roles", label, &roles));
    }
    const json_t *row = step_row(roles, "role", name);
    if (row != NULL && (file == NULL || !format_is(row, "must_change", "yes"))) {
        return ERR_OK;
    }
    REQUIRE(
        file != NULL,
        cli_error(
            a->s, ERR_CONFIG,
            "client %s has a role that keyring %s lacks; add %s_pin_file to that keyring's section",
            w->client_as[role], label, name));
    TRY(check_access(w, "role set"));
    TRY(read_password(w, w->k->pin_file, &officer));
    TRY(read_password(w, file, &password));
    REQUIRE(!password_same(&officer, &password),
            cli_error(a->s, ERR_CONFIG,
                      "%s holds the officer's password of keyring %s; give the role its own", file,
                      label));
    if (!a->planning) {
        TRY(apply_await_slot(a, w->config, label));
    }
    return apply_role(a, &(struct wanted_role){ label, w->config, role, &officer, &password },
                      roles);
}

/* -- the cluster's grace period -- */

enum err apply_key_grace(struct apply *a)
{
    json_auto_t *status = NULL;
    struct step x;
    const char *days = a->d->key_grace_days;
    if (days == NULL) {
        return ERR_OK;
    }
    TRY(step_read(a, a->serving, "status", NULL, &status));
    if ((uint64_t)json_integer_value(json_object_get(status, "key_grace_days")) ==
        decimal_or(days, LIMIT_GRACE_DAYS_MAX, 0)) {
        return ERR_OK;
    }
    step_begin(&x, a, a->serving, "cluster key-grace", days, NULL);
    return step_take(&x, "%s", days);
}

/* -- the sequence -- */

/* Deleted keyrings are listed too, and may have the label of a live one. */
static const json_t *find_live(const json_t *list, const char *label)
{
    const json_t *rows = json_object_get(list, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const enum state_keyring state = state_keyring_of(format_field(row, "state"));
        if (format_is(row, "label", label) &&
            (state == STATE_KEYRING_ACTIVE || state == STATE_KEYRING_UNUSED)) {
            return row;
        }
    }
    return NULL;
}

static enum err refuse_overtaken(const struct apply *a, const struct declared_keyring *k)
{
    return cli_error(a->s, ERR_USAGE,
                     "another command has just created keyring %s, and has its passwords; copy its "
                     "officer's file to %s and its application's file pin into %s, or name another "
                     "keyring with --keyring, and repeat the command",
                     k->label, k->pin_file, a->d->clients[0].directory);
}

static enum err apply_keyring(struct apply *a, const struct declared_keyring *k, const json_t *list)
{
    const json_t *row = find_live(list, k->label);
    struct keyring_work w = { .a = a, .k = k, .existed = row != NULL };
    if (row == NULL && step_row(list, "label", k->label) != NULL) {
        return cli_error(a->s, apply_obstacle(a),
                         "keyring %s was deleted; use another label, or recover it "
                         "with 'ringkeep keyring undelete'",
                         k->label);
    }
    REQUIRE(!w.existed || !k->is_new, refuse_overtaken(a, k));
    if (w.existed) {
        w.needs_change = state_keyring_of(format_field(row, "state")) == STATE_KEYRING_UNUSED;
    } else {
        w.needs_change = a->hsm.value[POLICY_HSM_FORCE_CHANGE] != 0;
    }
    if (!w.existed) {
        const enum err e = create(&w);
        REQUIRE(e != ERR_EXISTS || !k->is_new, refuse_overtaken(a, k));
        TRY(e);
    }
    TRY(assign_all(&w));
    if (k->krso != NULL) {
        TRY(set_officers(&w));
    } else if (k->pin_file != NULL && w.needs_change) {
        TRY(set_password(&w));
    }
    if (w.existed && k->policies.values.count > 0) {
        TRY(set_policies(&w));
    }
    TRY(set_role(&w, ROLE_LCO, k->lco_pin_file));
    return set_role(&w, ROLE_CU, k->cu_pin_file);
}

enum err apply_keyrings(struct apply *a)
{
    json_auto_t *list = NULL;
    if (a->d->keyring_count != 0) {
        TRY(apply_list(a, "keyring list", NULL, &list));
    }
    for (size_t i = 0; i < a->d->keyring_count; i++) {
        TRY(apply_keyring(a, &a->d->keyrings[i], list));
    }
    return ERR_OK;
}
