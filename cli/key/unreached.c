/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the stored copies that a change of a key's guards has missed, and names the other keys and
 * uses that it cannot reach. */
#include "cli/key/unreached.h"

#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "cli/key/config_advice.h"
#include "cli/key/version.h"
#include "client/link/virtual.h"
#include "client/named/key.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction_options.h"
#include "proto/key/template.h"
#include "proto/key/way.h"
#include "proto/policy.h"

#define COPIES_LISTED 20u /* further copies are only counted */
#define MEMBERS_SEEN ((size_t)LIMIT_CLUSTERS * LIMIT_MEMBERS)

/* One of the changed objects. Its copies have the same mark. */
struct original {
    uint8_t mark[DIGEST_SIZE], id[ID_SIZE];
};

struct report {
    struct cli *s;
    const struct record_store *store;
    struct key_changed change;
    unsigned keys;                /* enum way_keys */
    bool was_outside, signs_raw;  /* of some version */
    struct buf originals, search; /* for one part of the versions: an array, and a template */
    size_t copies;
};
static void report_drop(struct report *r)
{
    buf_drop(&r->originals);
    buf_drop(&r->search);
}

static bool is_set(struct bytes attributes, uint32_t type)
{
    bool value = false;
    return template_get_bool(attributes, type, &value) == ERR_OK && value;
}

/* No index has the keys' values, so this reads the whole class. With many matches,
 * ringkeep_find_matching would read the other classes too. */
static enum err search_class(const struct record_store *s,
                             struct bytes list,
                             ringkeep_object_cb cb,
                             void *arg)
{
    if (client_is_virtual(s->client, s->keyring_id)) {
        return (enum err)ringkeep_find_matching(s->client, s->keyring_id, list.data, list.size, cb,
                                                arg);
    }
    return client_search_pages(s->client, s->keyring_id,
                               &(struct client_search){ .attributes = list }, cb, arg);
}

/* -- stored copies -- */

/* Returns the attribute that depends on the key's value and that no copy can change, or 0. */
static uint32_t mark_of(struct bytes attributes, struct bytes *value, uint8_t out[DIGEST_SIZE])
{
    static const uint32_t types[] = { CKA_MODULUS, CKA_EC_POINT, CKA_CHECK_VALUE };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (template_get(attributes, types[i], value) == ERR_OK && value->size > 0) {
            digest_sha256(value, 1, out);
            return types[i];
        }
    }
    return 0;
}

/* The parts in which a copy lacks a guard that was set, or keeps one that was lifted. */
static uint32_t missed_parts(struct key_changed change, uint32_t own)
{
    uint32_t missed = (own ^ change.flags) & change.parts;
    if ((own & RESTRICTION_DISABLED) != 0 && (change.flags & RESTRICTION_USE) != 0) {
        missed &= ~(uint32_t)RESTRICTION_USE;
    }
    return (missed & RESTRICTION_USE) != 0 ? missed | RESTRICTION_USE : missed;
}

/* A version of a named key shares that key's guards, and can only add a stricter state. */
static void warn_of_copy(const struct report *r, const uint8_t id[ID_SIZE], struct bytes attributes)
{
    char hex[2 * ID_SIZE + 1], text[RESTRICTION_TEXT], options[RESTRICTION_OPTIONS];
    char name[KEY_VERSION_LABEL];
    const bool is_secret = template_u64_or_zero(attributes, CKA_CLASS) == CKO_SECRET_KEY;
    const uint32_t own = restriction_shown(restriction_of(attributes));
    uint32_t missed = missed_parts(r->change, own);
    const uint32_t flags = restriction_of(attributes).flags,
                   use = r->change.flags & RESTRICTION_USE;
    const uint32_t shared =
        (flags & RESTRICTION_USE) > use ? missed : missed & ~(uint32_t)RESTRICTION_USE;
    cli_warning(r->s,
                "the keyring has another copy of this key%s, which the change did not reach (%s). "
                "To change it too:",
                is_secret ? ", judging by its check value" : "",
                restriction_text(missed, own, text));
    if (shared != 0 && key_version_owner(r->store, id, attributes, name)) {
        key_config_advise(r->s, name, "%s", restriction_options(shared, r->change.flags, options));
        missed &= restriction_effect(flags & RESTRICTION_OWN) > use ? RESTRICTION_USE : ~shared;
    }
    if (missed != 0) {
        key_config_advise(r->s, hex_from(bytes_of(id, ID_SIZE), hex), "%s",
                          restriction_options(missed, r->change.flags, options));
    }
}

static int by_mark(const void *a, const void *b)
{
    return memcmp(a, b, DIGEST_SIZE);
}

static int by_mark_and_id(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct original));
}

static bool on_candidate(void *arg, const struct ringkeep_object *o)
{
    struct report *r = arg;
    const struct bytes attributes = bytes_of(o->attributes, o->attributes_size);
    const uint32_t missed = missed_parts(r->change, restriction_shown(restriction_of(attributes)));
    const size_t count = r->originals.size / sizeof(struct original);
    struct original own;
    struct bytes value;
    memcpy(own.id, o->object_id, ID_SIZE);
    if (missed != 0 && mark_of(attributes, &value, own.mark) != 0 &&
        bsearch(&own, r->originals.data, count, sizeof own, by_mark) != NULL &&
        bsearch(&own, r->originals.data, count, sizeof own, by_mark_and_id) == NULL &&
        r->copies++ < COPIES_LISTED) {
        warn_of_copy(r, o->object_id, attributes);
    }
    return true;
}

/* One search covers all versions. For a single version, the search does the comparison. */
static enum err add_original(struct report *r, const uint8_t id[ID_SIZE], struct bytes attributes)
{
    struct original own;
    struct bytes value;
    const uint32_t type = mark_of(attributes, &value, own.mark);
    if (type == 0) {
        r->keys |= WAY_FOR_UNRECOGNIZABLE;
        return ERR_OK;
    }
    buf_clear(&r->search);
    TRY(template_put_u64(&r->search, CKA_CLASS, template_u64_or_zero(attributes, CKA_CLASS)));
    TRY(template_put_u64(&r->search, CKA_KEY_TYPE, template_u64_or_zero(attributes, CKA_KEY_TYPE)));
    if (r->originals.size == 0) {
        TRY(template_put(&r->search, type, value));
    }
    memcpy(own.id, id, ID_SIZE);
    return buf_append(&r->originals, bytes_of(&own, sizeof own),
                      RINGKEEP_NAMED_VERSIONS * sizeof own);
}

static enum err find_copies(struct report *r)
{
    if (r->originals.size == 0) {
        return ERR_OK;
    }
    qsort(r->originals.data, r->originals.size / sizeof(struct original), sizeof(struct original),
          by_mark_and_id);
    const enum err e = search_class(r->store, buf_bytes(&r->search), on_candidate, r);
    buf_clear(&r->originals);
    return e;
}

/* -- the key's own objects -- */

/* Raw decryption computes what signing does. The core refuses it if signatures are recorded. */
static bool signs_by_decrypting(struct bytes attributes)
{
    const uint32_t guards = restriction_shown(restriction_of(attributes)) & RESTRICTION_LASTING;
    struct bytes allowed = { 0 };
    (void)!template_get(attributes, CKA_ALLOWED_MECHANISMS, &allowed);
    bool allows = allowed.size == 0;
    for (size_t at = 0; at + sizeof(uint64_t) <= allowed.size; at += sizeof(uint64_t)) {
        allows = allows || get_u64(allowed.data + at) == CKM_RSA_X_509;
    }
    return allows && guards == RESTRICTION_DECRYPT_ONLY && is_set(attributes, CKA_DECRYPT) &&
           template_u64_or_zero(attributes, CKA_KEY_TYPE) == CKK_RSA;
}

static enum err take_own(struct report *r, const uint8_t id[ID_SIZE], struct bytes a)
{
    if (template_u64_or_zero(a, CKA_CLASS) == CKO_DATA) { /* such as KMIP's Secret Data */
        r->keys |= WAY_FOR_READABLE;
    } else if (is_set(a, CKA_EXTRACTABLE)) {
        r->keys |= is_set(a, CKA_SENSITIVE) ? WAY_FOR_EXTRACTABLE : WAY_FOR_READABLE;
    }
    r->was_outside = r->was_outside || !is_set(a, CKA_NEVER_EXTRACTABLE);
    r->signs_raw = r->signs_raw || signs_by_decrypting(a);
    return add_original(r, id, a);
}

static enum err examine(struct report *r, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    const enum err e = record_find(r->store, id, 0, &attributes, &o);
    if (e == ERR_NOTFOUND) { /* the version was destroyed */
        return ERR_OK;
    }
    TRY(e);
    return take_own(r, id, buf_bytes(&attributes));
}

struct gathering {
    struct report *r;
    struct bytes ids; /* sorted */
    enum err error;
};

static bool on_object(void *arg, const struct ringkeep_object *o)
{
    struct gathering *g = arg;
    if (bsearch(o->object_id, g->ids.data, g->ids.size / ID_SIZE, ID_SIZE, id_order) != NULL) {
        g->error = take_own(g->r, o->object_id, bytes_of(o->attributes, o->attributes_size));
    }
    return g->error == ERR_OK;
}

/* One search reads them all, so that the number of requests does not grow with the versions. */
static enum err examine_many(struct report *r, struct buf *ids, uint64_t class)
{
    BUF_SCOPED search = { 0 };
    struct gathering g = { .r = r, .ids = buf_bytes(ids) };
    qsort(ids->data, ids->size / ID_SIZE, ID_SIZE, id_order);
    TRY(template_put_u64(&search, CKA_CLASS, class));
    TRY(search_class(r->store, buf_bytes(&search), on_object, &g));
    return g.error;
}

static enum err examine_versions(struct report *r, const struct ringkeep_named *key, bool of_hmac)
{
    BUF_SCOPED ids = { 0 };
    const struct named_key *k = (const struct named_key *)key;
    const uint32_t only = r->change.version;
    for (uint32_t n = key_version_oldest(key); n <= key->latest_version; n++) {
        const struct ringkeep_named_version v = named_version(k, n);
        const uint8_t *id = of_hmac ? v.hmac_id : v.key_id;
        const bool exists = !of_hmac || (v.has_hmac && !id_equal(v.hmac_id, v.key_id));
        if (exists && (only == 0 || n == only)) {
            TRY(buf_append(&ids, bytes_of(id, ID_SIZE), (size_t)RINGKEEP_NAMED_VERSIONS * ID_SIZE));
        }
    }
    if (ids.size == ID_SIZE) {
        TRY(examine(r, ids.data));
    } else if (ids.size > 0) {
        const uint64_t class = k->pair && !of_hmac ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
        TRY(examine_many(r, &ids, class));
    }
    return find_copies(r);
}

static enum err survey(struct report *r, const struct key_match *m)
{
    if (m->named == NULL) {
        TRY(examine(r, m->found[0]));
        return find_copies(r);
    }
    if (m->named->derived) {
        r->keys |= WAY_FOR_DERIVING;
    }
    TRY(examine_versions(r, m->named, false));
    struct report secrets = { .s = r->s, .store = r->store, .change = r->change };
    enum err e = ERR_OK;
    secrets.change.parts &= ~(uint32_t)RESTRICTION_RECORDED; /* MACs are not recorded */
    secrets.copies = r->copies;
    if (secrets.change.parts != 0) {
        e = examine_versions(&secrets, m->named, true);
    }
    r->copies = secrets.copies;
    report_drop(&secrets);
    return e;
}

/* -- what cannot be listed -- */

static void warn_of_unrecorded(const struct report *r)
{
    if ((r->keys & (WAY_FOR_EXTRACTABLE | WAY_FOR_READABLE)) != 0) {
        cli_warning(r->s, "the key is extractable, and a copy that is wrapped signs without a "
                          "record; to prevent that, set its CKA_EXTRACTABLE to false");
    } else if (r->was_outside) {
        cli_warning(r->s, "the key was imported or once extractable, and a copy outside the "
                          "cluster signs without a record");
    }
}

static void warn_of_raw_rsa(const struct report *r)
{
    struct ringkeep_policies p;
    if (ringkeep_policies(r->store->client, r->store->keyring_id, &p) != ERR_OK ||
        p.keyring[POLICY_RAW_RSA] != 0) {
        cli_warning(r->s, "under the policy raw_rsa=1, this decrypt-only key can still sign "
                          "through raw decryption (CKM_RSA_X_509); to prevent that, disable the "
                          "key, or set raw_rsa=0 if no application needs it");
    }
}

/* Returns false if the keyring is strict. *cluster stays as it is for an HA group. */
static bool may_be_stale(const struct record_store *store, unsigned *cluster)
{
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof *slots);
    size_t count = 0;
    bool strict = false;
    if (slots == NULL ||
        ringkeep_slots(store->client, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, &count) != ERR_OK) {
        count = 0;
    }
    for (size_t i = 0; i < count && i < LIMIT_ASSIGNMENTS_PER_CLIENT; i++) {
        if (id_equal(slots[i].keyring_id, store->keyring_id)) {
            *cluster = (unsigned)(slots[i].slot / LIMIT_CLUSTER_SLOTS);
            strict = slots[i].strict;
        }
    }
    free(slots);
    return !strict;
}

/* A member that is down or cut off has the earlier key, and may serve it when no other responds. */
static void warn_of_absent(const struct report *r)
{
    struct ringkeep_member *members = calloc(MEMBERS_SEEN, sizeof *members);
    unsigned cluster = LIMIT_CLUSTERS;
    size_t count = 0;
    bool asked = false;
    if (members == NULL ||
        ringkeep_members(r->store->client, members, MEMBERS_SEEN, &count, NULL) != ERR_OK) {
        count = 0;
    }
    for (size_t i = 0; i < count && i < MEMBERS_SEEN; i++) {
        struct ringkeep_member *m = &members[i];
        if (!m->in_map || m->authorized) {
            continue;
        }
        if (!asked && !may_be_stale(r->store, &cluster)) {
            break;
        }
        asked = true;
        if (cluster >= LIMIT_CLUSTERS || cluster == m->cluster) {
            output_clean(m->name);
            cli_warning(r->s,
                        "member %s does not serve, and may lack this change. Until it catches up, "
                        "a client that reaches no other member can use the key there as before; "
                        "only a strict keyring prevents that",
                        m->name);
        }
    }
    free(members);
}

static void note_ways(const struct report *r)
{
    _Static_assert(WAYS <= 32, "a way is a bit of `noted`");
    unsigned none = 0, *noted = r->change.noted != NULL ? r->change.noted : &none;
    bool first = true;
    for (unsigned way = 0; way < WAYS; way++) {
        const char *text = way_unreached((enum way)way, r->change.flags, r->keys);
        if (text != NULL && (*noted & 1u << way) == 0) {
            *noted |= 1u << way;
            (void)fprintf(r->s->err, "%s%s",
                          first ? CLI_NOTE "the change does not reach " : "; nor ", text);
            first = false;
        }
    }
    if (!first) {
        (void)fputc('\n', r->s->err);
    }
}

enum err key_unreached_report(struct cli *s,
                              const struct record_store *store,
                              const struct key_match *m,
                              struct key_changed change)
{
    __attribute__((
        cleanup(report_drop))) struct report r = { .s = s, .store = store, .change = change };
    const bool records = (change.flags & RESTRICTION_RECORDED) != 0;
    const enum err e = survey(&r, m);
    if (r.copies > COPIES_LISTED) {
        cli_warning(s,
                    "%zu more copies were not reached; change those above, and repeat the command "
                    "to list the next",
                    r.copies - COPIES_LISTED);
    }
    if (records) {
        warn_of_unrecorded(&r);
    }
    if (r.signs_raw) {
        warn_of_raw_rsa(&r);
    }
    if (!change.is_new && (change.flags & RESTRICTION_LASTING) != 0) {
        warn_of_absent(&r);
    }
    if (!change.is_new) {
        note_ways(&r);
    }
    if (e != ERR_OK && records) {
        return client_use_fail(
            s, e, "signatures are recorded, but the search for copies of the key failed");
    }
    if (e != ERR_OK) {
        cli_warning(s,
                    "stored copies of the key are unchanged, and the search for them failed: %s; "
                    "repeat the command to list them",
                    err_text(e));
    }
    return ERR_OK;
}
