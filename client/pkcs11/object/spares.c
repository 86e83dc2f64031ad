/* SPDX-License-Identifier: Apache-2.0 */
/* Generates secret session keys in batches for an application that keeps asking for the same kind,
 * such as one data key per message. Most of its calls then need no round trip. A spare key is
 * sealed like any session object, is handed out once, and is dropped after a pause or a new login.
 *
 * A series of such calls belongs to the slot, so it outlasts a session. A call removes its series
 * from the slot's list while it runs, so concurrent calls have one each. */
#include <stdlib.h>

#include "base/clock.h"
#include "client/base/limits.h"
#include "client/batch.h"
#include "client/link/virtual.h"
#include "client/login.h"
#include "client/pkcs11/p11.h"

#define CALLS_PER_SPARE 4u /* so at most a fifth of the generated keys stay unused */

struct p11_spares {
    struct p11_spares *next; /* the slot's next idle series, which was used earlier */
    CK_MECHANISM_TYPE mechanism;
    struct buf template;
    uint64_t login;    /* the slot's login count */
    uint64_t round;    /* of that login, whose repetition may end its session keys */
    uint64_t until_ms; /* boot clock; a later call starts a new series */
    unsigned calls;    /* successful calls of this series */
    unsigned count;
    struct p11_object key[LIMIT_SPARE_KEYS];
};

/* Removes the series at *link from its list, and frees it. */
static void drop_series(struct p11_spares **link)
{
    struct p11_spares *p = *link;
    *link = p->next;
    while (p->count > 0) {
        p11_object_clear(&p->key[--p->count]);
    }
    buf_drop(&p->template);
    free(p);
}

void p11_spares_drop(struct p11_slot *slot)
{
    while (slot->spares != NULL) {
        drop_series(&slot->spares);
    }
}

/* With the lock: takes the idle series that this call continues, and drops those that have
 * ended. */
static struct p11_spares *take_idle(const struct p11_session *s,
                                    uint64_t round,
                                    CK_MECHANISM_TYPE mechanism,
                                    struct bytes template)
{
    const uint64_t now_ms = clock_boot_ms(clock_system());
    struct p11_spares **link = &s->slot->spares, *found = NULL;
    unsigned kept = 0;
    while (*link != NULL) {
        struct p11_spares *p = *link;
        if (p->login != s->login || p->round != round || now_ms >= p->until_ms ||
            kept == LIMIT_SPARE_SERIES) {
            drop_series(link);
        } else if (found == NULL && p->mechanism == mechanism &&
                   bytes_equal(buf_bytes(&p->template), template)) {
            found = p;
            *link = p->next;
            p->next = NULL;
        } else {
            link = &p->next;
            kept++;
        }
    }
    return found;
}

/* Returns NULL if there is no memory. */
static struct p11_spares *take_series(const struct p11_session *s,
                                      CK_MECHANISM_TYPE mechanism,
                                      struct bytes template)
{
    const uint64_t round = client_login_status(p11_client(), s->slot->info.keyring_id).round;
    p11_lock();
    struct p11_spares *p = take_idle(s, round, mechanism, template);
    p11_unlock();
    if (p != NULL) {
        return p;
    }
    p = calloc(1, sizeof *p);
    if (p == NULL || buf_append(&p->template, template, LIMIT_TEMPLATE) != ERR_OK) {
        free(p);
        return NULL;
    }
    p->mechanism = mechanism;
    p->login = s->login;
    p->round = round;
    return p;
}

static void return_series(struct p11_slot *slot, struct p11_spares *p)
{
    p->until_ms = clock_boot_ms(clock_system()) + LIMIT_SPARE_PAUSE_MS;
    p11_lock();
    p->next = slot->spares;
    slot->spares = p;
    p11_unlock();
}

static bool keep(void *arg, const struct ringkeep_object *object)
{
    struct p11_spares *p = arg;
    if (p11_object_fill(&p->key[p->count], object) != CKR_OK) {
        p11_object_clear(&p->key[p->count]);
        return false;
    }
    p->count++;
    return true;
}

static void hand_out(struct p11_spares *p, struct p11_made *m)
{
    struct p11_object *key = &p->key[--p->count];
    struct ringkeep_object o = { .is_private = key->is_private,
                                 .attributes = key->attributes.data,
                                 .attributes_size = key->attributes.size,
                                 .blob = key->blob.data,
                                 .blob_size = key->blob.size };
    memcpy(o.object_id, key->object_id, ID_SIZE);
    (void)p11_on_made(m, &o);
    p11_object_clear(key);
}

int p11_generate_secret(struct p11_made *m, CK_MECHANISM_TYPE mechanism, struct bytes template)
{
    struct p11_session *s = m->session;
    const uint8_t *keyring = s->slot->info.keyring_id;
    const struct ringkeep_keygen_params with = { .mechanism = mechanism,
                                                 .template_tlv = template.data,
                                                 .template_size = template.size,
                                                 .token = m->token };
    struct p11_spares *p = NULL;
    if (!m->token && !client_is_virtual(p11_client(), keyring)) {
        p = take_series(s, mechanism, template);
    }
    if (p == NULL) {
        return ringkeep_generate_with(p11_client(), keyring, &with, p11_on_made, m);
    }
    const unsigned earned = p->calls / CALLS_PER_SPARE;
    const unsigned batch = earned < LIMIT_SPARE_KEYS ? earned : LIMIT_SPARE_KEYS;
    int e = ERR_OK;
    if (p->count == 0) {
        if (batch > 1) {
            e = (int)client_generate_many(p11_client(), keyring, &with, batch, keep, p);
        } else {
            e = ringkeep_generate_with(p11_client(), keyring, &with, keep, p);
        }
    }
    if (p->count == 0) {
        drop_series(&p);
        if (e != ERR_OK) {
            return e;
        }
        return (int)ERR_NOMEM;
    }
    hand_out(p, m);
    if (batch < LIMIT_SPARE_KEYS) {
        p->calls++;
    }
    return_series(s->slot, p);
    return ERR_OK;
}
