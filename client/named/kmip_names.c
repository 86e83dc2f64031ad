/* SPDX-License-Identifier: Apache-2.0 */
/* Follows claims to the objects that hold them. */
#include "client/named/kmip_names.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define MOVES_MAX 16u /* attempts to read a name that keeps moving */

enum err named_kmip_follow(const struct record_store *store,
                           struct named_kmip_claim *x,
                           unsigned flags,
                           named_kmip_holds_cb holds,
                           void *arg)
{
    uint8_t id[ID_SIZE] = { 0 };
    for (unsigned i = 0; i < MOVES_MAX; i++) {
        BUF_SCOPED value = { 0 };
        struct ringkeep_record record = { stored_row(x->kind)->space, x->name, 0 };
        enum err e = (enum err)ringkeep_record_get(store->client, store->keyring_id, &record, flags,
                                                   (struct ringkeep_data *)&value);
        x->revision = record.revision;
        x->shared = value.size == KMIP_SHARED_CLAIM;
        TRY(e);
        REQUIRE(kmip_claim_holder(buf_bytes(&value)).size > 0, ERR_BAD_CONTENT);
        /* The claim is free, unless a ReKey has moved it since the last read. */
        REQUIRE(!id_equal(id, value.data), ERR_NOTFOUND);
        memcpy(id, value.data, ID_SIZE);
        e = holds(arg, x->name, id);
        REQUIRE(e == ERR_NOTFOUND, e);
    }
    return ERR_CONFLICT;
}

static bool finds_nothing(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_ROLE || e == ERR_USAGE || e == ERR_BAD_CONTENT ||
           e == ERR_LOGIN_REQUIRED;
}

enum err named_kmip_state(const struct record_store *store,
                          const uint8_t id[ID_SIZE],
                          unsigned flags,
                          struct buf *out,
                          bool *exists)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    char hex[2 * ID_SIZE + 1];
    struct ringkeep_record record = { stored_row(STORED_KMIP_STATE)->space,
                                      hex_from(bytes_of(id, ID_SIZE), hex), 0 };
    enum err e = (enum err)ringkeep_record_get(store->client, store->keyring_id, &record, flags,
                                               (struct ringkeep_data *)out);
    REQUIRE(!finds_nothing(e), ERR_NOTFOUND);
    TRY(e);
    e = record_find(store, id, flags, &attributes, &o);
    *exists = e == ERR_OK;
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

struct search {
    const struct record_store *store;
    enum stored_kind kind;
    unsigned flags;
    struct named_kmip_holders *out;
    uint8_t common[ID_SIZE];
    bool shared;
    enum err error;
};

void named_kmip_add(struct named_kmip_holders *h, const uint8_t id[ID_SIZE], struct bytes state)
{
    const struct bytes owner = kmip_state_value(state, KMIP_STATE_OWNER).value;
    size_t i = 0;
    while (i < h->count && !id_equal(h->at[i].id, id)) {
        i++;
    }
    if (i == h->count && i < NAMED_KMIP_HOLDERS) {
        h->at[h->count++] = (struct named_kmip_holder){ .owner = "" };
        memcpy(h->at[i].id, id, ID_SIZE);
        bytes_copy(h->at[i].owner, bytes_of(owner.data, MIN(owner.size, NAMED_KMIP_OWNER - 1)));
    }
}

static enum err add_if_holder(void *arg, const char *name, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED state = { 0 };
    const struct search *s = arg;
    bool exists = false;
    TRY(named_kmip_state(s->store, id, s->flags, &state, &exists));
    const struct bytes attributes = kmip_state_attributes(buf_bytes(&state));
    REQUIRE(exists && kmip_state_claims(attributes, name), ERR_NOTFOUND);
    named_kmip_add(s->out, id, attributes);
    return ERR_OK;
}

static enum err follow(struct search *s, const char *name)
{
    struct named_kmip_claim x = { .kind = s->kind };
    if (strlen(name) >= sizeof x.name) {
        return ERR_OK; /* no claim has such a name */
    }
    memcpy(x.name, name, strlen(name));
    const enum err e = named_kmip_follow(s->store, &x, s->flags, add_if_holder, s);
    s->shared = s->shared || x.shared;
    return finds_nothing(e) ? ERR_OK : e;
}

static bool on_claim(void *arg, const struct ringkeep_record *record)
{
    struct search *s = arg;
    if (kmip_state_is_own_claim(record->name, s->common)) {
        s->error = follow(s, record->name);
    }
    return s->error == ERR_OK;
}

enum err named_kmip_holders(const struct record_store *store,
                            enum stored_kind kind,
                            const char *name,
                            unsigned flags,
                            struct named_kmip_holders *out)
{
    struct search s = { .store = store, .kind = kind, .flags = flags, .out = out };
    const char *space = stored_row(kind)->space;
    TRY(follow(&s, name));
    if (s.shared) {
        stored_record_id(bytes_of_text(space), bytes_of_text(name), s.common);
        TRY((enum err)ringkeep_record_list(store->client, store->keyring_id, space, flags, on_claim,
                                           &s));
    }
    return s.error;
}

enum err named_kmip_describe(const struct named_kmip_holders *h, struct buf *out)
{
    char hex[2 * ID_SIZE + 1], row[sizeof hex + NAMED_KMIP_OWNER + sizeof ",  ()"];
    for (size_t i = 0; i < h->count; i++) {
        (void)snprintf(row, sizeof row, "%s%s (%s)", i == 0 ? "" : ", ",
                       hex_from(bytes_of(h->at[i].id, ID_SIZE), hex), h->at[i].owner);
        TRY(buf_append(out, bytes_of_text(row), NAMED_KMIP_HOLDERS * sizeof row));
    }
    return buf_append(out, bytes_of("", 1), NAMED_KMIP_HOLDERS * sizeof row);
}

enum err named_kmip_share(const struct record_store *store, enum stored_kind kind, const char *name)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record claim = { stored_row(kind)->space, name, 0 };
    TRY((enum err)ringkeep_record_get(store->client, store->keyring_id, &claim,
                                      RINGKEEP_LINEARIZABLE, (struct ringkeep_data *)&value));
    if (value.size != ID_SIZE) {
        return ERR_OK;
    }
    uint8_t shared[KMIP_SHARED_CLAIM] = { [ID_SIZE] = 1 };
    memcpy(shared, value.data, ID_SIZE);
    return record_put(store, &claim, bytes_of(shared, sizeof shared), (struct restriction){ 0 });
}
