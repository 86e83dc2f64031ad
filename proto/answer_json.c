/* SPDX-License-Identifier: Apache-2.0 */
/* Converts admin requests, replies and errors to JSON, for `ringkeep --json` and the REST API. */
#include "proto/answer_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/minimum.h"
#include "proto/answer.h"
#include "proto/delegation.h"
#include "proto/finding.h"
#include "proto/policy.h"

#include <admin.pb-c.h>

/* -- binary fields -- */

static json_t *of_hex(struct bytes b)
{
    char *hex = malloc(2 * b.size + 1);
    if (hex == NULL) {
        return NULL;
    }
    json_t *out = json_string(hex_from(b, hex));
    free(hex);
    return out;
}

/* Converts policy values to JSON: HSM policies if `name` is "core", otherwise a keyring's. */
static json_t *of_values(const char *name, struct bytes b)
{
    struct policy_set set;
    enum policy_scope scope = POLICY_OF_KEYRING;
    if (strcmp(name, "core") == 0) {
        scope = POLICY_OF_HSM;
    }
    if (policy_change_decode_set(b, &set) != ERR_OK) {
        return json_null();
    }
    json_t *out = json_object();
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        char number[8];
        (void)snprintf(number, sizeof number, "%u", n);
        if (policy_find(scope, n) != NULL) {
            (void)json_object_set_new(out, number, json_integer(set.value[n]));
        }
    }
    return out;
}

static json_t *of_verdicts(struct bytes b)
{
    struct policy_verdicts v;
    if (policy_change_decode_verdicts(b, &v) != ERR_OK) {
        return json_null();
    }
    json_t *out = json_array();
    for (unsigned i = 0; i < v.count; i++) {
        const struct policy_verdict *row = &v.row[i];
        json_t *one = json_object();
        (void)json_object_set_new(one, "policy", json_integer(row->number));
        (void)json_object_set_new(one, "from", json_integer(row->from));
        (void)json_object_set_new(one, "to", json_integer(row->to));
        (void)json_object_set_new(one, "destroys", json_boolean(row->destructive));
        /* The admin interface sets only HSM policies. */
        (void)json_object_set_new(one, "one_way",
                                  json_boolean(policy_change_is_one_way(POLICY_OF_HSM, row)));
        (void)json_object_set_new(one, "error", json_string(err_name(row->error)));
        (void)json_array_append_new(out, one);
    }
    return out;
}

static json_t *of_data(const struct answer_name *name, struct bytes b)
{
    if (name->type == ANSWER_VALUES) {
        return of_values(name->name, b);
    }
    if (name->type == ANSWER_VERDICTS) {
        return of_verdicts(b);
    }
    if (name->type == ANSWER_TEXT || name->type == ANSWER_SECRET) {
        return json_stringn((const char *)b.data, b.size);
    }
    return of_hex(b);
}

/* -- fields --------------------------------------------------------------------------------- */

/* Looks up a field in the list. An unknown bytes field is shown in hex. */
static struct answer_name name_of(const char *list, const char *name)
{
    struct answer_name out;
    while (answer_next(&list, &out)) {
        if (strcmp(out.name, name) == 0) {
            return out;
        }
    }
    return (struct answer_name){ .type = ANSWER_HEX, .text = "" };
}

static json_t *of_field(const char *list, const Ringkeep__AdminField *f)
{
    if (f->has_number) {
        return json_integer((json_int_t)f->number);
    }
    if (f->has_data) {
        const struct answer_name name = name_of(list, f->name);
        return of_data(&name, bytes_of(f->data.data, f->data.len));
    }
    if (f->text == NULL) {
        return json_null();
    }
    return json_string(f->text);
}

/* Sets a field and takes ownership of value. NULL, which invalid UTF-8 causes, becomes "?". */
static void put(json_t *object, const char *name, json_t *value)
{
    if (json_object_set_new(object, name, value) != 0) {
        (void)json_object_set_new(object, name, json_string("?"));
    }
}

static void add_to_list(json_t *object, const char *name, json_t *value)
{
    json_t *list = json_object_get(object, name);
    if (list == NULL) {
        list = json_array();
        (void)json_object_set_new(object, name, list);
    }
    if (json_array_append_new(list, value) != 0) {
        (void)json_array_append_new(list, json_string("?"));
    }
}

static void add_fields(json_t *object,
                       const char *list,
                       Ringkeep__AdminField *const *fields,
                       size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *name = fields[i]->name, *all = answer_list(name);
        if (all != NULL) {
            add_to_list(object, all, of_field(list, fields[i]));
        }
        if (all == NULL || json_object_get(object, name) == NULL) {
            put(object, name, of_field(list, fields[i]));
        }
    }
}

json_t *answer_json_finding(const struct Ringkeep__Finding *f)
{
    static const char *const severities[] = { [FINDING_OK] = "ok",
                                              [FINDING_ADVICE] = "advice",
                                              [FINDING_TODO] = "todo",
                                              [FINDING_WARNING] = "warning",
                                              [FINDING_CRITICAL] = "critical" };
    json_t *out = json_object(), *command = json_array();
    for (size_t i = 0; i < f->n_command; i++) {
        if (json_array_append_new(command, json_string(f->command[i])) != 0) {
            (void)json_array_clear(command); /* a part of a command could do something else */
            break;
        }
    }
    put(out, "id", json_string(f->id));
    put(out, "severity", json_string(severities[minimum(f->severity, (uint32_t)FINDING_CRITICAL)]));
    put(out, "subject", json_string(f->subject));
    put(out, "sentence", json_string(f->sentence));
    put(out, "detail", json_string(f->detail));
    put(out, "command", command);
    return out;
}

json_t *answer_json_findings(const struct Ringkeep__Report *report)
{
    json_t *out = json_array();
    for (size_t i = 0; report != NULL && i < report->n_findings; i++) {
        (void)json_array_append_new(out, answer_json_finding(report->findings[i]));
    }
    return out;
}

/* The checklist's field `findings` is a count. */
static void add_report(json_t *object, const Ringkeep__Report *report)
{
    if (report->verdict != NULL) {
        put(object, "verdict", json_string(report->verdict));
        put(object, "summary", json_string(report->summary));
    }
    put(object, json_object_get(object, "findings") == NULL ? "findings" : "checks",
        answer_json_findings(report));
}

json_t *answer_json(const char *command, const struct Ringkeep__AdminReply *reply)
{
    struct answer_command v = { .gives = "", .rows = "" };
    json_t *object = json_object();
    (void)answer_find(command, ' ', &v);
    (void)json_object_set_new(object, "ok", json_true());
    add_fields(object, v.gives, reply->fields, reply->n_fields);
    for (size_t i = 0; i < reply->n_notices; i++) {
        add_to_list(object, answer_list("next"), json_string(reply->notices[i]));
    }
    if (reply->n_notices > 0) {
        put(object, "next", json_string(reply->notices[0]));
    }
    if (reply->n_rows > 0 || reply->n_fields == 0 || v.rows[0] != '\0') {
        json_t *rows = json_array();
        for (size_t i = 0; i < reply->n_rows; i++) {
            json_t *row = json_object();
            add_fields(row, v.rows, reply->rows[i]->fields, reply->rows[i]->n_fields);
            (void)json_array_append_new(rows, row);
        }
        (void)json_object_set_new(object, "rows", rows);
    }
    if (reply->report != NULL) {
        add_report(object, reply->report);
    }
    return object;
}

/* -- requests ---------------------------------------------------------------------------------- */

static json_t *of_changes(struct bytes b)
{
    struct policy_changes changes;
    json_t *out = json_object();
    if (policy_change_decode(b, &changes) == ERR_OK) {
        for (unsigned i = 0; i < changes.count; i++) {
            char number[8];
            (void)snprintf(number, sizeof number, "%u", changes.row[i].number);
            (void)json_object_set_new(out, number, json_integer(changes.row[i].value));
        }
    }
    return out;
}

static void add_argument(json_t *object,
                         const struct answer_command *v,
                         const Ringkeep__AdminArgument *a)
{
    struct answer_name name = { .type = ANSWER_TEXT };
    const struct bytes data = bytes_of(a->data.data, a->data.len);
    if (!answer_takes(v, a->name, &name) || name.type == ANSWER_TEXT ||
        name.type == ANSWER_SECRET || name.type == ANSWER_HEX) {
        put(object, a->name, a->has_data ? of_hex(data) : json_string(a->text));
    } else if (name.type == ANSWER_KEYRINGS) {
        add_to_list(object, a->name, json_pack("{s:s, s:o}", "label", a->text, "id", of_hex(data)));
    } else {
        put(object, a->name, name.type == ANSWER_POLICIES ? of_changes(data) : json_true());
    }
}

static json_t *of_login(const Ringkeep__AdminEnvelope *e)
{
    char delegation[DELEGATION_TEXT];
    if (e->challenge.len == 0 && e->envelope.len == DELEGATION_SIZE) {
        return json_pack("{s:s, s:s}", "purpose", e->purpose, "lent",
                         delegation_text(e->envelope.data, delegation));
    }
    return json_pack("{s:s, s:o, s:o}", "purpose", e->purpose, "challenge",
                     of_hex(bytes_of(e->challenge.data, e->challenge.len)), "envelope",
                     of_hex(bytes_of(e->envelope.data, e->envelope.len)));
}

json_t *answer_json_request(const struct Ringkeep__AdminRequest *request)
{
    struct answer_command v = { .arguments = "", .takes = "" };
    json_t *object = json_object();
    (void)answer_find(request->command, ' ', &v);
    for (size_t i = 0; i < request->n_arguments; i++) {
        add_argument(object, &v, request->arguments[i]);
    }
    for (size_t i = 0; i < request->n_envelopes; i++) {
        add_to_list(object, "logins", of_login(request->envelopes[i]));
    }
    return object;
}

/* -- failures ---------------------------------------------------------------------------------- */

json_t *answer_json_failure(enum err e, const char *text)
{
    json_t *object = json_object();
    (void)json_object_set_new(object, "ok", json_false());
    (void)json_object_set_new(object, "error", json_string(err_name(e)));
    (void)json_object_set_new(object, "code", json_integer((json_int_t)e));
    if (text == NULL || text[0] == '\0' ||
        json_object_set_new(object, "text", json_string(text)) != 0) {
        (void)json_object_set_new(object, "text", json_string(err_text(e)));
    }
    return object;
}

const char *answer_error_text(enum err e, const char *text)
{
    if (text == NULL || text[0] == '\0') {
        return err_text(e);
    }
    return text;
}
