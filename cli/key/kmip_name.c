/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the records in which KMIP keeps names and links (gateway/kmip/object.h). */
#include "cli/key/kmip_name.h"

#include <string.h>

#include "client/named/kmip_names.h"

#define REPLACED_MAX 32u /* earlier keys that a warning names */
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

static bool is_application(const char *owner)
{
    return bytes_start_with(bytes_of_text(owner), KMIP_OWNER_PREFIX);
}

static bool are_neighbors(const struct named_kmip_holders *h)
{
    return h->count == 2 && is_application(h->at[0].owner) && is_application(h->at[1].owner) &&
           strcmp(h->at[0].owner, h->at[1].owner) != 0;
}

/* ERR_USAGE unless the holders are one object, and perhaps a public key that is no neighbor's. */
static enum err find_holders(const struct record_store *store,
                             const char *name,
                             unsigned flags,
                             struct named_kmip_holders *h)
{
    h->count = 0;
    TRY(named_kmip_holders(store, STORED_KMIP_NAME, name, flags, h));
    const size_t others = h->count;
    TRY(named_kmip_holders(store, STORED_KMIP_PUBLIC_NAME, name, flags, h));
    REQUIRE(others <= 1 && h->count - others <= 1, ERR_USAGE);
    REQUIRE(!are_neighbors(h), ERR_USAGE);
    return ERR_OK;
}

enum err key_kmip_holders(const struct record_store *store,
                          const char *name,
                          unsigned flags,
                          struct kmip_holders *out)
{
    struct named_kmip_holders h;
    TRY(find_holders(store, name, flags, &h));
    for (out->count = 0; out->count < h.count; out->count++) {
        memcpy(out->id[out->count], h.at[out->count].id, ID_SIZE);
    }
    return ERR_OK;
}

enum err key_kmip_check_unique(struct cli *s, const struct record_store *store, const char *name)
{
    BUF_SCOPED ids = { 0 };
    struct named_kmip_holders h;
    const enum err e = find_holders(store, name, RECORD_LOCAL, &h);
    if (e != ERR_USAGE) {
        return cli_checked_as(s, e, "find");
    }
    TRY(named_kmip_describe(&h, &ids));
    return cli_error(s, ERR_USAGE,
                     "several KMIP applications have the name '%s'; select an object by its id: %s",
                     name, (const char *)ids.data);
}

enum err key_kmip_check_label(struct cli *s,
                              const struct record_store *store,
                              const char *name,
                              const uint8_t labeled[ID_SIZE])
{
    BUF_SCOPED state = { 0 }, ids = { 0 };
    struct named_kmip_holders h = { .count = 0 };
    bool exists = false;
    if (named_kmip_holders(store, STORED_KMIP_NAME, name, RECORD_LOCAL, &h) != ERR_OK ||
        h.count != 1 || id_equal(h.at[0].id, labeled) ||
        named_kmip_state(store, labeled, RECORD_LOCAL, &state, &exists) != ERR_OK) {
        return ERR_OK;
    }
    named_kmip_add(&h, labeled, kmip_state_attributes(buf_bytes(&state)));
    if (!are_neighbors(&h)) {
        return ERR_OK;
    }
    TRY(named_kmip_describe(&h, &ids));
    return cli_error(s, ERR_USAGE,
                     "'%s' is the label of one KMIP application's key, and the name of another's; "
                     "select an object by its id: %s",
                     name, (const char *)ids.data);
}

void key_kmip_warn_of_holder(struct cli *s,
                             const struct record_store *store,
                             const char *name,
                             struct bytes found)
{
    struct named_kmip_holders h = { .count = 0 };
    char hex[2 * ID_SIZE + 1];
    if (named_kmip_holders(store, STORED_KMIP_NAME, name, RECORD_LOCAL, &h) == ERR_OK &&
        h.count > 0 && !key_kmip_lists(found, h.at[0].id)) {
        cli_warning(s,
                    "this is the key with the label '%s', but KMIP clients find another under that "
                    "name. To reach that one, give its id %s",
                    name, hex_from(bytes_of(h.at[0].id, ID_SIZE), hex));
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
        const enum err e = named_kmip_state(store, at, 0, &state, &exists);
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
