/* SPDX-License-Identifier: Apache-2.0 */
/* Settings of a named key that two members have changed, each while the other was down.
 *
 * Newer settings replace older ones as a whole, which would undo the first change. So such a change
 * leaves a marker for its key. Settings that both have one are given the same date, and the merge
 * then takes the stricter value of each (proto/stored/merge.c). */
#include <stdio.h>

#include "client/ha/sync.h"

#define ALONE "settings-"
#define ALONE_NAME (sizeof ALONE + (size_t)2 * ID_SIZE)

void ha_key_settings_drop(struct ha_key_settings *x)
{
    buf_drop(&x->value);
}

enum err ha_key_settings_read(struct ha_key_settings *x)
{
    x->record = (struct ringkeep_record){ RECORD_SPACE_KEYS, x->name, 0 };
    TRY(ha_record_read(x->at, &x->record, RINGKEEP_LINEARIZABLE, &x->value));
    x->usable =
        key_state_decode(buf_bytes(&x->value), &x->k) == ERR_OK && key_state_is_usable(&x->k);
    return ERR_OK;
}

enum err ha_key_settings_date(struct ha_key_settings *x, uint64_t configured)
{
    BUF_SCOPED value = { 0 };
    x->k.configured = configured;
    TRY(key_state_encode(&x->k, &value));
    return (enum err)ringkeep_record_put(x->at->client, x->at->id, &x->record, value.data,
                                         value.size);
}

static struct ringkeep_record alone_marker(const uint8_t id[ID_SIZE], char name[ALONE_NAME])
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(name, ALONE_NAME, ALONE "%s", hex_from(bytes_of(id, ID_SIZE), hex));
    return (struct ringkeep_record){ HA_MARKERS, name, 0 };
}

enum err ha_split_mark(struct ha_group *g, const uint8_t record_id[ID_SIZE], const char *key)
{
    HA_EACH_OF (g, ha_reachable(g), m) {
        char name[ALONE_NAME];
        struct ringkeep_record r = alone_marker(record_id, name);
        const enum err e = (enum err)ringkeep_record_put(m->client, m->id, &r, key, strlen(key));
        REQUIRE(e == ERR_OK || e == ERR_CONFLICT, ha_result(g, m, e));
    }
    return ERR_OK;
}

static enum err tie_settings(struct ha_sync *s,
                             struct ha_member *m,
                             unsigned marked,
                             const char *key)
{
    char text[RINGKEEP_NAME_MAX + LIMIT_ERROR_TEXT];
    HA_SETTINGS_SCOPED own = { .at = m, .name = key };
    TRY(ha_key_settings_read(&own));
    uint64_t newest = own.k.configured;
    HA_EACH_OF (s->group, marked & ~m->bit, at) {
        HA_SETTINGS_SCOPED other = { .at = at, .name = key };
        TRY(ha_key_settings_read(&other));
        if (ha_is_same_key(&own, &other) && other.k.configured > newest) {
            newest = other.k.configured;
        }
    }
    if (newest == own.k.configured) {
        return ERR_OK;
    }
    TRY(ha_key_settings_date(&own, newest));
    (void)snprintf(text, sizeof text,
                   "key '%s' was configured apart from another keyring, so the stricter value of "
                   "each setting applies; see 'ringkeep key show'",
                   key);
    ha_sync_warn(s, m, text);
    return ERR_OK;
}

static enum err end_split(struct ha_sync *s, const struct ha_difference *r)
{
    BUF_SCOPED value = { 0 };
    char name[ALONE_NAME], key[RINGKEEP_NAME_MAX + 1] = "";
    unsigned marked = 0;
    HA_EACH_OF (s->group, s->present & r->at[HA_OBJECT], m) {
        struct ringkeep_record marker = alone_marker(r->id, name);
        TRY(ha_result(s->group, m, ha_record_read(m, &marker, 0, &value)));
        if (value.size > 0) {
            marked |= m->bit;
            (void)snprintf(key, sizeof key, "%.*s", (int)value.size, (const char *)value.data);
        }
    }
    HA_EACH_OF (s->group, marked, m) {
        TRY(ha_result(s->group, m, tie_settings(s, m, marked, key)));
    }
    HA_EACH_OF (s->group, s->present == s->group->all ? marked : 0, m) {
        const struct ringkeep_record marker = alone_marker(r->id, name);
        const enum err e = (enum err)ringkeep_record_delete(m->client, m->id, &marker);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, ha_result(s->group, m, e));
    }
    return ERR_OK;
}

enum err ha_sync_splits(struct ha_sync *s)
{
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        if (r->kind == STORED_KEY_STATE && (r->flags & HA_DIFFERS) != 0) {
            TRY(end_split(s, r));
        }
    }
    return ERR_OK;
}
