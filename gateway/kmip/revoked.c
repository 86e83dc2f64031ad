/* SPDX-License-Identifier: Apache-2.0 */
/* Seals the deactivation into revoked keys, and the state decrypt-only into compromised ones. */
#include "gateway/kmip/revoked.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "client/cluster_version.h"
#include "client/link/internal.h"
#include "client/named/restrict.h"
#include "client/include/ringkeep_ha.h"
#include "gateway/kmip/index.h"
#include "gateway/kmip/names.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static bool is_compromised(const struct kmip_object *o)
{
    return kmip_number(&o->list, ATTR_STATE) == KMIP_COMPROMISED;
}

/* Only the KRCO sets a state. An LCO removes the usages instead, which cannot be undone. */
static enum err limit_compromised(const struct kmip_call *c, const struct kmip_object *o)
{
    BUF_SCOPED list = { 0 };
    if (!o->protects) {
        return ERR_OK;
    }
    if (ringkeep_login_role(c->client, c->keyring) != RINGKEEP_ROLE_LCO) {
        return (enum err)ringkeep_restrict(c->client, c->keyring, o->id,
                                           RINGKEEP_STATE_DECRYPT_ONLY,
                                           RINGKEEP_PROTECTION_UNCHANGED);
    }
    for (const uint32_t *usage = kmip_protecting_usages; *usage != 0; usage++) {
        TRY(template_put_bool(&list, *usage, false));
    }
    return (enum err)ringkeep_set_attributes(c->client, c->keyring, o->id, list.data, list.size,
                                             NULL, NULL);
}

/* The deactivation outlasts whatever state an officer gives the key. It comes first, because a key
 * that denies its deletion keeps its usages until then. */
static enum err limit_key(const struct kmip_call *c, const struct kmip_object *o, bool compromised)
{
    if (o->class >= CKO_PUBLIC_KEY &&
        (restriction_of(buf_bytes(&o->native)).flags & RESTRICTION_DEACTIVATED) == 0) {
        TRY(named_deactivate(&(struct record_store){ c->client, c->keyring }, o->id));
    }
    if (compromised) {
        return limit_compromised(c, o);
    }
    return ERR_OK;
}

/* A client can link any object, so the public key must match the private key. */
static enum err limit_public_keys(struct kmip_call *c, const struct kmip_object *o)
{
    KMIP_OBJECT_SCOPED other = { 0 };
    struct bytes rest = buf_bytes(&o->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        char uid[RINGKEEP_NAME_MAX + 1];
        if (a.kind != ATTR_LINK || !kmip_text(ttlv_find(a.value, TAG_LINKED_ID).value, uid)) {
            continue;
        }
        const enum err e = kmip_by_uid(c, uid, kmip_value(&o->list, ATTR_OWNER).value, 0, &other);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (e == ERR_OK && other.class == CKO_PUBLIC_KEY &&
            named_is_pair(buf_bytes(&o->native), buf_bytes(&other.native))) {
            TRY(limit_key(c, &other, true));
        }
    }
    return ERR_OK;
}

/* A key that has become version 1 of a named key has an HMAC secret, which shares its state. */
static enum err limit_hmac_secret(const struct kmip_call *c, const struct kmip_object *o)
{
    NAMED_KEY_SCOPED key = { .oldest = 0 };
    KMIP_OBJECT_SCOPED secret = { 0 };
    const struct record_store store = { c->client, c->keyring };
    char name[RINGKEEP_NAME_MAX + 1];
    if (!o->versioned || !kmip_text(kmip_native(o, CKA_LABEL), name)) {
        return ERR_OK;
    }
    TRY(named_load(&store, name, RINGKEEP_LINEARIZABLE, &key));
    REQUIRE(named_is_usable(&key) && key.oldest == 1, ERR_NOTFOUND);
    const struct ringkeep_named_version v = named_version(&key, 1);
    if (!v.has_hmac || !id_equal(v.key_id, o->id) || id_equal(v.hmac_id, o->id)) {
        return ERR_OK;
    }
    TRY((enum err)ringkeep_find_object(c->client, c->keyring, v.hmac_id, kmip_take, &secret));
    return limit_key(c, &secret, is_compromised(o));
}

/* The revocation succeeds, because it must not wait for an absent cluster. */
static void warn_of_missed_keyrings(const struct kmip_call *c, const uint8_t id[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    struct ringkeep_ha_state missed;
    (void)ringkeep_ha_missed(c->client, c->keyring, &missed);
    for (const struct ringkeep_ha_member *m = missed.member; m < missed.member + missed.count;
         m++) {
        if (m->behind) {
            log_warn("kmip: keyring %s@%u of the HA group can still use the revoked key %s: run "
                     "'ringkeep hagroup synchronize' when it returns",
                     m->label, m->cluster, hex_from(bytes_of(id, ID_SIZE), hex));
        }
    }
}

static enum err enforce(struct kmip_call *c, const uint8_t id[ID_SIZE])
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_load(c, id, RINGKEEP_LINEARIZABLE, &o));
    if (kmip_state_at(buf_bytes(&o.list.buf), c->now_s) < KMIP_DEACTIVATED) {
        return ERR_OK;
    }
    if (o.class == CKO_PRIVATE_KEY &&
        is_compromised(&o)) { /* first, because a sweep finds only the private key */
        TRY(limit_public_keys(c, &o));
    }
    const enum err e = limit_hmac_secret(c, &o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    TRY(limit_key(c, &o, is_compromised(&o)));
    warn_of_missed_keyrings(c, id);
    return ERR_OK;
}

enum err kmip_revoked_enforce(struct kmip_call *c, const uint8_t id[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    enum err e = ERR_REFUSED; /* a sweep or another gateway changed the same generation */
    for (unsigned i = 0; i < LIMIT_KMIP_ATTEMPTS && e == ERR_REFUSED; i++) {
        e = enforce(c, id);
    }
    if (e == ERR_OK || e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    log_warn("kmip: other protocols can still use the revoked key %s (%s): run 'ringkeep key "
             "config' with --enforce",
             hex_from(bytes_of(id, ID_SIZE), hex), err_text(e));
    return e;
}

struct sweep {
    struct buf *ids;
    uint64_t since_s, now_s;
};

static bool is_newly_deactivated(const struct sweep *s, const struct kmip_object *o)
{
    const uint64_t at_s =
        MAX(kmip_number(&o->list, ATTR_DEACTIVATION), kmip_number(&o->list, ATTR_CREATED));
    return s->since_s != 0 && at_s >= s->since_s &&
           kmip_state_at(buf_bytes(&o->list.buf), s->now_s) == KMIP_DEACTIVATED;
}

static enum err take_unlimited(void *arg, const struct kmip_object *o, uint64_t order)
{
    const struct sweep *s = arg;
    (void)order;
    if (!o->protects || (!is_compromised(o) && !is_newly_deactivated(s, o))) {
        return ERR_OK;
    }
    return buf_append(s->ids, bytes_of(o->id, ID_SIZE), LIMIT_KMIP_INDEX);
}

enum err kmip_revoked_sweep(struct kmip_call *c)
{
    static uint64_t retry_at_ms;
    TTLV_SCOPED filter = { 0 };
    BUF_SCOPED ids = { 0 };
    const uint64_t now_ms = clock_mono_ms(clock_system());
    struct sweep s = { .ids = &ids, .now_s = c->now_s };
    TRY(client_rules_since(c->client, c->keyring, &s.since_s));
    for (uint64_t state = KMIP_DEACTIVATED; state <= KMIP_COMPROMISED; state++) {
        kmip_set_number(&filter, ATTR_STATE, state);
        TRY(kmip_index_each_protecting(c, buf_bytes(&filter.buf), take_unlimited, &s));
    }
    if (now_ms < retry_at_ms) {
        return ERR_OK;
    }
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        const enum err e = kmip_revoked_enforce(c, ids.data + at);
        if (e != ERR_OK) {
            retry_at_ms = now_ms + LIMIT_GATEWAY_UPKEEP_MS;
        }
        if (err_class_of(e) != ERR_CLASS_CALLER) {
            break; /* every other key would fail too */
        }
    }
    return ERR_OK;
}
