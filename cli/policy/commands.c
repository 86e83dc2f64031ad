/* SPDX-License-Identifier: Apache-2.0 */
/* `policy list`, `set` and `export`. They act on this core through the admin socket or, with
 * --keyring, on a keyring through the client library as its KRSO. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "cli/ask.h"
#include "proto/wire.h"
#include "cli/operations.h"
#include "client/include/ringkeep.h"
#include "cli/policy/members.h"
#include "cli/policy/text.h"
#include "cli/policy/warning.h"
#include "proto/client_files.h"
#include "proto/role.h"

#define CELL_TEXT 95 /* the longest text in a table */

/* -- reading the current values -- */

struct values {
    struct policy_set core, keyring, effective;
    bool has_keyring;
};

static enum err take_set(struct failure *f,
                         const struct cli_reply *r,
                         const char *name,
                         struct policy_set *out)
{
    uint8_t bytes[POLICY_VALUES];
    TRY(admin_reply_bytes(f, r, name, bytes, sizeof(bytes)));
    return policy_change_decode_set(bytes_of(bytes, sizeof(bytes)), out);
}

static enum err take_values(struct failure *f,
                            const struct cli_reply *r,
                            bool has_keyring,
                            struct values *out)
{
    TRY(take_set(f, r, "core", &out->core));
    out->has_keyring = has_keyring;
    if (has_keyring) {
        TRY(take_set(f, r, "keyring", &out->keyring));
        TRY(take_set(f, r, "effective", &out->effective));
    }
    return ERR_OK;
}

static enum err ask_admin(struct cli *s, const char *keyring, struct values *out)
{
    REPLY_SCOPED r = { 0 };
    struct failure f = { "" };
    const struct cli_ask ask = { .command = command_admin("policy list"),
                                 .argument = &keyring,
                                 .argument_count = keyring == NULL ? 0 : 1 };
    TRY(admin_command_ask(s, &ask, &r));
    return cli_report(s, take_values(&f, &r, keyring != NULL, out), &f);
}

/* Reads the core's policies for a check that can do without them. */
static bool knows_core(struct cli *s, struct values *out)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    return admin_call(&link, &(struct admin_call){ .command = "policy list" }, &r) == ERR_OK &&
           take_values(&link.failure, &r, false, out) == ERR_OK;
}

enum err operation_read_policies(struct cli *s, const char *keyring, struct policy_set *out)
{
    struct values v = { .has_keyring = false };
    TRY(ask_admin(s, keyring, &v));
    *out = v.has_keyring ? v.keyring : v.core;
    return ERR_OK;
}

static enum err ask_client(struct cli *s, struct values *out)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_policies p;
    uint8_t id[ID_SIZE];
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->options.keyring, id));
    TRY(cli_checked_as(s, ringkeep_policies(c, id, &p), "policies"));
    memcpy(out->core.value, p.core, sizeof(p.core));
    memcpy(out->keyring.value, p.keyring, sizeof(p.keyring));
    memcpy(out->effective.value, p.effective, sizeof(p.effective));
    out->has_keyring = true;
    return ERR_OK;
}

static enum err ask_values(struct cli *s, const char *keyring, struct values *out)
{
    memset(out, 0, sizeof(*out));
    if (s->options.keyring != NULL) {
        return ask_client(s, out);
    }
    return ask_admin(s, keyring, out);
}

/* Like ask_values, but --keyring also works for an administrator who is not a client. */
static enum err read_values(struct cli *s, const char *keyring, struct values *out)
{
    if (s->options.keyring == NULL || !admin_socket_answers(s, false)) {
        return ask_values(s, keyring, out);
    }
    memset(out, 0, sizeof(*out));
    return ask_admin(s, s->options.keyring, out);
}

/* -- list ------------------------------------------------------------------------------------ */

static const char *way_text(unsigned way)
{
    static const char *const texts[] = { "never", "off to on", "on to off", "both ways" };
    return texts[way & 3u];
}

static const char *support_text(const struct policy_row *row)
{
    if (!row->supported) {
        return "not supported";
    }
    if (row->min == row->max) {
        return "fixed";
    }
    return "yes";
}

static json_t *cells_of(const struct policy_row *row,
                        const char *name,
                        unsigned value,
                        unsigned effective)
{
    return json_pack(
        "{so ss so so ss so so ss so}", "number", json_sprintf("%u", row->number), "name", name,
        "value", json_sprintf("%u", value), "effective", json_sprintf("%u", effective), "settable",
        support_text(row), "possible", json_sprintf("%u..%u", row->min, row->max), "initial",
        json_sprintf("%u", policy_first(row)), "destructive", way_text(row->destructive), "meaning",
        json_sprintf("%.*s", CELL_TEXT, row->text));
}

/* Returns the rows of the result, and adds those of the text to `table`. */
static json_t *list_rows(const struct values *v, json_t *table)
{
    json_t *rows = json_array();
    size_t count = 0;
    char name[LIMIT_NAME];
    const struct policy_row *all = policy_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const struct policy_row *row = &all[i];
        const bool hsm = row->scope == POLICY_OF_HSM;
        if (hsm == v->has_keyring) {
            continue;
        }
        const uint32_t value = (hsm ? &v->core : &v->keyring)->value[row->number];
        const uint32_t effective = (hsm ? &v->core : &v->effective)->value[row->number];
        policy_name(row, name);
        (void)json_array_append_new(table, cells_of(row, name, value, effective));
        (void)json_array_append_new(
            rows, json_pack("{ss,si,ss,sI,sI,sI,sI,sI,ss,ss,ss}", "scope", hsm ? "hsm" : "keyring",
                            "number", (int)row->number, "name", policy_text_json_name(name),
                            "value", (json_int_t)value, "effective", (json_int_t)effective,
                            "initial", (json_int_t)policy_first(row), "least", (json_int_t)row->min,
                            "most", (json_int_t)row->max, "destructive", way_text(row->destructive),
                            "supported", support_text(row), "text", row->text));
    }
    return rows;
}

static enum err list_table(struct cli *s, const json_t *table)
{
    static const char *const head[] = { "number",    "name",        "value",
                                        "effective", "settable",    "possible",
                                        "initial",   "destructive", "meaning" };
    static const bool brief[] = { true, true, true, true, true, false, false, false, true };
    struct output_column columns[sizeof head / sizeof head[0]];
    size_t count = 0;
    for (size_t c = 0; c < sizeof head / sizeof head[0]; c++) {
        if (brief[c] || s->options.verbose) {
            columns[count++] = (struct output_column){ head[c], head[c] };
        }
    }
    return output_columns(s, table, columns, count);
}

enum err cli_policy_list(struct cli *s)
{
    struct values v;
    const char *keyring = s->argument_count > 0 ? s->argument[0] : NULL;
    TRY(read_values(s, keyring, &v));
    json_auto_t *table = json_array(), *rows = list_rows(&v, table);
    REQUIRE(json_array_size(table) == json_array_size(rows), ERR_NOMEM);
    TRY(list_table(s, table));
    return output_values(s, "{sO}", "rows", rows);
}

enum err cli_policy_export(struct cli *s)
{
    struct values v;
    BUF_SCOPED text = { 0 };
    TRY(read_values(s, NULL, &v));
    const struct policy_set *keyring = v.has_keyring ? &v.keyring : NULL;
    TRY(policy_text_export(&v.core, keyring, &text));
    TRY(cli_file_write(s, s->argument[0], buf_bytes(&text), 0644, false));
    return output_values(s, "{ss}", "file", s->argument[0]);
}

/* -- set --------------------------------------------------------------------------------------- */

/* A core's evaluation of the requested changes. */
struct evaluation {
    struct policy_verdicts verdicts;
    char code[POLICY_CONFIRM_CODE + 1]; /* what a member of 1.0.0 requires to erase keys */
    bool done;                          /* the changes were also applied */
    uint64_t objects;                   /* of a keyring, with the deleted ones */
};

struct setting {
    enum policy_scope scope;
    struct policy_changes changes;
    /* These fields are used only for keyring policies. */
    const char *keyring;
    struct ringkeep_client *client;
    uint8_t keyring_id[ID_SIZE];
};

static enum err ask_keyring(struct cli *s, struct setting *x, bool dry_run, struct evaluation *out)
{
    struct ringkeep_policy changes[POLICY_NUMBERS];
    struct ringkeep_policy_judgement j;
    for (unsigned i = 0; i < x->changes.count; i++) {
        changes[i] = (struct ringkeep_policy){ x->changes.row[i].number, x->changes.row[i].value };
    }
    const enum err e =
        (enum err)ringkeep_set_policies(x->client, x->keyring_id, changes, x->changes.count,
                                        out->code[0] != '\0' ? out->code : NULL, dry_run, &j);
    if (e == ERR_REFUSED) {
        return cli_error(s, e,
                         "the keyring was changed concurrently: check its policies, and try again");
    }
    TRY(cli_checked_as(s, e, "policies"));
    out->verdicts.count = j.count;
    for (unsigned i = 0; i < j.count; i++) {
        out->verdicts.row[i] =
            (struct policy_verdict){ (uint8_t)j.row[i].number, j.row[i].destructive,
                                     (enum err)j.row[i].error, j.row[i].from, j.row[i].to };
    }
    memcpy(out->code, j.word, sizeof(out->code));
    out->objects = j.object_count;
    if (out->code[0] != '\0' && out->objects > 0) {
        policy_change_refuse(&out->verdicts, ERR_EXISTS);
    }
    return ERR_OK;
}

static bool is_possible(const struct evaluation *j)
{
    bool possible = true;
    for (unsigned i = 0; i < j->verdicts.count; i++) {
        possible = possible && j->verdicts.row[i].error == ERR_OK;
    }
    return possible;
}

/* Evaluates the changes in a dry run, which explains any refusal, and then applies them if they are
 * valid. */
static enum err evaluate_keyring(struct cli *s, struct setting *x, struct evaluation *out)
{
    TRY(ask_keyring(s, x, true, out));
    if (s->options.dry_run || !is_possible(out)) {
        return ERR_OK;
    }
    struct evaluation after = *out;
    TRY(policy_warning_confirm(s, x->scope, &out->verdicts));
    TRY(ask_keyring(s, x, false, &after));
    out->done = true;
    return ERR_OK;
}

static enum err take_evaluation(struct cli *s, const struct cli_reply *r, struct evaluation *out)
{
    const struct Ringkeep__AdminField *verdicts = admin_socket_field(r, "verdicts");
    const struct Ringkeep__AdminField *code = admin_socket_field(r, "word");
    const struct Ringkeep__AdminField *done = admin_socket_field(r, "done");
    if (verdicts == NULL ||
        policy_change_decode_verdicts(wire_bytes(verdicts->data), &out->verdicts) != ERR_OK) {
        return cli_error(s, ERR_PROTOCOL, "the member's policy evaluation is malformed");
    }
    if (code != NULL && code->data.len > 0) { /* a member of 1.0.0 offers to zeroize its core */
        policy_change_refuse(&out->verdicts, ERR_WRONG_STATE);
    }
    out->done = done != NULL && done->number == 1;
    return ERR_OK;
}

/* Warns of one-way HSM policy changes and asks for confirmation. They are evaluated locally,
 * because a dry run in the core would cost a second login or quorum. If the current values cannot
 * be read, every switch is assumed to change. */
static enum err confirm_core(struct cli *s, const struct policy_changes *c)
{
    struct values now = { .has_keyring = false };
    struct policy_set after;
    struct policy_verdicts v;
    for (unsigned i = 0; i < c->count; i++) {
        now.core.value[c->row[i].number] = c->row[i].value == 0 ? 1 : 0;
    }
    if (policy_change_evaluate(POLICY_OF_HSM, c, &now.core, NULL, &v, &after) != ERR_OK ||
        !policy_warning_applies(POLICY_OF_HSM, &v)) {
        return ERR_OK; /* the core reports invalid changes */
    }
    if (!s->seals) {
        (void)knows_core(s, &now);
    }
    TRY(policy_change_evaluate(POLICY_OF_HSM, c, &now.core, NULL, &v, &after));
    return policy_warning_confirm(s, POLICY_OF_HSM, &v);
}

static enum err evaluate_core(struct cli *s, const struct setting *x, struct evaluation *out)
{
    REPLY_SCOPED r = { 0 };
    uint8_t changes[LIMIT_POLICY_CHANGES];
    struct cli_ask ask = { .command = command_admin("policy set") };
    const size_t size = policy_change_encode(&x->changes, changes);
    ask_data(&ask, "changes", bytes_of(changes, size));
    ask_flag(&ask, "dry_run", s->options.dry_run);
    if (!s->options.dry_run) {
        TRY(confirm_core(s, &x->changes));
    }
    TRY(admin_command_ask(s, &ask, &r));
    return take_evaluation(s, &r, out);
}

/* Reports each refused change. Returns ERR_POLICY if there is any. */
static enum err report_refusals(struct cli *s, const struct setting *x, const struct evaluation *j)
{
    enum err first = ERR_OK;
    for (unsigned i = 0; i < j->verdicts.count; i++) {
        const struct policy_verdict *v = &j->verdicts.row[i];
        char why[LIMIT_NAME + 64];
        if (v->error != ERR_OK) {
            policy_text_reason(x->scope, v, why);
            const struct policy_row *row = policy_find(x->scope, v->number);
            char name[LIMIT_NAME] = "unknown";
            if (row != NULL) {
                policy_name(row, name);
            }
            first = cli_error(s, ERR_POLICY, "cannot set %s policy %u (%s) to %u: %s",
                              x->scope == POLICY_OF_HSM ? "HSM" : "keyring", v->number, name, v->to,
                              why);
        }
    }
    return first;
}

enum err policy_commands_check_initial(struct cli *s, const struct policy_changes *c)
{
    const struct setting x = { .scope = POLICY_OF_KEYRING };
    struct evaluation j = { .done = false };
    struct policy_set initial, after;
    struct values v = { .has_keyring = false };
    policy_set_initial(POLICY_OF_KEYRING, &initial);
    if (!knows_core(s, &v)) {
        return ERR_OK; /* the account may lack `policy list`; the core checks anyway */
    }
    const enum err e =
        policy_change_evaluate(POLICY_OF_KEYRING, c, &initial, &v.core, &j.verdicts, &after);
    if (e == ERR_OK) {
        return e;
    }
    return report_refusals(s, &x, &j);
}

struct outcome {
    const struct setting *x;
    const struct evaluation *j;
};

static void print_consequences(struct cli *s, const void *arg)
{
    const struct outcome *o = arg;
    if (s->options.dry_run) {
        policy_warning_print(s->out, o->x->scope, &o->j->verdicts);
    }
    if (o->x->scope == POLICY_OF_KEYRING && policy_change_destroys(&o->j->verdicts)) {
        (void)fprintf(s->out, "A destructive change removes the LCO and CU, and the officers' "
                              "passwords must be changed before keys are created.\n");
    }
}

static void show(struct cli *s, const struct setting *x, const struct evaluation *j)
{
    json_t *rows = json_array();
    for (unsigned i = 0; i < j->verdicts.count; i++) {
        const struct policy_verdict *v = &j->verdicts.row[i];
        output_text(s, "policy %u: %u -> %u%s\n", v->number, v->from, v->to,
                    v->destructive ? ", destructive" : "");
        (void)json_array_append_new(rows,
                                    json_pack("{si,sI,sI,sb,sb}", "number", (int)v->number, "from",
                                              (json_int_t)v->from, "to", (json_int_t)v->to,
                                              "destructive", v->destructive ? 1 : 0, "one_way",
                                              policy_change_is_one_way(x->scope, v)));
    }
    output_section(s, print_consequences, &(struct outcome){ x, j });
    json_t *result =
        json_pack("{sb,sb,sb,ss,sI,so*,so}", "changed", j->done ? 1 : 0, "destroys", 0, "one_way",
                  policy_warning_applies(x->scope, &j->verdicts), "word", "",
                  x->scope == POLICY_OF_HSM ? "others_with_smk" : "objects", (json_int_t)j->objects,
                  "warning", policy_warning_risks(x->scope, &j->verdicts), "rows", rows);
    (void)output_result(s, result, s->options.dry_run ? "nothing was changed (dry run)\n" : "ok\n");
}

static enum err evaluate_as_krso(struct cli *s, struct setting *x, struct evaluation *out)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, x->keyring, x->keyring_id));
    if (cli_stdin_is(CLIENT_STDIN_TICKET)) {
        TRY(client_use_ticket(c, x->keyring_id, ROLE_KRSO));
    } else {
        TRY(password_get(s, "", "KRSO password", false, &p));
        TRY(client_use_password(s, c, x->keyring_id, ROLE_KRSO, &p));
    }
    x->client = c;
    return evaluate_keyring(s, x, out);
}

static enum err set_all(struct cli *s, struct setting *x, struct evaluation *j)
{
    if (x->scope == POLICY_OF_HSM) {
        TRY(evaluate_core(s, x, j));
    } else {
        TRY(evaluate_as_krso(s, x, j));
    }
    return report_refusals(s, x, j);
}

static struct setting setting_of(const char *keyring)
{
    return (struct setting){ .scope = keyring == NULL ? POLICY_OF_HSM : POLICY_OF_KEYRING,
                             .keyring = keyring };
}

enum err operation_set_policies(struct cli *s,
                                const char *keyring,
                                const struct policy_changes *changes)
{
    struct setting x = setting_of(keyring);
    struct evaluation j = { .done = false };
    x.changes = *changes;
    return set_all(s, &x, &j);
}

static enum err set_on_members(struct cli *s, const struct setting *x)
{
    struct evaluation j = { .done = false };
    struct policy_set initial, after;
    if (x->keyring != NULL || s->options.confirm != NULL || s->options.ped_count > 0 || s->seals) {
        return cli_error(s, ERR_USAGE,
                         "--all-members sets HSM policies with a password: it cannot be combined "
                         "with --keyring, --confirm, --ped or seal");
    }
    policy_set_initial(POLICY_OF_HSM, &initial);
    if (policy_change_evaluate(POLICY_OF_HSM, &x->changes, &initial, NULL, &j.verdicts, &after) !=
        ERR_OK) {
        return report_refusals(s, x, &j);
    }
    return policy_members_set(s, &x->changes);
}

enum err cli_policy_set(struct cli *s)
{
    struct setting x = setting_of(s->options.keyring);
    struct evaluation j = { .done = false };
    if (s->options.policy_template != NULL || s->options.profile != NULL) {
        TRY(policy_text_given(s, x.scope, &x.changes));
    } else {
        TRY(policy_text_options(s, x.scope, &x.changes));
    }
    if (s->options.all_members) {
        return set_on_members(s, &x);
    }
    TRY(set_all(s, &x, &j));
    show(s, &x, &j);
    return ERR_OK;
}
