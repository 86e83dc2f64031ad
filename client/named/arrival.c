/* SPDX-License-Identifier: Apache-2.0 */
/* Orders and groups the writes that give an arriving key its state.
 *
 * A key that exceeds one transaction arrives in several, and each of them requires that the
 * key's record is unchanged. */
#include "client/named/arrival.h"

#include <sys/param.h>

#include "base/limits.h"
#include "client.pb-c.h"
#include "client/link/internal.h"
#include "client/named/restrict.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/stored/inventory.h"
#include "proto/stored/kind.h"
#include "proto/transaction.h"
#include "proto/wire.h"

enum err arrival_ensure_state(const struct record_store *s,
                              const uint8_t id[ID_SIZE],
                              struct restriction state)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    if (!restriction_is_set(state)) {
        return ERR_OK;
    }
    TRY(record_find(s, id, 0, &attributes, &o));
    if (!restriction_is_behind(restriction_of(buf_bytes(&attributes)), state)) {
        return ERR_OK;
    }
    return client_restrict(s->client, s->keyring_id, id,
                           &(struct restriction_change){ .state = state });
}

/* A record passes its state to the one that replaces it, so in single writes the state comes first,
 * and no rotation finds the key without it. Protection waits, because a protected marker could not
 * be given up. */
static enum err tighten_first(const struct record_store *s,
                              const uint8_t id[ID_SIZE],
                              uint64_t *revision,
                              struct restriction state)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    state.flags &= RESTRICTION_KEY_LASTING;
    if (*revision == 0 || state.flags == 0 || transaction_is_staging(s)) {
        return ERR_OK;
    }
    const enum err e = record_find(s, id, 0, &attributes, &o);
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    const struct restriction own = restriction_of(buf_bytes(&attributes));
    state = restriction_tighten(own, state);
    if (state.flags == own.flags) {
        return ERR_OK;
    }
    return client_restrict_record(s, id, revision, state);
}

enum err arrival_put_record(const struct record_store *s,
                            struct ringkeep_record *record,
                            struct bytes value,
                            struct restriction state)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(record->space), bytes_of_text(record->name), id);
    TRY(tighten_first(s, id, &record->revision, state));
    TRY(record_put(s, record, value, state));
    return arrival_ensure_state(s, id, state);
}

enum err arrival_require_record(const struct record_store *s,
                                const uint8_t id[ID_SIZE],
                                uint64_t revision)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    if (revision == 0) {
        return ERR_OK;
    }
    TRY(transaction_claim(s, id, NULL));
    const enum err e = record_find(s, id, RINGKEEP_LINEARIZABLE, &attributes, &o);
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    REQUIRE(o.handle == revision || o.handle == TRANSACTION_STAGED, ERR_CONFLICT);
    return ERR_OK;
}

struct holders {
    const uint8_t *id;
    const struct inventory *source;
    uint8_t known[SEARCH_CLAIM_IDS][ID_SIZE];
    size_t count;
    bool is_taken;
};

static bool take_holder(void *arg, const struct ringkeep_object *o)
{
    struct holders *h = arg;
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), NULL);
    h->is_taken = (kind == STORED_KEY || kind == STORED_BOUND_KEY) &&
                  !id_equal(o->object_id, h->id) &&
                  (h->source == NULL || inventory_find(h->source, o->object_id) == NULL);
    if (h->count < SEARCH_CLAIM_IDS) {
        memcpy(h->known[h->count], o->object_id, ID_SIZE);
    }
    h->count++;
    return !h->is_taken;
}

enum err arrival_claim_label(const struct record_store *s,
                             const uint8_t id[ID_SIZE],
                             const char *label,
                             const struct inventory *source)
{
    BUF_SCOPED list = { 0 };
    Ringkeep__WriteClaim claim = RINGKEEP__WRITE_CLAIM__INIT;
    struct holders h = { .id = id, .source = source };
    if (label[0] == '\0' || strlen(label) > STORED_NAME_MAX || !transaction_is_staging(s)) {
        return ERR_OK;
    }
    TRY(template_put(&list, CKA_LABEL, bytes_of_text(label)));
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .linearizable = true };
    TRY((enum err)ringkeep_find_filtered(s->client, s->keyring_id, &filter, take_holder, &h));
    REQUIRE(!h.is_taken, ERR_CONFLICT);
    if (h.count > SEARCH_CLAIM_IDS) {
        return ERR_OK;
    }
    claim.attribute = SEARCH_LABEL;
    claim.known = wire_array(h.known, h.count * ID_SIZE);
    return transaction_claim(s, id, &claim);
}

static enum err build_part(void *arg)
{
    const struct arrival_parts *p = arg;
    return p->store(p);
}

enum err arrival_store_parts(struct arrival_parts *p)
{
    const bool is_staged = transaction_is_staging(&p->to);
    size_t limit = is_staged ? p->count : LIMIT_CONTAINER_OBJECTS;
    for (p->first = 0; p->first < p->count;) {
        p->end = MIN(p->count, p->first + limit);
        const bool divides = !is_staged && p->end - p->first > 1;
        const struct transaction t = { .store = p->to,
                                       .build = build_part,
                                       .arg = p,
                                       .if_large =
                                           divides ? TRANSACTION_DIVIDE : TRANSACTION_SINGLY };
        const enum err e = transaction_run(&t);
        if (e == ERR_TOO_LARGE && divides) {
            limit = (p->end - p->first) / 2;
        } else {
            TRY(e);
            p->first = p->end;
        }
    }
    return ERR_OK;
}
