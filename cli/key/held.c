/* SPDX-License-Identifier: Apache-2.0 */
/* Combines a key's attributes, its KMIP record and its recorded uses.
 *
 * Whether a client holds a key follows from its KMIP record where there is one, because that
 * record survives backups and cloning. */
#include "cli/key/held.h"

#include "base/clock.h"
#include "cli/key/uses.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

/* The objects whose KMIP records are looked up, at a request each. */
#define OLDEST_OBJECTS 4u
#define NEWEST_OBJECTS 48u
/* KMIP's object types that are no secrets. */
#define TYPE_CERTIFICATE 1u
#define TYPE_PUBLIC_KEY 3u

struct key_custody key_custody_of(struct bytes attributes)
{
    const uint64_t class = template_u64_or_zero(attributes, CKA_CLASS);
    bool local = false, sensitive = false;
    (void)!template_get_bool(attributes, CKA_LOCAL, &local);
    (void)!template_get_bool(attributes, CKA_SENSITIVE, &sensitive);
    if (kmip_is_value(attributes)) {
        return (struct key_custody){ .readable = true, .is_value = true };
    }
    return (struct key_custody){
        .imported = (class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY) && !local,
        .readable = class == CKO_SECRET_KEY && !sensitive,
    };
}

void key_custody_read(const struct record_store *store,
                      const uint8_t object_id[ID_SIZE],
                      struct key_custody *k)
{
    BUF_SCOPED value = { 0 };
    uint8_t id[ID_SIZE];
    kmip_state_id(object_id, id);
    k->stage = KMIP_PRE_ACTIVE;
    if (record_read_value(store, id, bytes_of(NULL, 0), &value) == ERR_OK) {
        const struct bytes attributes = kmip_state_attributes(buf_bytes(&value));
        k->stage = kmip_state_at(attributes, clock_wall_s(clock_system()));
        k->fresh = ttlv_number(kmip_state_value(attributes, "Fresh")) != 0;
        if (k->is_value) {
            const uint64_t type = ttlv_number(kmip_state_value(attributes, "Object Type"));
            k->readable = type != TYPE_CERTIFICATE && type != TYPE_PUBLIC_KEY;
            k->imported =
                k->readable && kmip_state_value(attributes, "Random Number Generator").tag == 0;
        }
    }
}

/* Some databases never activate their key. A gateway that cannot write leaves Fresh set, but its
 * Get is a use. */
bool key_is_held(const struct key_custody *k,
                 const struct client_uses *uses,
                 const uint8_t object_id[ID_SIZE])
{
    struct key_usage usage = { .all = uses, .is_secret = true };
    key_usage_add(&usage, object_id);
    if (k->stage > KMIP_ACTIVE) {
        return false;
    }
    if (usage.use.fetched_s != 0) {
        return true;
    }
    return k->stage != 0 &&
           (k->imported || (k->readable && !(k->fresh && key_usage_is_never(&usage))));
}

static struct key_custody look_up(const struct record_store *store, const uint8_t *object_id)
{
    BUF_SCOPED attributes = { 0 };
    struct key_custody k = { 0 };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    kmip_state_id(object_id, id);
    if (record_find(store, id, 0, &attributes, &o) != ERR_OK) {
        return k;
    }
    buf_clear(&attributes);
    if (record_find(store, object_id, 0, &attributes, &o) == ERR_OK) {
        k = key_custody_of(buf_bytes(&attributes));
    }
    key_custody_read(store, object_id, &k);
    return k;
}

struct key_holders key_holders_find(const struct record_store *store,
                                    const struct client_uses *uses,
                                    struct bytes ids)
{
    struct key_holders found = { 0 };
    const size_t count = ids.size / ID_SIZE;
    for (size_t i = 0; i < count && !(found.held && found.active); i++) {
        const uint8_t *id = ids.data + i * ID_SIZE;
        if (i < OLDEST_OBJECTS || count - i <= NEWEST_OBJECTS ||
            client_uses_of(uses, id).fetched_s != 0) {
            const struct key_custody k = look_up(store, id);
            found.held = found.held || key_is_held(&k, uses, id);
            found.active = found.active || k.stage == KMIP_ACTIVE;
        }
    }
    return found;
}
