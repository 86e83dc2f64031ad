/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a key's name for `audit search`, and tracks when a log recorded key uses. */
#include "cli/audit/uses.h"

#include <string.h>

#include "base/os/command.h"
#include "cli/format.h"
#include "cli/key/summary.h"
#include "client/named/deleted.h"
#include "client/route.h"
#include "proto/audit/audit.h"
#include "proto/client_files.h"

/* -- a key's name -- */

/* An account's shell and the console must not use the member's own client configuration. */
static bool can_log_in(struct cli *s)
{
    bool has_password = os_is_terminal(fileno(s->out)) || s->options.config != NULL;
    for (size_t i = 0; i < s->options.source_count; i++) {
        has_password = has_password || s->options.source[i].purpose[0] == '\0';
    }
    return has_password && !s->confined;
}

static enum err add_id(json_t *ids, const uint8_t id[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    REQUIRE(json_object_set_new(ids, hex_from(bytes_of(id, ID_SIZE), hex), json_true()) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

static enum err add_version(json_t *ids, const struct key_state *state, uint32_t version)
{
    uint8_t id[ID_SIZE];
    for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
        if (key_part_id(state, version, part, id)) {
            TRY(add_id(ids, id));
        }
    }
    return ERR_OK;
}

/* A named key's record also gives the ids of its trimmed and destroyed versions. */
static enum err add_item(json_t *ids, const struct inventory_item *item)
{
    struct key_state state;
    TRY(add_id(ids, item->id));
    if (item->kind != STORED_KEY_STATE ||
        key_state_decode(buf_bytes(&item->value), &state) != ERR_OK) {
        return ERR_OK;
    }
    for (uint32_t n = 1; n <= state.latest && n < LIMIT_OBJECTS_PER_KEYRING; n++) {
        TRY(add_version(ids, &state, n));
    }
    return ERR_OK;
}

static enum err add_named(json_t *ids, const struct inventory *v, const char *name)
{
    for (size_t i = 0; i < v->count; i++) {
        const struct inventory_item *item = &v->item[i];
        if (strcmp(item->name, name) == 0 || strcmp(item->head->name, name) == 0) {
            TRY(add_item(ids, item));
        }
    }
    return ERR_OK;
}

/* Any user can search for live keys, even without a majority, so a failure only narrows the search.
 */
static enum err add_deleted(struct cli *s,
                            const struct record_store *store,
                            const char *name,
                            json_t *ids)
{
    DELETED_SET_SCOPED d = { 0 };
    if (ringkeep_login_role(store->client, store->keyring_id) != RINGKEEP_ROLE_KRCO ||
        named_deleted_read(store, &d) != ERR_OK) {
        cli_warning(s, "deleted keys could not be looked up, which needs the KRCO and a majority; "
                       "for a deleted or purged key, give object=ID");
        return ERR_OK;
    }
    cli_note(s, "the search covers live and deleted keys; for a key that was purged, or destroyed "
                "without a grace period, give object=ID");
    return add_named(ids, &d.v, name);
}

enum err audit_uses_find_key(struct cli *s, const char *keyring, const char *name, json_t **ids)
{
    CLIENT_SCOPED *c = NULL;
    KEY_SUMMARIES_SCOPED k = { 0 };
    uint8_t id[ID_SIZE];
    if (keyring == NULL || !can_log_in(s)) {
        return ERR_OK;
    }
    cli_remark(s, "logging in to keyring '%s' to look up the key's objects", keyring);
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, keyring, id));
    TRY(client_use_login(s, c, id));
    TRY(cli_checked_as(s, key_summaries_read(c, id, false, &k), "audit search"));
    *ids = json_object();
    TRY(add_named(*ids, &k.inventory, name));
    return add_deleted(s, &(struct record_store){ c, id }, name, *ids);
}

/* The name ends the note of a named key's event. */
bool audit_uses_is_of_key(const json_t *record, const char *name, const json_t *ids)
{
    static const char field[] = " name=";
    const char *named = strstr(format_field(record, "note"), field);
    return json_object_get(ids, format_field(record, "object")) != NULL ||
           format_is(record, "key_name", name) ||
           (named != NULL && strcmp(named + strlen(field), name) == 0 &&
            format_is(record, "class", "keymanage"));
}

enum err audit_uses_require_key(struct cli *s, const char *name, const json_t *ids)
{
    if (ids == NULL) {
        return cli_error(
            s, ERR_LOGIN_REQUIRED,
            "audit search: the uses, state changes and copies of '%s', and all records of an "
            "ordinary key, were not searched, because only a keyring login can look up its ids: "
            "add keyring=NAME and --pin-file, or give object=ID from ringkeep key show; "
            "to search only for the callers behind gateways, add caller=",
            name);
    }
    if (json_object_size(ids) == 0) {
        return cli_error(s, ERR_NOTFOUND,
                         "audit search: the keyring has no key named '%s'; for an earlier key of "
                         "that name, give object=ID",
                         name);
    }
    return ERR_OK;
}

/* -- when uses were recorded -- */

/* Returns whether uses are recorded after this record. */
static bool records_uses(const json_t *record, bool before)
{
    const unsigned needed = AUDIT_USAGE | AUDIT_SUCCESS;
    const char *what = format_field(record, "what"), *class = format_field(record, "class");
    char bad[LIMIT_NAME];
    unsigned choice = 0;
    if (!format_is(record, "result", "OK")) {
        return before;
    }
    const bool chooses = strcmp(what, "classes of the audit log chosen") == 0 ||
                         strstr(what, "cluster's audit classes applied") == what;
    if (chooses && audit_choice_read(format_field(record, "note"), &choice, bad) == ERR_OK) {
        return (choice & needed) == needed;
    }
    return before || strcmp(class, "usage") == 0;
}

void audit_coverage_add(struct audit_coverage *c, const json_t *record)
{
    const json_int_t n = json_integer_value(json_object_get(record, "n"));
    if (c->n != 0 && n != c->n + 1) { /* another log, or records are missing */
        c->ended_off = c->ended_off || !c->on;
        c->on = false;
    }
    c->n = n;
    const bool on = records_uses(record, c->on);
    char *time = on ? c->began : c->stopped;
    if (on != c->on && strcmp(format_field(record, "time"), time) > 0) {
        (void)snprintf(time, AUDIT_USES_TIME, "%s", format_field(record, "time"));
        output_clean(time);
    }
    c->on = on;
}

void audit_coverage_explain(struct cli *s, const struct audit_coverage *c, const char *after)
{
    char text[LIMIT_ERROR_TEXT];
    const char *when = "", *time = "";
    if (c->on && !c->ended_off) {
        if (strcmp(after, c->began) >= 0) {
            return;
        }
        when = c->stopped[0] == '\0' ? " before " : " at times before ";
        time = c->began;
    } else if (c->stopped[0] != '\0') {
        when = " at times, and not after ";
        time = c->stopped;
    } else if (c->began[0] != '\0') {
        when = " in every log";
    }
    (void)snprintf(text, sizeof text,
                   "As far as the log shows, key uses were not being recorded%s%s: that needs the "
                   "audit classes usage and success. The class first has at most a client's first "
                   "use, at the member that served it.",
                   when, time);
    cli_remark(s, "no record matches. %s ringkeep key show gives a key's last use.", text);
    if (cli_stdin_is(CLIENT_STDIN_ADMIN)) { /* the console; scripts expect only records here */
        output_json(s, json_pack("{ss}", "unrecorded", text));
    }
}
