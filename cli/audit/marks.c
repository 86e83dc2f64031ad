/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the records that start and stop the recording of a key's signatures. */
#include "cli/audit/marks.h"

#include <string.h>

#include "cli/format.h"
#include "proto/audit/signature.h"

#define CHANGE_ID 64u

static const char *change_id(const json_t *record, char out[CHANGE_ID])
{
    (void)snprintf(out, CHANGE_ID, "%s %s", format_field(record, "op"),
                   format_field(record, "object"));
    return out;
}

/* The record shows that the key was marked at its time. "started" is the time of a marking. */
static enum err note_marked(json_t *key, const json_t *record)
{
    static const char *const copied[][2] = { { "since", "time" },
                                             { "keyring", "keyring" },
                                             { "object", "object" } };
    const char *since = format_field(key, "since");
    if (since[0] != '\0' && strcmp(since, format_field(record, "time")) < 0) {
        return ERR_OK;
    }
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++) {
        json_t *value = json_string(format_field(record, copied[i][1]));
        REQUIRE(json_object_set_new(key, copied[i][0], value) == 0, ERR_NOMEM);
    }
    if (format_is(record, "what", AUDIT_SIGNATURE_STARTED)) {
        REQUIRE(json_object_set(key, "started", json_object_get(key, "since")) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

enum err audit_marks_add(struct audit_marks *m, json_t *record, json_t **key)
{
    char id[CHANGE_ID];
    const char *public_key = format_field(record, "public_key"),
               *note = format_field(record, "note");
    *key = NULL;
    if (format_is(record, "what", "command: key change")) {
        REQUIRE(json_object_set_new(m->uncommitted, change_id(record, id), json_string(note)) == 0,
                ERR_NOMEM);
    }
    if (!format_is(record, "class", AUDIT_SIGNATURE_CLASS) || !format_is(record, "result", "OK")) {
        return ERR_OK;
    }
    *key = json_object_get(m->keys, public_key);
    if (*key == NULL) {
        *key = json_pack("{ss s[]}", "public_key", public_key, "events");
        REQUIRE(json_object_set_new(m->keys, public_key, *key) == 0, ERR_NOMEM);
    }
    if (format_is(record, "what", AUDIT_SIGNATURE_MADE)) {
        return note_marked(*key, record);
    }
    REQUIRE(json_array_append(json_object_get(*key, "events"), record) == 0, ERR_NOMEM);
    return ERR_OK;
}

/* A change of unknown outcome counts as whichever leaves less recorded. */
static bool starts(const struct audit_marks *m, const json_t *event)
{
    char id[CHANGE_ID];
    return (format_is(event, "what", AUDIT_SIGNATURE_STARTED) ||
            format_is(event, "what", AUDIT_SIGNATURE_INHERITED)) &&
           json_object_get(m->uncommitted, change_id(event, id)) == NULL;
}

static bool stops(const struct audit_marks *m, const json_t *event)
{
    char id[CHANGE_ID];
    return format_is(event, "what", AUDIT_SIGNATURE_STOPPED) &&
           strstr(format_field(m->uncommitted, change_id(event, id)), "committed=no") == NULL;
}

static bool follows(const json_t *later, const json_t *earlier)
{
    if (format_is(later, "log", format_field(earlier, "log"))) {
        return json_integer_value(json_object_get(later, "n")) >
               json_integer_value(json_object_get(earlier, "n"));
    }
    return strcmp(format_field(later, "time"), format_field(earlier, "time")) > 0;
}

/* When the same object was next marked, or "". */
static const char *resumed(const struct audit_marks *m, const json_t *events, const json_t *stop)
{
    const char *first = "";
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const char *time = format_field(event, "time");
        if (format_is(event, "object", format_field(stop, "object")) &&
            format_is(event, "keyring", format_field(stop, "keyring")) && follows(event, stop) &&
            starts(m, event) && (first[0] == '\0' || strcmp(time, first) < 0)) {
            first = time;
        }
    }
    return first;
}

static enum err judge_key(const struct audit_marks *m, struct audit_evidence *v, json_t *key)
{
    const json_t *events = json_object_get(key, "events");
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const char *object = format_field(event, "object"), *time = format_field(event, "time");
        if (starts(m, event)) {
            TRY(note_marked(key, event));
        } else if (stops(m, event)) {
            TRY(audit_evidence_gap(v, "unmarked", NULL, resumed(m, events, event),
                                   "the mark of key %s was removed at %s", object, time));
        } else if (format_is(event, "what", AUDIT_SIGNATURE_EXPORTED)) {
            TRY(audit_evidence_gap(v, "exported", NULL, "",
                                   "key %s was exported at %s, so it can sign elsewhere", object,
                                   time));
        }
    }
    return ERR_OK;
}

enum err audit_marks_end(struct audit_marks *m, struct audit_evidence *v, json_t *out)
{
    const char *public_key;
    json_t *key;
    json_object_foreach(m->keys, public_key, key)
    {
        if (json_object_get(key, "selected") == NULL) {
            continue;
        }
        TRY(judge_key(m, v, key));
        if (!format_is(key, "since", "")) {
            json_t *row =
                json_pack("{ss ss ss ss sb}", "public_key", public_key, "keyring",
                          format_field(key, "keyring"), "object", format_field(key, "object"),
                          "since", format_field(key, "since"), "since_marking",
                          format_is(key, "started", format_field(key, "since")));
            REQUIRE(json_array_append_new(out, row) == 0, ERR_NOMEM);
        }
    }
    if (json_array_size(out) > 0) {
        return ERR_OK;
    }
    return audit_evidence_gap(v, "unmarked", NULL, "",
                              "these records show no such marked key, but a mark can be older than "
                              "they are: check with ringkeep key show KEYRING KEY");
}
