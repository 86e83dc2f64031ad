/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the records in which KMIP keeps names and links (gateway/kmip/object.h). */
#include "cli/key/kmip_name.h"

#include <string.h>

#include "proto/stored/kmip_state.h"

#define REPLACED_MAX 32u /* earlier keys that a warning names */
#define MOVES_MAX 8u     /* attempts to read a name that keeps moving */
#define LINK_TO_REPLACED 0x107u

bool key_kmip_lists(struct bytes ids, const uint8_t id[ID_SIZE])
{
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        if (id_equal(ids.data + at, id)) {
            return true;
        }
    }
    return false;
}

static enum err read_record(const struct record_store *store,
                            enum stored_kind kind,
                            const char *name,
                            unsigned flags,
                            struct buf *out)
{
    struct ringkeep_record record = { stored_row(kind)->space, name, 0 };
    const enum err e = (enum err)ringkeep_record_get(store->client, store->keyring_id, &record,
                                                     flags, (struct ringkeep_data *)out);
    REQUIRE(e != ERR_ROLE && e != ERR_USAGE && e != ERR_BAD_CONTENT && e != ERR_LOGIN_REQUIRED,
            ERR_NOTFOUND);
    return e;
}

/* The state of a revoked key can outlast it. */
static enum err read_state(const struct record_store *store,
                           const uint8_t id[ID_SIZE],
                           unsigned flags,
                           struct buf *out,
                           bool *exists)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    char hex[2 * ID_SIZE + 1];
    TRY(read_record(store, STORED_KMIP_STATE, hex_from(bytes_of(id, ID_SIZE), hex), flags, out));
    const enum err e = record_find(store, id, flags, &attributes, &o);
    *exists = e == ERR_OK;
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static enum err find_holder(const struct record_store *store,
                            enum stored_kind kind,
                            const char *name,
                            unsigned flags,
                            uint8_t out[ID_SIZE])
{
    for (unsigned i = 0; i < MOVES_MAX; i++) {
        BUF_SCOPED claim = { 0 };
        BUF_SCOPED state = { 0 };
        bool exists = false;
        TRY(read_record(store, kind, name, flags, &claim));
        REQUIRE(claim.size == ID_SIZE, ERR_NOTFOUND);
        /* The claim is free, unless a ReKey has moved it since the last read. */
        REQUIRE(i == 0 || !id_equal(claim.data, out), ERR_NOTFOUND);
        memcpy(out, claim.data, ID_SIZE);
        const enum err e = read_state(store, out, flags, &state, &exists);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (exists && kmip_state_claims(kmip_state_attributes(buf_bytes(&state)), name)) {
            return ERR_OK;
        }
    }
    return ERR_CONFLICT;
}

enum err key_kmip_holders(const struct record_store *store,
                          const char *name,
                          unsigned flags,
                          struct kmip_holders *out)
{
    static const enum stored_kind kinds[KMIP_HOLDERS] = { STORED_KMIP_NAME,
                                                          STORED_KMIP_PUBLIC_NAME };
    out->count = 0;
    for (size_t i = 0; i < KMIP_HOLDERS; i++) {
        const enum err e = find_holder(store, kinds[i], name, flags, out->id[out->count]);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        out->count += e == ERR_OK;
    }
    return ERR_OK;
}

void key_kmip_warn_of_holder(struct cli *s,
                             const struct record_store *store,
                             const char *name,
                             struct bytes found)
{
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    if (find_holder(store, STORED_KMIP_NAME, name, RECORD_LOCAL, id) == ERR_OK &&
        !key_kmip_lists(found, id)) {
        cli_warning(s,
                    "this is the key with the label '%s', but KMIP clients find another under that "
                    "name. To reach that one, give its id %s",
                    name, hex_from(bytes_of(id, ID_SIZE), hex));
    }
}

static bool find_replaced(struct bytes attributes, uint8_t out[ID_SIZE])
{
    for (struct ttlv t; ttlv_next(&attributes, &t);) {
        char hex[2 * ID_SIZE + 1] = "";
        const struct ttlv link = ttlv_find(t, TAG_ATTRIBUTE_VALUE);
        const struct bytes linked = ttlv_find(link, TAG_LINKED_ID).value;
        if (ttlv_number_in(link, TAG_LINK_TYPE) == LINK_TO_REPLACED && linked.size < sizeof hex) {
            bytes_copy(hex, linked);
            return hex_to(hex, out, ID_SIZE) == ERR_OK;
        }
    }
    return false;
}

enum err key_kmip_warn_of_replaced(struct cli *s,
                                   const struct record_store *store,
                                   const uint8_t id[ID_SIZE],
                                   struct bytes reached)
{
    uint8_t at[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    memcpy(at, id, ID_SIZE);
    for (unsigned i = 0; i <= REPLACED_MAX; i++) {
        BUF_SCOPED state = { 0 };
        bool exists = false;
        const enum err e = read_state(store, at, 0, &state, &exists);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (exists && !key_kmip_lists(reached, at)) {
            cli_warning(s,
                        "key %s had this name before a ReKey, and was not changed; to change it, "
                        "give its id",
                        hex_from(bytes_of(at, ID_SIZE), hex));
        }
        if (!find_replaced(kmip_state_attributes(buf_bytes(&state)), at)) {
            return ERR_OK;
        }
    }
    (void)fputs(CLI_WARNING "the keys that ReKey replaced before those were not changed\n", s->err);
    return ERR_OK;
}
