/* SPDX-License-Identifier: Apache-2.0 */
/* Generates secret session keys in batches for a session that keeps asking for the same kind, such
 * as one data key per message. Most of its calls then need no round trip. A spare key is sealed
 * like any session object, is handed out once, and is dropped after a pause or a new login. The
 * caller holds the session, but not the lock. */
#include <stdlib.h>

#include "base/clock.h"
#include "client/base/limits.h"
#include "client/batch.h"
#include "client/link/virtual.h"
#include "client/pkcs11/p11.h"

#define CALLS_PER_SPARE 4u /* so at most a fifth of the generated keys stay unused */

struct p11_spares {
    CK_MECHANISM_TYPE mechanism;
    struct buf template;
    uint64_t login;    /* the slot's login count */
    uint64_t until_ms; /* boot clock; a later call starts a new series */
    unsigned calls;    /* successful calls of this series */
    unsigned count;
    struct p11_object key[LIMIT_SPARE_KEYS];
};

static void end_series(struct p11_spares *p)
{
    while (p->count > 0) {
        p11_object_clear(&p->key[--p->count]);
    }
    p->calls = 0;
}

void p11_spares_drop(struct p11_session *s)
{
    if (s->spares != NULL) {
        end_series(s->spares);
        buf_drop(&s->spares->template);
        free(s->spares);
        s->spares = NULL;
    }
}

/* Starts a new series unless this call continues the current one. */
static enum err follow(struct p11_session *s, CK_MECHANISM_TYPE mechanism, struct bytes template)
{
    struct p11_spares *p = s->spares = s->spares != NULL ? s->spares : calloc(1, sizeof *p);
    if (p == NULL) {
        return ERR_NOMEM;
    }
    if (p->mechanism == mechanism && p->login == s->login &&
        clock_boot_ms(clock_system()) < p->until_ms &&
        bytes_equal(buf_bytes(&p->template), template)) {
        return ERR_OK;
    }
    end_series(p);
    p->mechanism = mechanism;
    p->login = s->login;
    buf_clear(&p->template);
    return buf_append(&p->template, template, LIMIT_TEMPLATE);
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
    if (m->token || client_is_virtual(p11_client(), keyring) ||
        follow(s, mechanism, template) != ERR_OK) {
        return ringkeep_generate_with(p11_client(), keyring, &with, p11_on_made, m);
    }
    struct p11_spares *p = s->spares;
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
        end_series(p);
        if (e != ERR_OK) {
            return e;
        }
        return (int)ERR_NOMEM;
    }
    hand_out(p, m);
    if (batch < LIMIT_SPARE_KEYS) {
        p->calls++;
    }
    p->until_ms = clock_boot_ms(clock_system()) + LIMIT_SPARE_PAUSE_MS;
    return ERR_OK;
}
