/* SPDX-License-Identifier: Apache-2.0 */
/* A group's records in its keyrings: tombstones of destroyed objects, and markers that name members
 * which have missed a change. */
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/minimum.h"
#include "client/ha/group.h"
#include "client/transaction.h"
#include "client/named/record.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define HEX_ID ((size_t)2 * ID_SIZE)
#define TIME_SIZE 8u
#define MARKER_ATTEMPTS 16u

/* Builds a tombstone's name from the id and its HMAC. Returns "", an invalid name, on failure. */
static const char *tombstone_name(const struct ha_group *g,
                                  const uint8_t *id,
                                  char out[2 * HEX_ID + 1])
{
    uint8_t mac[DIGEST_SIZE];
    if (crypt_hmac_sha256(secret_bytes(&g->definition->secret), bytes_of(id, ID_SIZE), mac) !=
        ERR_OK) {
        return "";
    }
    (void)hex_from(bytes_of(id, ID_SIZE), out);
    (void)hex_from(bytes_of(mac, ID_SIZE), out + HEX_ID);
    return out;
}

void ha_tombstone_id(const struct ha_group *g, const uint8_t *object_id, uint8_t out[ID_SIZE])
{
    char name[2 * HEX_ID + 1];
    stored_record_id(bytes_of_text(HA_TOMBSTONES),
                     bytes_of_text(tombstone_name(g, object_id, name)), out);
}

enum err ha_tombstone_guard(const struct ha_member *at, const uint8_t *object_id)
{
    uint8_t id[ID_SIZE];
    ha_tombstone_id(at->group, object_id, id);
    return transaction_claim(&(struct record_store){ at->client, at->id }, id, NULL);
}

bool ha_is_record(const struct ringkeep_object *o)
{
    char label[RINGKEEP_NAME_MAX + 1];
    uint64_t class = 0;
    return o->is_private &&
           template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class) ==
               ERR_OK &&
           class == CKO_DATA && record_name_of(o, CKA_LABEL, label) &&
           strncmp(label, STORED_LABEL_PREFIX, strlen(STORED_LABEL_PREFIX)) == 0;
}

static enum ha_kind parse_tombstone(const struct ha_group *g, const char *name, uint8_t id[ID_SIZE])
{
    char genuine[2 * HEX_ID + 1] = "";
    memcpy(genuine, name, strnlen(name, HEX_ID));
    if (hex_to(genuine, id, ID_SIZE) != ERR_OK) {
        return HA_LOCAL;
    }
    if (secret_equal(bytes_of_text(name), bytes_of_text(tombstone_name(g, id, genuine)))) {
        return HA_TOMBSTONE;
    }
    return HA_FORGED;
}

enum ha_kind ha_kind_of(const struct ha_group *g,
                        const struct ringkeep_object *o,
                        uint8_t id[ID_SIZE])
{
    char name[RINGKEEP_NAME_MAX + 1] = "";
    memcpy(id, o->object_id, ID_SIZE);
    const enum stored_kind kind =
        stored_kind_of(id, bytes_of(o->attributes, o->attributes_size), NULL);
    if (kind != STORED_HA_TOMBSTONE || !record_name_of(o, CKA_APPLICATION, name)) {
        const bool local = stored_row(kind)->action[STORED_SYNCHRONIZE] == STORED_DO_SKIP ||
                           (kind == STORED_DATA && ha_is_record(o));
        return local ? HA_LOCAL : HA_OBJECT;
    }
    return parse_tombstone(g, name, id);
}

static enum err store_tombstone(const struct ha_group *g,
                                const struct ha_member *at,
                                const uint8_t *object_id,
                                struct bytes value)
{
    char name[2 * HEX_ID + 1];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    return (enum err)ringkeep_record_put(at->client, at->id, &r, value.data, value.size);
}

static enum err create_tombstone(const struct ha_group *g,
                                 const struct ha_member *at,
                                 const uint8_t *object_id,
                                 struct bytes fingerprint,
                                 uint64_t destroyed_s)
{
    uint8_t value[STORED_FINGERPRINT + TIME_SIZE];
    memcpy(value, fingerprint.data, fingerprint.size);
    put_u64(value + fingerprint.size, destroyed_s);
    return store_tombstone(g, at, object_id, bytes_of(value, fingerprint.size + TIME_SIZE));
}

enum err ha_tombstone_record(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id,
                             struct bytes fingerprint,
                             uint64_t destroyed_s)
{
    const enum err e = create_tombstone(g, at, object_id, fingerprint, destroyed_s);
    if (e == ERR_CONFLICT) {
        return ERR_OK;
    }
    return e;
}

enum err ha_tombstone_put(const struct ha_group *g,
                          const struct ha_member *at,
                          const uint8_t *object_id)
{
    return ha_tombstone_record(g, at, object_id, bytes_of("", 0), clock_wall_s(clock_system()));
}

enum err ha_tombstone_copy(const struct ha_group *g,
                           const struct ha_member *from,
                           const struct ha_member *to,
                           const uint8_t *object_id)
{
    BUF_SCOPED stored = { 0 };
    char name[2 * HEX_ID + 1];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    TRY(ha_record_read(from, &r, 0, &stored));
    struct bytes value;
    if (stored.size > 0) {
        value = buf_bytes(&stored);
    } else {
        value = bytes_of("", 0);
    }
    enum err e = ERR_OK;
    if (r.revision != 0) {
        e = store_tombstone(g, to, object_id, value);
    }
    if (e == ERR_CONFLICT) {
        return ERR_OK;
    }
    return e;
}

enum err ha_tombstone_delete(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id)
{
    char name[2 * HEX_ID + 1];
    const struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    const enum err e = (enum err)ringkeep_record_delete(at->client, at->id, &r);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err ha_tombstone_find(const struct ha_group *g,
                           const struct ha_member *at,
                           const uint8_t *object_id)
{
    char name[2 * HEX_ID + 1];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    return (enum err)ringkeep_record_get(at->client, at->id, &r, 0, NULL);
}

enum err ha_tombstone_check(const struct ha_group *g,
                            const struct ha_member *at,
                            const uint8_t *object_id,
                            struct bytes attributes,
                            uint64_t *destroyed_s)
{
    BUF_SCOPED value = { 0 };
    char name[2 * HEX_ID + 1];
    uint8_t fingerprint[STORED_FINGERPRINT];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    TRY(ha_record_read(at, &r, 0, &value));
    stored_fingerprint(attributes, fingerprint);
    struct bytes destroyed = buf_bytes(&value);
    if (destroyed.size == TIME_SIZE || destroyed.size == STORED_FINGERPRINT + TIME_SIZE) {
        destroyed.size -= TIME_SIZE;
        *destroyed_s = minimum(*destroyed_s, get_u64(destroyed.data + destroyed.size));
    }
    if (destroyed.size == 0 || bytes_equal(destroyed, bytes_of(fingerprint, sizeof fingerprint))) {
        return ERR_OK;
    }
    client_text_set("conflict: %s has destroyed a different key with this id; clone this one out "
                    "of the group if you need it, and then destroy it",
                    at->name);
    return ERR_REFUSED;
}

/* A record's revision is its handle. A keyring's handles only grow, and a restore of the entire
 * keyring or cluster keeps them. They order nothing across members, where a later destruction may
 * have followed, so such an object is kept but not copied. Times come from different clocks, so
 * they decide only where the handles cannot. An undeletion uses up a handle too. */
enum err ha_tombstone_check_order(const struct ha_group *g,
                                  const struct ha_member *at,
                                  const struct ringkeep_object *o,
                                  uint64_t destroyed_s)
{
    struct client_age age = { 0 };
    char name[2 * HEX_ID + 1];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, o->object_id, name), 0 };
    TRY(ha_record_read(at, &r, 0, NULL));
    TRY(client_generation(at->client, at->id, o->object_id, &age));
    if (r.revision == 0 ? age.generation / 1000000u <= destroyed_s
                        : o->handle < r.revision && age.returned < r.revision) {
        return ERR_OK;
    }
    client_text_set("it was brought back after its destruction, and is kept; run 'ringkeep key "
                    "clone' to every other member so that the group uses it, or destroy it here");
    return ERR_REFUSED;
}

struct tombstones {
    const struct ha_group *group;
    struct ha_baseline *rows;
    enum err error;
};

static bool on_tombstone(void *arg, const struct ringkeep_record *record)
{
    struct tombstones *t = arg;
    struct ha_difference row = { 0 };
    if (parse_tombstone(t->group, record->name, row.id) == HA_TOMBSTONE) {
        t->error = ha_baseline_add(t->rows, &row);
    } else {
        t->error = ERR_OK;
    }
    return t->error == ERR_OK;
}

enum err ha_tombstones_list(const struct ha_group *g,
                            const struct ha_member *at,
                            struct ha_baseline *out)
{
    struct tombstones t = { g, out, ERR_OK };
    TRY((enum err)ringkeep_record_list(at->client, at->id, HA_TOMBSTONES, RINGKEEP_LINEARIZABLE,
                                       on_tombstone, &t));
    ha_baseline_merge(out);
    return t.error;
}

enum err ha_destruction_begin(struct ha_destruction *d)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { d->at->client, d->at->id };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE], fingerprint[STORED_FINGERPRINT];
    enum err e = record_find(&store, d->object_id, RINGKEEP_LINEARIZABLE, &attributes, &o);
    if (e != ERR_OK) { /* without the object, a tombstone would take effect at once */
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    const enum stored_kind kind = stored_kind_of(o.object_id, buf_bytes(&attributes), NULL);
    d->exempt = ha_kind_of(d->group, &o, id) != HA_OBJECT || kind == STORED_KEY_STATE;
    if (d->exempt) {
        return ERR_OK;
    }
    stored_fingerprint(buf_bytes(&attributes), fingerprint);
    e = create_tombstone(d->group, d->at, d->object_id,
                         bytes_of(fingerprint, kind == STORED_KEY || kind == STORED_BOUND_KEY
                                                   ? sizeof fingerprint
                                                   : 0),
                         clock_wall_s(clock_system()));
    d->created = e == ERR_OK;
    REQUIRE(e == ERR_OK || e == ERR_CONFLICT, e);
    e = ha_last_state_put(d->at, d->object_id, restriction_of(buf_bytes(&attributes)));
    return e == ERR_FULL ? ERR_OK : e; /* a full keyring must still allow destruction */
}

enum err ha_destruction_end(struct ha_destruction *d, enum err outcome)
{
    BUF_SCOPED attributes = { 0 };
    if (outcome == ERR_OK) {
        if (d->exempt || d->created) {
            return ERR_OK;
        }
        return ha_tombstone_put(d->group, d->at, d->object_id);
    }
    /* Remove the tombstone after a refusal. A leftover one is harmless while the object exists. */
    const struct client_text text = client_text_save();
    if (d->created && outcome != ERR_UNKNOWN_OUTCOME && err_class_of(outcome) != ERR_CLASS_RETRY &&
        ha_fetch(d->at, d->object_id, &attributes) == ERR_OK) {
        (void)!ha_tombstone_delete(d->group, d->at, d->object_id);
    }
    client_text_restore(&text);
    return ERR_OK;
}

/* Gives the marker a new revision, so that a running synchronization cannot delete it. A concurrent
 * writer's revision serves equally well. */
static enum err renew_marker(const struct ha_member *at, const struct ha_member *of)
{
    char name[HEX_ID + 1];
    struct ringkeep_record r = { HA_MARKERS, hex_from(bytes_of(of->id, ID_SIZE), name), 0 };
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < MARKER_ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = (enum err)ringkeep_record_get(at->client, at->id, &r, RINGKEEP_LINEARIZABLE, NULL);
        if (e == ERR_NOTFOUND || (e == ERR_OK && i == 0)) {
            e = (enum err)ringkeep_record_put(at->client, at->id, &r, "", 0);
        }
    }
    return e;
}

enum err ha_markers_put(struct ha_group *g, struct ha_member *at, unsigned behind)
{
    HA_EACH (g, m) {
        if ((behind & m->bit) != 0) {
            TRY(renew_marker(at, m));
        }
    }
    at->ahead_of |= behind;
    g->verified &= ~behind;
    return ERR_OK;
}

static bool on_marker(void *arg, const struct ringkeep_record *record)
{
    struct ha_markers *x = arg;
    char name[HEX_ID + 1];
    HA_EACH (x->group, m) {
        if (strcmp(record->name, hex_from(bytes_of(m->id, ID_SIZE), name)) == 0) {
            x->behind |= m->bit;
            x->revision[m - x->group->member] = record->revision;
        }
    }
    return true;
}

enum err ha_markers_read(struct ha_group *g, struct ha_member *at, struct ha_markers *out)
{
    *out = (struct ha_markers){ .group = g };
    /* Require a quorum from a marked member, so that no call waits for a repair that must fail. */
    unsigned flags = RECORD_LOCAL;
    if ((ha_marked(g) & at->bit) != 0) {
        flags = RINGKEEP_LINEARIZABLE;
    }
    const unsigned before = at->ahead_of;
    TRY((enum err)ringkeep_record_list(at->client, at->id, HA_MARKERS, flags, on_marker, out));
    at->ahead_of |= out->behind;
    at->ahead_of &= ~before | out->behind; /* keeps what another thread has just added */
    return ERR_OK;
}

enum err ha_markers_clear(struct ha_member *at, const struct ha_markers *seen, unsigned members)
{
    char name[HEX_ID + 1];
    HA_EACH (seen->group, m) {
        const struct ringkeep_record r = { HA_MARKERS, hex_from(bytes_of(m->id, ID_SIZE), name),
                                           seen->revision[m - seen->group->member] };
        enum err e = ERR_OK;
        if ((members & seen->behind & m->bit) != 0) {
            e = (enum err)ringkeep_record_delete(at->client, at->id, &r);
        }
        if (e != ERR_CONFLICT && e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    struct ha_markers now;
    return ha_markers_read(seen->group, at, &now);
}
