/* SPDX-License-Identifier: Apache-2.0 */
/* Interprets and prints the recorded uses of keys. */
#include "client/cli/key/uses.h"

#include <string.h>
#include <sys/param.h>

#include "client/cli/format.h"
#include "client/cli/key/version.h"
#include "client/cli/loss.h"
#include "client/named/key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/loss.h"

#define HOUR_S 3600u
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

const char *key_usage_state(const struct key_usage *k)
{
    if (k->use.last_s != 0) {
        return "used";
    }
    const bool from_creation = k->created_s != 0 && key_usage_since(k) == k->created_s;
    if (from_creation && k->use.arrived_s == 0 && !k->trimmed) {
        return "never";
    }
    return "unknown";
}

static enum key_idle why_unknown(const struct key_usage *k, uint64_t period_s)
{
    const struct client_uses *u = k->all;
    if (u->since_s == CLIENT_USES_NOT_KEPT) {
        return KEY_IDLE_NOT_KEPT;
    }
    if (u->silent > 0) {
        return KEY_IDLE_SILENT;
    }
    if (u->group != NULL) {
        return KEY_IDLE_GROUP;
    }
    if (MAX(u->begun_s, k->use.arrived_s) + period_s > u->now_s) {
        return KEY_IDLE_LATE;
    }
    return KEY_IDLE_INTERRUPTED;
}

enum key_idle key_usage_idle(const struct key_usage *k, uint64_t period_s)
{
    const uint64_t now_s = k->all->now_s, since_s = key_usage_since(k);
    uint64_t active_s = k->created_s;
    if (k->use.last_s != 0) {
        active_s = (k->use.last_s / HOUR_S + 1) * HOUR_S;
    }
    if (!k->is_secret || (active_s != 0 && active_s + period_s > now_s)) {
        return KEY_IDLE_NO;
    }
    if (since_s != 0 && since_s + period_s <= now_s) {
        return KEY_IDLE_YES;
    }
    return why_unknown(k, period_s);
}

/* -- output -- */

static const struct {
    const char *name, *text;
} reasons[KEY_IDLE_KINDS] = {
    [KEY_IDLE_NOT_KEPT] = { "not_kept", "the cluster keeps uses only once its upgrade is final" },
    [KEY_IDLE_SILENT] = { "member_silent", "a member that did not answer may know of a use" },
    [KEY_IDLE_GROUP] = { "ha_group", "the HA group's other keyrings were not asked" },
    [KEY_IDLE_LATE] = { "records_too_short", "their records begin later than the period" },
    [KEY_IDLE_INTERRUPTED] = { "interrupted",
                               "the whole period was recorded without a use, but a member that "
                               "crashed or was removed may have lost uses that it had yet to "
                               "report; none was lost since " },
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

static void put_time(json_t *row, const char *field, uint64_t seconds, bool as_date)
{
    char date[FORMAT_TIME_SIZE];
    json_t *value = json_null();
    if (seconds != 0 && as_date) {
        format_time(seconds, date);
        value = json_string(date);
    } else if (seconds != 0) {
        value = json_integer((json_int_t)seconds);
    }
    (void)json_object_set_new(row, field, value);
}

void key_usage_put(const struct key_usage *k, json_t *row)
{
    struct client_use use = k->use;
    output_clean(use.client);
    (void)json_object_set_new(row, "use_state", json_string(key_usage_state(k)));
    put_time(row, "last_used", use.last_s, false);
    if (use.client[0] == '\0' ||
        json_object_set_new(row, "last_client", json_string(use.client)) != 0) {
        (void)json_object_set_new(row, "last_client", json_null());
    }
    put_time(row, "uses_known_since", key_usage_since(k), false);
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
    if (u->since_s == CLIENT_USES_NOT_KEPT) {
        (void)fprintf(s->err,
                      "ringkeep: warning: until its upgrade is final, this cluster knows at "
                      "most the key uses since its members started\n");
    }
    if (u->silent > 0) {
        (void)fprintf(s->err,
                      "ringkeep: warning: key uses may be missing, because %u of the members "
                      "did not answer\n",
                      u->silent);
    }
    if (u->group != NULL) {
        (void)fprintf(s->err,
                      "ringkeep: warning: these are the key uses in one keyring of an HA group; "
                      "give the group '%s' to see all\n",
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

enum err key_uses_describe(struct cli *s,
                           const struct record_store *store,
                           const struct key_match *m,
                           json_t *fields)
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
    put_time(fields, "created", created_s != 0 ? created_s : k.created_s, !s->options.json);
    key_usage_put(&k, fields);
    if (!s->options.json) {
        key_uses_warn(s, &all);
        key_usage_text(fields, text);
        (void)json_object_del(fields, "use_state");
        (void)json_object_set_new(fields, "last_used", json_string(text));
        put_time(fields, "uses_known_since", key_usage_since(&k), true);
    }
    return ERR_OK;
}

void key_uses_add_sign(struct loss *l, const struct record_store *store, struct bytes ids)
{
    CLIENT_USES_SCOPED all = { 0 };
    struct key_usage k = { 0 };
    char date[FORMAT_TIME_SIZE];
    if (read_usage(store, ids, &all, &k) != ERR_OK) {
        return;
    }
    if (loss_use_is_recent(k.use.last_s, all.now_s)) {
        format_time(k.use.last_s, date);
        loss_add_sign(l, "this key was used recently, at %s by client '%s'", date, k.use.client);
    } else if (all.silent > 0) {
        loss_add_sign(
            l, "recent uses of this key are unknown, because %u of the members did not answer",
            all.silent);
    }
}
