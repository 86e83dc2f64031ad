/* SPDX-License-Identifier: Apache-2.0 */
/* Synchronizes named keys, each as one unit, and the masking key. */
#include <stdio.h>
#include <sys/param.h>

#include "client/ha/sync.h"
#include "client/named/copy.h"
#include "client/include/ringkeep_blobs.h"

/* Reads the key name and version from an object's label or a key record's name. */
static enum err read_name(const struct ha_member *holder,
                          const uint8_t *id,
                          char out[STORED_NAME_MAX + 1],
                          uint32_t *version)
{
    BUF_SCOPED attributes = { 0 };
    struct stored_name name;
    TRY(ha_fetch(holder, id, &attributes));
    (void)stored_kind_of(id, buf_bytes(&attributes), &name);
    const struct key_label label = key_label_parse(name.name);
    (void)snprintf(out, STORED_NAME_MAX + 1, "%.*s", (int)label.name.size,
                   (const char *)label.name.data);
    *version = label.version == 0 ? 1 : label.version;
    REQUIRE(out[0] != '\0', ERR_NOTFOUND);
    return ERR_OK;
}

static bool protects(struct bytes value, uint32_t version, const uint8_t *object_id)
{
    struct key_state k;
    uint8_t id[ID_SIZE];
    bool belongs = false;
    if (key_state_decode(value, &k) != ERR_OK ||
        (k.flags & (KEY_DELETION_ALLOWED | KEY_DELETING)) != 0) {
        return false;
    }
    for (unsigned part = 0; part < KEY_PARTS && !belongs; part++) {
        belongs = key_part_id(&k, version, part, id) && memcmp(id, object_id, ID_SIZE) == 0;
    }
    return belongs && version >= k.min_available && version <= k.latest;
}

enum err ha_sync_check_deletion(struct ha_sync *s,
                                const struct ha_member *holder,
                                const struct ha_difference *r)
{
    BUF_SCOPED value = { 0 };
    char name[STORED_NAME_MAX + 1];
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    uint32_t version = 0;
    const enum err e = read_name(holder, r->id, name, &version);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    HA_EACH_OF (s->group, s->present & (r->at[HA_TOMBSTONE] | holder->bit), m) {
        TRY(ha_record_read(m, &record, 0, &value));
        if (!protects(buf_bytes(&value), version, r->id)) {
            return ERR_OK;
        }
    }
    client_text_set(
        "another member has destroyed it, but its key is protected from deletion; clone it back, "
        "or run 'ringkeep key config' with --deletion allow on that keyring");
    return ERR_PROHIBITED;
}

/* -- named keys -- */

struct key_copy {
    struct ha_sync *sync;
    struct ha_member *target;
    const char *name;
    bool joined;     /* two members have equal keys with different object ids */
    unsigned warned; /* the members whose copy of this key has had its warning */
    enum err error;
};

static void on_problem(void *arg, const char *text)
{
    struct key_copy *x = arg;
    client_text_set("%s", text);
    if (x->error == ERR_OK) {
        x->error = ha_refuse_key(x->sync, x->target, x->name, ERR_REFUSED);
    }
}

static void on_warning(void *arg, const char *text)
{
    struct key_copy *x = arg;
    if ((x->warned & x->target->bit) == 0) {
        ha_sync_warn(x->sync, x->target, text);
    }
    x->warned |= x->target->bit;
}

static bool has_tombstone(void *arg, const uint8_t id[ID_SIZE])
{
    const struct key_copy *x = arg;
    const struct ha_difference *r = ha_baseline_find(&x->sync->found, id);
    return r != NULL && ((r->flags & HA_DESTROYED) != 0 || r->at[HA_FORGED] != 0);
}

static enum err copy_key(struct key_copy *x, const struct ha_member *source)
{
    INVENTORY_SCOPED v = { 0 };
    struct key_state k;
    struct named_copy copy = { .from = { source->client, source->id },
                               .to = { x->target->client, x->target->id },
                               .operation = STORED_SYNCHRONIZE,
                               .report = on_problem,
                               .warn = on_warning,
                               .excludes = has_tombstone,
                               .arg = x };
    TRY(named_gather_key(&copy.from, x->name, 0, &v));
    TRY(key_state_decode(buf_bytes(&v.item->value), &k));
    for (struct inventory_item *item = v.item; item < v.item + v.count; item++) {
        struct ha_difference *r = ha_baseline_find(&x->sync->found, item->id);
        if (r != NULL && named_is_selected(item) && item->version <= k.latest) {
            r->flags |= HA_HANDLED;
        }
        /* A guard prevents cloning, which does not matter if the target already has the key. */
        if ((item->tag & NAMED_GUARDED) != 0 &&
            (r == NULL || (r->at[HA_OBJECT] & x->target->bit) != 0)) {
            item->tag &= ~(uint64_t)NAMED_GUARDED;
            item->kind = STORED_KEY;
        }
    }
    const enum err e = named_copy(&copy, &v);
    if (e == ERR_APPROVAL) {
        ha_sync_await_approval(x->sync, x->target, v.item);
    }
    TRY(e);
    x->joined = x->joined || copy.joined;
    x->sync->report->copied += copy.added;
    x->sync->report->changed += copy.changed;
    return ERR_OK;
}

/* Without its record, the first version of an unfinished key would arrive as an ordinary key. */
static enum err copy_reservation(const struct key_copy *x, const struct ha_member *source)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, x->name, 0 }, own = record;
    struct key_state k;
    TRY(ha_record_read(x->target, &own, 0, NULL));
    TRY(ha_record_read(source, &record, 0, &value));
    if (own.revision != 0 || key_state_decode(buf_bytes(&value), &k) != ERR_OK || k.latest != 0 ||
        (k.flags & KEY_DELETING) != 0) {
        return ERR_NOTFOUND;
    }
    const enum err e = (enum err)ringkeep_record_put(x->target->client, x->target->id, &own,
                                                     value.data, value.size);
    REQUIRE(e != ERR_CONFLICT, ERR_NOTFOUND);
    TRY(e);
    x->sync->report->copied++;
    return ERR_OK;
}

static enum err spread_key(struct key_copy *x, const struct ha_member *source)
{
    struct ha_sync *s = x->sync;
    HA_EACH_OF (s->group, s->present & ~source->bit, m) {
        x->target = m;
        enum err e = copy_key(x, source);
        if (e == ERR_NOTFOUND) {
            e = copy_reservation(x, source);
        }
        if (e != ERR_NOTFOUND) {
            TRY(ha_refuse_key(s, m, x->name, e));
        }
    }
    return x->error;
}

static enum err exchange_key(struct key_copy *x)
{
    HA_EACH_OF (x->sync->group, x->sync->present, source) {
        TRY(spread_key(x, source));
    }
    return ERR_OK;
}

/* Warns if another member has destroyed the key, and m's rotation keeps a part of it alive. */
static enum err warn_of_remnant(struct ha_sync *s, struct ha_member *m, const char *name)
{
    HA_SETTINGS_SCOPED own = { .at = m, .name = name };
    char text[RINGKEEP_NAME_MAX + LIMIT_ERROR_TEXT];
    uint8_t id[ID_SIZE];
    record_id_of_key(name, id);
    const struct ha_difference *record = ha_baseline_find(&s->found, id);
    if (record == NULL || (record->flags & HA_DESTROYED) != 0 ||
        (s->present & ~(unsigned)record->at[HA_OBJECT]) == 0) {
        return ERR_OK;
    }
    TRY(ha_result(s->group, m, ha_key_settings_read(&own)));
    if (!own.usable ||
        !key_part_id(&own.k, MAX(own.k.oldest, own.k.min_available), KEY_PART_KEY, id)) {
        return ERR_OK;
    }
    const struct ha_difference *oldest = ha_baseline_find(&s->found, id);
    if (oldest != NULL && (oldest->flags & HA_DESTROYED) != 0 &&
        (oldest->at[HA_OBJECT] & m->bit) != 0 &&
        (oldest->at[HA_TOMBSTONE] & ~(unsigned)record->at[HA_OBJECT]) != 0) {
        (void)snprintf(
            text, sizeof text,
            "key '%.255s' was rotated here and destroyed in another keyring, so only its new "
            "versions remain; 'ringkeep key undelete' on the group recovers the others",
            name);
        ha_sync_warn(s, m, text);
    }
    return ERR_OK;
}

/* Among equal keys, the first exchange gives one of them every version, and the second gives its
 * object ids to the others. */
static bool on_name(void *arg, const struct ringkeep_record *record)
{
    struct key_copy *x = arg;
    x->name = record->name;
    x->joined = false;
    x->warned = 0;
    x->error = exchange_key(x);
    if (x->error == ERR_OK && x->joined) {
        x->error = exchange_key(x);
    }
    HA_EACH_OF (x->sync->group, x->sync->present, m) {
        if (x->error == ERR_OK) {
            x->error = ha_sync_spare_trimmed(x->sync, m, x->name);
        }
        if (x->error == ERR_OK) {
            x->error = warn_of_remnant(x->sync, m, x->name);
        }
    }
    return x->error == ERR_OK;
}

static enum err collect_names(struct ha_sync *s,
                              const struct ha_difference *r,
                              struct record_names *names)
{
    HA_EACH_OF (s->group, r->at[HA_OBJECT] & s->present, m) {
        char name[STORED_NAME_MAX + 1];
        uint32_t version = 0;
        const enum err e = read_name(m, r->id, name, &version);
        if (e != ERR_NOTFOUND) {
            TRY(ha_result(s->group, m, e));
        }
        if (e != ERR_NOTFOUND && !record_names_add(names, name, 0)) {
            TRY(names->error);
        }
    }
    return ERR_OK;
}

enum err ha_sync_keys(struct ha_sync *s)
{
    RECORD_NAMES_SCOPED names = { .space = RECORD_SPACE_KEYS };
    struct key_copy x = { .sync = s };
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        bool concerned;
        if (stored_is_record(r->kind)) {
            concerned = r->kind == STORED_KEY_STATE;
        } else {
            concerned =
                (r->flags & HA_CONFLICT) != 0 || ((r->flags & HA_DIFFERS) != 0 && r->avoid != 0);
        }
        if (concerned && (r->flags & HA_HANDLED) == 0) {
            TRY(collect_names(s, r, &names));
        }
    }
    TRY(record_names_each(&names, on_name, &x));
    return x.error;
}

/* -- the masking key -- */

/* Reads the masking key status. A refusal, such as by policy, counts as having no masking key. */
static enum err read_masking(struct ha_group *g,
                             struct ha_member *m,
                             struct ringkeep_masking_status *out)
{
    const enum err e = (enum err)ringkeep_masking_status(m->client, m->id, out);
    if (e != ERR_OK) {
        out->keys = 0;
    }
    if (!ha_failed(g, m, e)) {
        return ERR_OK;
    }
    return ha_blame(m, e, "");
}

enum err ha_lacks_masking_key(struct ha_group *g,
                              struct ha_member *m,
                              struct ha_member *source,
                              bool *out)
{
    struct ringkeep_masking_status own = { 0 }, other = { 0 };
    TRY(read_masking(g, source, &other));
    if (other.keys > 0) {
        TRY(read_masking(g, m, &own));
    }
    *out = false;
    for (unsigned i = 0; i < other.keys && !*out; i++) {
        *out = true;
        for (unsigned j = 0; j < own.keys; j++) {
            *out = *out && memcmp(own.id[j], other.id[i], ID_SIZE) != 0;
        }
    }
    return ERR_OK;
}

enum err ha_sync_masking_key(struct ha_sync *s, struct ha_member *m)
{
    HA_EACH_OF (s->group, s->present & ~m->bit, source) {
        const struct ringkeep_keyring from = { source->client, source->id },
                                      to = { m->client, m->id };
        bool lacks = false;
        TRY(ha_lacks_masking_key(s->group, m, source, &lacks));
        if (!lacks) {
            continue;
        }
        enum err e = (enum err)ringkeep_clone_masking_key(&from, &to);
        if (e == ERR_OK) {
            TRY(ha_lacks_masking_key(s->group, m, source, &lacks));
        }
        if (e == ERR_OK && lacks) {
            client_text_set("it lacks the previous masking key of %s; end the rollover there",
                            source->name);
            e = ERR_REFUSED;
        }
        if (e == ERR_OK) {
            s->report->copied++;
        }
        TRY(ha_refuse_key(s, m, NULL, e));
    }
    return ERR_OK;
}
