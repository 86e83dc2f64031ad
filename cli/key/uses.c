/* SPDX-License-Identifier: Apache-2.0 */
/* Interprets and prints the recorded uses of keys. */
#include "cli/key/uses.h"

#include <string.h>
#include <sys/param.h>

#include "cli/format.h"
#include "cli/key/held.h"
#include "cli/key/version.h"
#include "cli/loss.h"
#include "client/named/key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/loss.h"

#define HOUR_S 3600u
#define GAP_PARTS 100u /* gaps are short if they add up to one such part of the period at most */
#define IDS_MAX ((size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE)

/* -- what is known -- */

void key_usage_add(struct key_usage *k, const uint8_t object_id[ID_SIZE])
{
    const struct client_use use = client_uses_of(k->all, object_id);
    client_use_merge(&k->use, &use);
    if (k->objects++ == 0 || use.created_s < k->created_s) {
        k->created_s = use.created_s;
    }
}

uint64_t key_usage_since(const struct key_usage *k)
{
    const struct client_uses *u = k->all;
    const uint64_t since_s = MAX(u->since_s, MAX(k->use.arrived_s, k->created_s));
    if (!k->is_secret || u->silent > 0 || u->group != NULL || u->since_s > u->now_s) {
        return 0;
    }
    return since_s;
}

bool key_usage_is_never(const struct key_usage *k)
{
    const bool from_creation = k->created_s != 0 && key_usage_since(k) == k->created_s;
    return from_creation && k->use.last_s == 0 && k->use.arrived_s == 0 && !k->trimmed &&
           k->use.fetched_s == 0 && !k->held;
}

/* The time since which all its refused attempts are known, or 0 if there is none. */
static uint64_t refusals_since(const struct key_usage *k)
{
    const uint64_t since_s = key_usage_since(k), kept_s = k->all->refusals_s;
    return since_s == 0 || kept_s > k->all->now_s ? 0 : MAX(since_s, kept_s);
}

const char *key_usage_state(const struct key_usage *k)
{
    if (k->use.last_s != 0) {
        return "used";
    }
    return key_usage_is_never(k) ? "never" : "unknown";
}

static enum key_idle why_unknown(const struct key_usage *k, uint64_t period_s)
{
    const struct client_uses *u = k->all;
    if (u->silent > 0) {
        return KEY_IDLE_SILENT;
    }
    if (u->group != NULL) {
        return KEY_IDLE_GROUP;
    }
    if (MAX(u->begun_s, k->use.arrived_s) + period_s > u->now_s) {
        return KEY_IDLE_LATE;
    }
    const uint64_t gaps_s = use_gaps_length(&u->gaps, u->now_s - period_s);
    return gaps_s > 0 && gaps_s <= period_s / GAP_PARTS ? KEY_IDLE_SHORT_GAP : KEY_IDLE_INTERRUPTED;
}

enum key_idle key_usage_idle(const struct key_usage *k, uint64_t period_s)
{
    const uint64_t now_s = k->all->now_s, since_s = key_usage_since(k);
    uint64_t active_s = k->created_s;
    const uint64_t wanted_s = MAX(k->use.last_s, k->use.refused_s), kept_s = k->all->refusals_s;
    if (wanted_s != 0) {
        active_s = (wanted_s / HOUR_S + 1) * HOUR_S;
    }
    if (!k->is_secret || k->held || (active_s != 0 && active_s + period_s > now_s)) {
        return KEY_IDLE_NO;
    }
    const bool covered = since_s != 0 && since_s + period_s <= now_s;
    const enum key_idle idle = covered ? KEY_IDLE_YES : why_unknown(k, period_s);
    if (key_idle_selects(idle) && k->restricted && (kept_s > now_s || kept_s + period_s > now_s)) {
        return KEY_IDLE_NO_REFUSALS;
    }
    return idle;
}

/* -- output -- */

static const struct {
    const char *name, *text;
} reasons[KEY_IDLE_KINDS] = {
    [KEY_IDLE_SILENT] = { "member_silent", "a member that did not answer may know of a use" },
    [KEY_IDLE_GROUP] = { "ha_group", "the HA group's other keyrings were not asked" },
    [KEY_IDLE_LATE] = { "records_too_short", "their records begin later than the period" },
    [KEY_IDLE_INTERRUPTED] = { "interrupted",
                               "the whole period was recorded without a use, but a member that "
                               "crashed or was removed may have lost uses that it had yet to "
                               "report; none was lost since " },
    [KEY_IDLE_SHORT_GAP] = { "short_gap",
                             "they were unused, unless all their uses were at a member that "
                             "crashed or was removed, within the gaps below" },
    [KEY_IDLE_NO_REFUSALS] = { "refusals_not_kept",
                               "their state refuses uses, and the cluster has not kept refused "
                               "attempts for the whole period, so a client may still ask for "
                               "them" },
};

const char *key_idle_reason(enum key_idle idle)
{
    return reasons[idle].name;
}

void key_idle_explain(struct cli *s, const struct client_uses *u, enum key_idle idle, size_t count)
{
    char date[FORMAT_TIME_SIZE] = "";
    if (idle == KEY_IDLE_INTERRUPTED) {
        format_time(u->since_s, date);
    }
    (void)fprintf(s->err, "  %zu %s: %s%s\n", count, reasons[idle].name, reasons[idle].text, date);
}

json_t *key_uses_gaps(struct cli *s, const struct client_uses *u, uint64_t period_s)
{
    json_t *all = json_array();
    const uint64_t start_s = MAX(u->begun_s, u->now_s - MIN(period_s, u->now_s));
    for (const struct use_gap *g = u->gaps.gap; g < u->gaps.gap + u->gaps.count; g++) {
        char from[FORMAT_TIME_SIZE], to[FORMAT_TIME_SIZE];
        const uint64_t from_s = MAX(g->from_s, u->begun_s);
        if (g->to_s <= start_s) {
            continue;
        }
        (void)json_array_append_new(
            all, json_pack("{sI sI}", "from", (json_int_t)from_s, "to", (json_int_t)g->to_s));
        if (s != NULL) {
            format_time(from_s, from);
            format_time(g->to_s, to);
            cli_remark(s, "gap: one member's uses from %s to %s may be missing", from, to);
        }
    }
    return all;
}

static void put_client(json_t *row, const char *field, char *name)
{
    output_clean(name);
    if (name[0] == '\0' || json_object_set_new(row, field, json_string(name)) != 0) {
        (void)json_object_set_new(row, field, json_null());
    }
}

/* A caller of an earlier hour did not make the last use, and one of another client may not have. */
static void put_caller(json_t *row, const struct client_use *use)
{
    const uint64_t hour_s = 3600;
    char text[sizeof use->caller + sizeof " via " + LIMIT_NAME] = "";
    if (use->last_s != 0 && use->caller_s / hour_s >= use->last_s / hour_s) {
        const bool same = strcmp(use->caller_client, use->client) == 0;
        (void)snprintf(text, sizeof text, "%s%s%s", use->caller, same ? "" : " via ",
                       same ? "" : use->caller_client);
    }
    put_client(row, "last_caller", text);
}

void key_usage_put_holder(const struct key_usage *k, json_t *row)
{
    (void)json_object_set_new(row, "held_by", json_pack("s?", k->held ? "kmip" : NULL));
}

void key_usage_put(const struct key_usage *k, json_t *row)
{
    struct client_use use = k->use;
    (void)json_object_set_new(row, "use_state", json_string(key_usage_state(k)));
    format_put_nonzero(row, "last_used", use.last_s);
    put_client(row, "last_client", use.client);
    put_caller(row, &use);
    format_put_nonzero(row, "uses_known_since", key_usage_since(k));
    format_put_nonzero(row, "last_refused", use.refused_s);
    put_client(row, "last_refused_client", use.refused_client);
    format_put_nonzero(row, "refusals_known_since", refusals_since(k));
}

void key_usage_text(const json_t *row, char out[KEY_USAGE_TEXT])
{
    char date[FORMAT_TIME_SIZE];
    const int minutes = (int)strlen("2030-12-31 23:59");
    const json_int_t last_s = json_integer_value(json_object_get(row, "last_used"));
    const json_int_t since_s = json_integer_value(json_object_get(row, "uses_known_since"));
    const char *state = json_string_value(json_object_get(row, "use_state"));
    if (last_s != 0) {
        format_time((uint64_t)last_s, date);
        (void)snprintf(out, KEY_USAGE_TEXT, "%.*s UTC", minutes, date);
    } else if (json_is_string(json_object_get(row, "held_by"))) {
        (void)snprintf(out, KEY_USAGE_TEXT, "held by a client");
    } else if (state != NULL && strcmp(state, "never") == 0) {
        (void)snprintf(out, KEY_USAGE_TEXT, "never");
    } else if (since_s != 0) {
        format_time((uint64_t)since_s, date);
        (void)snprintf(out, KEY_USAGE_TEXT, "none since %.*s UTC", minutes, date);
    } else {
        (void)snprintf(out, KEY_USAGE_TEXT, "unknown");
    }
}

void key_uses_warn(struct cli *s, const struct client_uses *u)
{
    if (u->silent > 0) {
        cli_warning(s, "key uses may be missing, because %u of the members did not answer",
                    u->silent);
    }
    if (u->group != NULL) {
        cli_warning(
            s,
            "these are the key uses in one keyring of an HA group; give the group '%s' to see all",
            u->group);
    }
}

/* -- single keys -- */

static enum err add_id(struct buf *ids, const uint8_t id[ID_SIZE])
{
    return buf_append(ids, bytes_of(id, ID_SIZE), IDS_MAX);
}

enum err key_uses_list_versions(const struct ringkeep_named *named, uint32_t last, struct buf *ids)
{
    for (uint32_t n = key_version_oldest(named); n <= MIN(last, named->latest_version); n++) {
        const struct ringkeep_named_version v = named_version((const struct named_key *)named, n);
        TRY(add_id(ids, v.key_id));
        if (v.has_public) {
            TRY(add_id(ids, v.public_id));
        }
        if (v.has_hmac) {
            TRY(add_id(ids, v.hmac_id));
        }
    }
    return ERR_OK;
}

static enum err read_usage(const struct record_store *store,
                           struct bytes ids,
                           struct client_uses *all,
                           struct key_usage *k)
{
    k->all = all;
    if (ids.size > 0) {
        TRY(client_uses_read(store->client, store->keyring_id, ids, all));
    }
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        key_usage_add(k, ids.data + at);
    }
    return ERR_OK;
}

/* For a person, the lines about refusals and holders appear only where they say something. */
static void reword_refusals(const struct key_usage *k, json_t *wording)
{
    char date[FORMAT_TIME_SIZE];
    (void)json_object_set_new(wording, "refusals_known_since", json_null());
    if (!k->held) {
        (void)json_object_set_new(wording, "held_by", json_null());
    }
    if (k->use.refused_s != 0) {
        return;
    }
    format_time(refusals_since(k), date);
    (void)json_object_set_new(wording, "last_refused_client", json_null());
    (void)json_object_set_new(wording, "last_refused",
                              !k->restricted           ? json_null()
                              : refusals_since(k) == 0 ? json_string("unknown")
                                                       : json_sprintf("none since %s", date));
}

static void warn_of_uses(struct cli *s, const void *uses)
{
    key_uses_warn(s, uses);
}

enum err key_uses_describe(struct cli *s,
                           const struct record_store *store,
                           const struct key_match *m,
                           json_t *fields,
                           json_t *wording)
{
    BUF_SCOPED ids = { 0 };
    CLIENT_USES_SCOPED all = { 0 };
    struct key_usage k = { .is_secret = m->class[0] != CKO_PUBLIC_KEY };
    char text[KEY_USAGE_TEXT];
    uint64_t created_s = 0;
    TRY(add_id(&ids, m->found[0]));
    if (m->named != NULL) {
        TRY(key_uses_list_versions(m->named, UINT32_MAX, &ids));
        k.trimmed = key_version_oldest(m->named) > 1;
        created_s = named_version((const struct named_key *)m->named, key_version_oldest(m->named))
                        .created_s;
    }
    TRY(read_usage(store, buf_bytes(&ids), &all, &k));
    format_put_nonzero(fields, "created", created_s != 0 ? created_s : k.created_s);
    k.restricted =
        (restriction_shown(restriction_of(buf_bytes(&m->attributes))) & RESTRICTION_USE) != 0;
    k.held = key_holders_find(store, &all, buf_bytes(&ids)).held;
    key_usage_put(&k, fields);
    key_usage_put_holder(&k, fields);
    output_section(s, warn_of_uses, &all);
    key_usage_text(fields, text);
    (void)json_object_set_new(wording, "use_state", json_null());
    if (json_is_null(json_object_get(fields, "last_caller"))) {
        (void)json_object_set_new(wording, "last_caller", json_null());
    }
    (void)json_object_set_new(wording, "last_used", json_string(text));
    reword_refusals(&k, wording);
    return ERR_OK;
}

static void add_recent(struct loss *l, const struct key_usage *k)
{
    const struct client_uses *all = k->all;
    char date[FORMAT_TIME_SIZE];
    if (loss_use_is_recent(k->use.last_s, all->now_s)) {
        format_time(k->use.last_s, date);
        loss_add_sign(l, "this key was used recently, at %s by client '%s'", date, k->use.client);
    } else if (all->silent > 0) {
        loss_add_sign(
            l, "recent uses of this key are unknown, because %u of the members did not answer",
            all->silent);
    }
    if (loss_use_is_recent(k->use.refused_s, all->now_s)) {
        format_time(k->use.refused_s, date);
        loss_add_sign(l, "this key is still asked for: its state refused client '%s' at %s",
                      k->use.refused_client, date);
    }
}

void key_uses_add_sign(struct loss *l, const struct record_store *store, struct bytes ids)
{
    CLIENT_USES_SCOPED all = { 0 };
    struct key_usage k = { 0 };
    if (read_usage(store, ids, &all, &k) == ERR_OK) {
        add_recent(l, &k);
    }
}

void key_uses_add_all_signs(struct loss *l, const struct record_store *store, struct bytes ids)
{
    CLIENT_USES_SCOPED all = { 0 };
    struct key_usage k = { 0 };
    if (read_usage(store, ids, &all, &k) != ERR_OK) {
        return;
    }
    add_recent(l, &k);
    const struct key_holders found = key_holders_find(store, &all, ids);
    if (found.active) {
        loss_add_sign(l, "this key is Active in KMIP, so a client may hold it in memory and "
                         "need it at its next start");
    } else if (found.held) {
        loss_add_sign(l, "a KMIP client has had this key and has not revoked it, so it may hold it "
                         "in memory and need it at its next start");
    }
}
