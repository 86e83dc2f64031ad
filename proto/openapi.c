/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the REST API's OpenAPI document from the table of admin commands. */
#include "proto/openapi.h"

#include <stdio.h>
#include <string.h>

#include "proto/answer.h"
#include "proto/envelope.h"

/* -- types ----------------------------------------------------------------------------------- */

static json_t *of_text(const char *pattern)
{
    json_t *out = json_pack("{s:s}", "type", "string");
    if (pattern != NULL) {
        (void)json_object_set_new(out, "pattern", json_string(pattern));
    }
    return out;
}

static json_t *of_number(void)
{
    return json_pack("{s:s, s:s}", "type", "integer", "format", "int64");
}

static json_t *of_reference(const char *name)
{
    char path[64];
    (void)snprintf(path, sizeof path, "#/components/schemas/%s", name);
    return json_pack("{s:s}", "$ref", path);
}

static json_t *of_list(json_t *items)
{
    return json_pack("{s:s, s:o}", "type", "array", "items", items);
}

static json_t *of_type(enum answer_type type)
{
    switch (type) {
        case ANSWER_NUMBER:
        case ANSWER_TIME: return of_number();
        case ANSWER_HEX: return of_text("^([0-9a-f]{2})*$");
        case ANSWER_EITHER: return json_pack("{s:[o,o]}", "oneOf", of_number(), of_text(NULL));
        case ANSWER_FLAG: return json_pack("{s:s}", "type", "boolean");
        case ANSWER_POLICIES:
        case ANSWER_VALUES: return of_reference("Policies");
        case ANSWER_VERDICTS: return of_list(of_reference("Verdict"));
        case ANSWER_KEYRINGS: return of_list(of_reference("NewKeyring"));
        case ANSWER_TEXT:
        case ANSWER_SECRET:
        case ANSWER_STEPS:
        default: return of_text(NULL);
    }
}

/* Builds a field's schema. A $ref gets no description, since OpenAPI 3.0 ignores its siblings. */
static json_t *of_name(const struct answer_name *n)
{
    json_t *out = of_type(n->type);
    if (n->text[0] != '\0' && json_object_get(out, "$ref") == NULL) {
        (void)json_object_set_new(out, "description", json_string(n->text));
    }
    return out;
}

/* -- responses -- */

static json_t *of_names(const char *list)
{
    struct answer_name n;
    json_t *out = json_object();
    while (answer_next(&list, &n)) {
        (void)json_object_set_new(out, n.name, of_name(&n));
        if (answer_list(n.name) != NULL) {
            (void)json_object_set_new(out, answer_list(n.name), of_list(of_text(NULL)));
        }
    }
    return out;
}

/* Adds what answer_json makes of a reply's report. */
static void add_report(json_t *fields, const char *command)
{
    const bool is_checklist = strcmp(command, "status production") == 0;
    if (strcmp(command, "status") == 0) {
        (void)json_object_set_new(fields, "verdict", of_text(NULL));
        (void)json_object_set_new(fields, "summary", of_text(NULL));
    }
    /* The finding of `member join` is its field `warning`. */
    if (is_checklist || json_object_get(fields, "next") != NULL ||
        strcmp(command, "member join") == 0) {
        json_t *finding = json_pack("{s:s, s:{s:o, s:o, s:o, s:o, s:o, s:o}}", "type", "object",
                                    "properties", "id", of_text(NULL), "severity", of_text(NULL),
                                    "subject", of_text(NULL), "sentence", of_text(NULL), "detail",
                                    of_text(NULL), "command", of_list(of_text(NULL)));
        (void)json_object_set_new(fields, is_checklist ? "checks" : "findings", of_list(finding));
    }
}

static json_t *of_answer(const struct answer_command *v)
{
    json_t *fields = of_names(v->gives);
    add_report(fields, v->command);
    (void)json_object_set_new(fields, "ok", json_pack("{s:s}", "type", "boolean"));
    if (v->rows[0] != '\0' || v->gives[0] == '\0') {
        (void)json_object_set_new(
            fields, "rows",
            of_list(json_pack("{s:s, s:o}", "type", "object", "properties", of_names(v->rows))));
    }
    return json_pack("{s:{s:s, s:{s:{s:{s:s, s:[s], s:o}}}}, s:{s:s}}", "200", "description",
                     "done", "content", "application/json", "schema", "type", "object", "required",
                     "ok", "properties", fields, "default", "$ref",
                     "#/components/responses/Failure");
}

/* -- requests -- */

typedef void each_name(json_t *into, const struct answer_name *n);

static void each_argument(const struct answer_command *v, json_t *into, each_name *each)
{
    const char *list = v->arguments, *takes = v->takes;
    struct answer_name n;
    while (answer_argument(&list, &n) == ERR_OK) {
        each(into, &n);
    }
    while (answer_next(&takes, &n)) {
        each(into, &n);
    }
}

static void add_parameter(json_t *list, const struct answer_name *n)
{
    (void)json_array_append_new(list,
                                json_pack("{s:s, s:s, s:b, s:o}", "name", n->name, "in", "query",
                                          "required", (int)n->needed, "schema", of_name(n)));
}

static void add_property(json_t *schema, const struct answer_name *n)
{
    (void)json_object_set_new(json_object_get(schema, "properties"), n->name, of_name(n));
    if (n->needed) {
        (void)json_array_append_new(json_object_get(schema, "required"), json_string(n->name));
    }
}

/* Adds the passwords, named by their purposes in admin.def. */
static void add_logins(json_t *schema, const struct answer_login *logins)
{
    char text[256] = "passwords, sealed by 'ringkeep seal':";
    if (answer_login_count(logins) == 0) {
        return;
    }
    for (const struct answer_login *l = logins; l->purpose != NULL; l++) {
        const size_t used = strlen(text);
        (void)snprintf(text + used, sizeof text - used, " %s", l->purpose);
    }
    json_t *list = of_list(of_reference("Login"));
    (void)json_object_set_new(list, "description", json_string(text));
    (void)json_object_set_new(json_object_get(schema, "properties"), "logins", list);
}

static json_t *of_body(const struct answer_command *v)
{
    json_t *schema = json_pack("{s:s, s:b, s:{}, s:[]}", "type", "object", "additionalProperties",
                               0, "properties", "required");
    each_argument(v, schema, add_property);
    add_logins(schema, v->logins);
    struct answer_name dry_run; /* a dry run needs no password, so logins is then optional */
    if (answer_login_count(v->logins) > 0 && !answer_takes(v, "dry_run", &dry_run)) {
        (void)json_array_append_new(json_object_get(schema, "required"), json_string("logins"));
    }
    if (json_array_size(json_object_get(schema, "required")) == 0) {
        (void)json_object_del(schema, "required"); /* OpenAPI forbids an empty list */
    }
    return json_pack("{s:b, s:{s:{s:o}}}", "required", 1, "content", "application/json", "schema",
                     schema);
}

static void replace(char *text, char from, char to)
{
    for (char *at = strchr(text, from); at != NULL; at = strchr(at, from)) {
        *at = to;
    }
}

static json_t *of_command(const struct answer_command *v)
{
    char id[LIMIT_NAME], group[LIMIT_NAME];
    const char *summary = v->help;
    (void)snprintf(id, sizeof id, "%s", v->command);
    (void)snprintf(group, sizeof group, "%.*s", (int)strcspn(v->command, " "), v->command);
    replace(id, ' ', '_');
    replace(id, '-', '_');
    json_t *out = json_pack("{s:s, s:[s], s:s, s:o}", "operationId", id, "tags", group, "summary",
                            summary[0] == '\0' ? v->command : summary, "responses", of_answer(v));
    if (v->read_only) {
        json_t *parameters = json_array();
        each_argument(v, parameters, add_parameter);
        (void)json_object_set_new(out, "parameters", parameters);
    } else {
        (void)json_object_set_new(out, "requestBody", of_body(v));
    }
    return json_pack("{s:o}", v->read_only ? "get" : "post", out);
}

/* -- shared schemas -- */

static json_t *of_object(const char *description,
                         const char *const names[],
                         const enum answer_type types[],
                         size_t count)
{
    json_t *fields = json_object(), *needed = json_array();
    for (size_t i = 0; i < count; i++) {
        (void)json_object_set_new(fields, names[i], of_type(types[i]));
        (void)json_array_append_new(needed, json_string(names[i]));
    }
    return json_pack("{s:s, s:s, s:o, s:o}", "type", "object", "description", description,
                     "required", needed, "properties", fields);
}
#define OBJECT(description, names, types)                                                          \
    of_object(description, names, types, sizeof(types) / sizeof((types)[0]))

static json_t *with_optional(json_t *object, const char *name)
{
    (void)json_object_set_new(json_object_get(object, "properties"), name, of_text(NULL));
    return object;
}

/* Restricts a hexadecimal property to between min and max bytes. */
static json_t *with_size(json_t *object, const char *name, size_t min, size_t max)
{
    json_t *property = json_object_get(json_object_get(object, "properties"), name);
    (void)json_object_set_new(property, "minLength", json_integer(2 * (json_int_t)min));
    (void)json_object_set_new(property, "maxLength", json_integer(2 * (json_int_t)max));
    return object;
}

static json_t *schemas(void)
{
    static const char *const login[] = { "purpose", "challenge", "envelope" },
                             *const delegation[] = { "purpose", "lent" },
                             *const keyring[] = { "label", "id" },
                             *const verdict[] = { "policy", "from", "to", "destroys", "error" },
                             *const failure[] = { "ok", "error", "code", "text" };
    static const enum answer_type login_types[] = { ANSWER_TEXT, ANSWER_HEX, ANSWER_HEX },
                                  delegation_types[] = { ANSWER_TEXT, ANSWER_TEXT },
                                  keyring_types[] = { ANSWER_TEXT, ANSWER_HEX },
                                  verdict_types[] = { ANSWER_NUMBER, ANSWER_NUMBER, ANSWER_NUMBER,
                                                      ANSWER_FLAG, ANSWER_TEXT },
                                  failure_types[] = { ANSWER_FLAG, ANSWER_TEXT, ANSWER_NUMBER,
                                                      ANSWER_TEXT };
    json_t *sealed =
        OBJECT("a password, sealed to the core that issued the challenge", login, login_types);
    return json_pack(
        "{s:{s:[o,o]}, s:o, s:o, s:o, s:{s:s, s:s, s:o}}", "Login", "anyOf",
        with_size(with_size(sealed, "challenge", ID_SIZE, ID_SIZE), "envelope", ENVELOPE_PIN,
                  LIMIT_PIN_ENVELOPE),
        OBJECT("a delegation token from 'ringkeep po delegate' or 'co delegate', in place of a "
               "password",
               delegation, delegation_types),
        "NewKeyring",
        OBJECT("a keyring to create; the id is 16 random bytes", keyring, keyring_types), "Verdict",
        OBJECT("a policy change, as evaluated by the core", verdict, verdict_types), "Failure",
        with_optional(
            OBJECT(
                "error is the error's name, code its number, text the cause and the next step, and "
                "refused the purpose of a wrong password",
                failure, failure_types),
            "refused"),
        "Policies", "type", "object", "description", "values by policy number",
        "additionalProperties", of_number());
}

static json_t *components(void)
{
    return json_pack("{s:o, s:{s:{s:s, s:{s:{s:o}}}}, s:{s:{s:s, s:s, s:s}}}", "schemas", schemas(),
                     "responses", "Failure", "description", "the request was refused or failed",
                     "content", "application/json", "schema", of_reference("Failure"),
                     "securitySchemes", "token", "type", "http", "scheme", "bearer", "description",
                     "an account's token. An account's TLS client certificate works instead, which "
                     "OpenAPI 3.0 cannot express");
}

json_t *openapi_document(void)
{
    struct answer_command v;
    json_t *paths = json_object();
    for (size_t n = 0; answer_command(n, &v); n++) {
        char path[LIMIT_NAME + 1];
        (void)snprintf(path, sizeof path, "/%s", v.command);
        replace(path, ' ', '/');
        (void)json_object_set_new(paths, path, of_command(&v));
    }
    return json_pack(
        "{s:s, s:{s:s, s:s, s:s, s:{s:s}}, s:[{s:s}], s:[{s:[]}], s:o, s:o}", "openapi", "3.0.3",
        "info", "title", "Ringkeep", "version", "1", "description",
        "The administration API of a Ringkeep cluster, with one path for each command of the CLI.",
        "license", "name", "Apache-2.0", "servers", "url", OPENAPI_ROOT, "security", "token",
        "paths", paths, "components", components());
}
