/* SPDX-License-Identifier: Apache-2.0 */
/* A group's records in its keyrings: tombstones of destroyed objects, and markers that name members
 * which have missed a change. */
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "client/ha/group.h"
#include "client/named/record.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define RECORDS "ringkeep/"
#define MARKERS "ha-behind"
#define HEX_ID ((size_t)2 * ID_SIZE)
#define MARKER_TRIES 16u

/* "" if out of memory, which no record accepts as its name. */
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

static bool is_record_of(const struct ringkeep_object *o, const char *prefix)
{
    char label[RINGKEEP_NAME_MAX + 1];
    uint64_t class = 0;
    return o->is_private &&
           template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class) ==
               ERR_OK &&
           class == CKO_DATA && record_name_of(o, CKA_LABEL, label) &&
           strncmp(label, prefix, strlen(prefix)) == 0;
}

bool ha_is_record(const struct ringkeep_object *o)
{
    return is_record_of(o, RECORDS);
}

enum ha_kind ha_kind_of(const struct ha_group *g,
                        const struct ringkeep_object *o,
                        uint8_t id[ID_SIZE])
{
    char name[RINGKEEP_NAME_MAX + 1] = "", genuine[2 * HEX_ID + 1] = "";
    memcpy(id, o->object_id, ID_SIZE);
    if (!is_record_of(o, RECORDS HA_TOMBSTONES) || !record_name_of(o, CKA_APPLICATION, name)) {
        return ha_is_record(o) ? HA_RECORD : HA_OBJECT;
    }
    memcpy(genuine, name, HEX_ID);
    if (hex_to(genuine, id, ID_SIZE) != ERR_OK) {
        return HA_RECORD;
    }
    return secret_equal(bytes_of_text(name), bytes_of_text(tombstone_name(g, id, genuine)))
               ? HA_TOMBSTONE
               : HA_FORGED;
}

enum err ha_tombstone_put(const struct ha_group *g,
                          const struct ha_member *at,
                          const uint8_t *object_id)
{
    char name[2 * HEX_ID + 1];
    struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    const enum err e = (enum err)ringkeep_record_put(at->client, at->id, &r, "", 0);
    return e == ERR_CONFLICT ? ERR_OK : e;
}

enum err ha_tombstone_delete(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id)
{
    char name[2 * HEX_ID + 1];
    const struct ringkeep_record r = { HA_TOMBSTONES, tombstone_name(g, object_id, name), 0 };
    const enum err e = (enum err)ringkeep_record_delete(at->client, at->id, &r);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

/* A new revision keeps a synchronization that is already running from deleting the marker. It does
 * not matter who writes it. */
static enum err renew_marker(const struct ha_member *at, const struct ha_member *of)
{
    char name[HEX_ID + 1];
    struct ringkeep_record r = { MARKERS, hex_from(bytes_of(of->id, ID_SIZE), name), 0 };
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < MARKER_TRIES && e == ERR_CONFLICT; i++) {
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
        TRY((behind & m->bit) != 0 ? renew_marker(at, m) : ERR_OK);
    }
    at->ahead_of |= behind;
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
    /* Without a majority it cannot catch up, and no call should wait for the attempt. */
    const unsigned flags = (ha_behind(g) & at->bit) != 0 ? RINGKEEP_LINEARIZABLE : 0;
    const unsigned before = at->ahead_of;
    TRY((enum err)ringkeep_record_list(at->client, at->id, MARKERS, flags, on_marker, out));
    at->ahead_of |= out->behind;
    at->ahead_of &= ~before | out->behind; /* keeps what another thread has just added */
    return ERR_OK;
}

enum err ha_markers_clear(struct ha_member *at, const struct ha_markers *seen, unsigned members)
{
    char name[HEX_ID + 1];
    HA_EACH (seen->group, m) {
        const struct ringkeep_record r = { MARKERS, hex_from(bytes_of(m->id, ID_SIZE), name),
                                           seen->revision[m - seen->group->member] };
        const enum err e = (members & seen->behind & m->bit) != 0
                               ? (enum err)ringkeep_record_delete(at->client, at->id, &r)
                               : ERR_OK;
        TRY(e == ERR_CONFLICT || e == ERR_NOTFOUND ? ERR_OK : e);
    }
    struct ha_markers now;
    return ha_markers_read(seen->group, at, &now);
}
