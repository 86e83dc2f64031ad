/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the answer of a search for signatures, and what it covers. */
#include <string.h>

#include "cli/audit/names.h"
#include "cli/audit/signatures.h"
#include "cli/format.h"
#include "cli/internal.h"

static void add_names(const json_t *names, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        (void)json_object_set(row, "client_name",
                              json_object_get(names, format_field(row, "client")));
        (void)json_object_set(row, "keyring_label",
                              json_object_get(names, format_field(row, "keyring")));
    }
}

/* Prints the field, or else the one named `otherwise`, after the text. */
static void put(
    FILE *out, const char *text, const json_t *row, const char *field, const char *otherwise)
{
    char value[CLI_PATH];
    (void)snprintf(value, sizeof value, "%s",
                   format_field(row, json_object_get(row, field) != NULL ? field : otherwise));
    output_clean(value);
    if (value[0] != '\0') {
        (void)fprintf(out, "%s%s", text, value);
    }
}

static void print_records(FILE *out, const json_t *records)
{
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *r = json_array_get(records, i);
        put(out, "  ", r, "time", "");
        put(out, " key=", r, "object", "public_key");
        put(out, " keyring=", r, "keyring_label", "keyring");
        put(out, " client=", r, "client_name", "client");
        put(out, " from=", r, "from", "");
        put(out, " member=", r, "member", "");
        (void)fprintf(out, " n=%lld", json_integer_value(json_object_get(r, "n")));
        put(out, " digest=", r, "digest", "");
        (void)fputc('\n', out);
    }
}

static void print_document(FILE *out, const json_t *d)
{
    put(out, "", d, "file", "");
    put(out, " (", d, "kind", "");
    put(out, " ", d, "serial", "");
    put(out, "): ", d, "verdict", "");
    put(out, "; it ", d, "why", "");
    (void)fputc('\n', out);
    print_records(out, json_object_get(d, "records"));
}

static void print_unexplained(FILE *out, const json_t *answer)
{
    const json_t *rows = json_object_get(answer, "unexplained");
    json_t *known = json_object_get(answer, "known"), *count;
    const char *kind;
    (void)fprintf(
        out, "Unexplained: %zu of %lld recorded signatures%s\n", json_array_size(rows),
        json_integer_value(json_object_get(answer, "signatures")),
        json_is_true(json_object_get(answer, "complete")) ? "" : ", but records may be missing");
    print_records(out, rows);
    json_object_foreach(known, kind, count)
    {
        (void)fprintf(out, "Known %ss: %lld\n", kind, json_integer_value(count));
    }
}

static void print_coverage(FILE *out, const json_t *answer)
{
    const json_t *keys = json_object_get(answer, "keys"), *gaps = json_object_get(answer, "gaps");
    put(out, "Searched this cluster's logs, with heads of ", answer, "heads_sealed", "");
    put(out, ", after ", answer, "after", "");
    put(out, ", before ", answer, "before", "");
    (void)fputs(json_array_size(keys) > 0 ? ", for these keys only:\n" : ".\n", out);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
        put(out, "  key=", key, "object", "");
        put(out, " keyring=", key, "keyring_label", "keyring");
        const bool exact = json_is_true(json_object_get(key, "since_marking"));
        put(out, exact ? ", marked since " : ", marked at an unknown time, first recorded ", key,
            "since", "");
        (void)fputc('\n', out);
    }
    for (size_t i = 0; i < json_array_size(gaps); i++) {
        const json_t *gap = json_array_get(gaps, i);
        (void)fputs("INCOMPLETE", out);
        put(out, " until ", gap, "until", "");
        put(out, ": ", gap, "member", "");
        put(out, ": ", gap, "text", "");
        (void)fputc('\n', out);
    }
}

static enum err print_answer(struct cli *s, json_t *answer)
{
    const json_t *documents = json_object_get(answer, "documents");
    for (size_t i = 0; i < json_array_size(documents); i++) {
        print_document(s->out, json_array_get(documents, i));
    }
    if (documents == NULL) {
        print_unexplained(s->out, answer);
    }
    print_coverage(s->out, answer);
    return ERR_OK;
}

void audit_signatures_report(struct cli *s, json_t *answer)
{
    json_auto_t *names = audit_names_by_id(s);
    const json_t *documents = json_object_get(answer, "documents");
    add_names(names, json_object_get(answer, "keys"));
    add_names(names, json_object_get(answer, "unexplained"));
    for (size_t i = 0; i < json_array_size(documents); i++) {
        add_names(names, json_object_get(json_array_get(documents, i), "records"));
    }
    (void)output_layout(s, json_incref(answer), print_answer);
}
