/* SPDX-License-Identifier: Apache-2.0 */
/* Passes a named key's guards to a new version or HMAC secret, whichever client generated it: the
 * sealed state, the module binding, and an approval rule that names an earlier version by its
 * object id. The record of an adopted key inherits that key's sealed state. */
#include <string.h>

#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/signing.h"
#include "proto/approval.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/key/way.h"
#include "proto/stored/key_limits.h"
#include "proto/stored/key_rule.h"

struct inheritance {
    struct worker *w;
    const struct core_request *r;
    struct buf record; /* the value of the named key's state record */
    struct key_state state;
    struct restriction restriction; /* the record's */
    bool is_record;                 /* the heir is the next revision of the record */
    enum key_part part;
    uint32_t version, source_version;
    char label[KEY_LABEL_SIZE];
    uint8_t source_id[ID_SIZE];
    struct buf source; /* the source key's attributes; empty if it was destroyed */
};
static void inheritance_drop(struct inheritance *x)
{
    buf_drop(&x->record);
    buf_drop(&x->source);
}

static bool is_part(const struct key_state *k,
                    uint32_t version,
                    enum key_part part,
                    const uint8_t *id)
{
    uint8_t expected[ID_SIZE];
    return key_part_id(k, version, part, expected) && id_equal(expected, id);
}

/* A record inherits when it is first rewritten, which completes the adoption. Until then it must
 * stay unprotected, so that a refused adoption can be withdrawn. */
static enum err find_adopted(struct inheritance *x, const struct key_use *record)
{
    struct bytes value;
    struct key_state k;
    if (restriction_is_set(
            restriction_only(restriction_of(record->opened.a), RESTRICTION_GUARDS)) ||
        stored_record_value(record->opened.header.object_id, record->info->material, &value) !=
            ERR_OK ||
        key_state_decode(value, &k) != ERR_OK || k.latest != 1 || !key_state_is_usable(&k) ||
        bytes_all_zero(bytes_of(k.adopted, ID_SIZE))) {
        return ERR_NOTFOUND;
    }
    x->is_record = true;
    memcpy(x->source_id, k.adopted, ID_SIZE);
    return ERR_OK;
}

/* Finds the source: the latest version, or version 1 for the HMAC secret that it lacks.
 * ERR_NOTFOUND if the object is not the named key's record, next version or HMAC secret. */
static enum err find_source(struct inheritance *x, const uint8_t id[ID_SIZE])
{
    KEY_USE_SCOPED use = { 0 };
    struct stored_name name;
    struct bytes value;
    char text[STORED_NAME_MAX + 1] = "";
    const uint8_t *record_id = use.opened.header.object_id;
    TRY(key_use_open(&use, x->w, x->r->handle, x->r->section[CORE_IN(KEY_INHERIT, record)],
                     SEAL_A | SEAL_K));
    if (stored_kind_of(record_id, use.opened.a, &name) != STORED_KEY_STATE ||
        name.name.size > STORED_NAME_MAX) {
        return ERR_NOTFOUND;
    }
    if (id_equal(id, record_id)) {
        return find_adopted(x, &use);
    }
    TRY(stored_record_value(record_id, use.info->material, &value));
    TRY(buf_append(&x->record, value, STORED_VALUE_MAX));
    TRY(key_state_decode(buf_bytes(&x->record), &x->state));
    x->restriction = restriction_of(use.opened.a);
    x->part = KEY_PART_KEY;
    while (x->part < KEY_PART_HMAC && !is_part(&x->state, x->state.latest + 1, x->part, id)) {
        x->part++;
    }
    const bool is_key = x->part != KEY_PART_HMAC;
    uint32_t version = x->state.latest + 1;
    if ((x->state.flags & KEY_LACKS_HMAC) != 0 && is_part(&x->state, 1, KEY_PART_HMAC, id)) {
        version = 1;
    }
    if (x->state.latest == 0 || (!is_key && !is_part(&x->state, version, KEY_PART_HMAC, id))) {
        return ERR_NOTFOUND;
    }
    x->version = version;
    memcpy(text, name.name.data, name.name.size);
    key_part_label(text, version, x->part, x->label);
    /* The next version's key is no source for its HMAC secret, because it may be only staged. */
    x->source_version = version == 1 ? 1 : x->state.latest;
    REQUIRE(key_part_id(&x->state, x->source_version, KEY_PART_KEY, x->source_id), ERR_NOTFOUND);
    return ERR_OK;
}

static enum err read_source(struct inheritance *x)
{
    KEY_USE_SCOPED use = { 0 };
    const struct bytes blob = x->r->section[CORE_IN(KEY_INHERIT, source)];
    if (blob.size == 0) {
        return ERR_OK;
    }
    TRY(key_use_open(&use, x->w, x->r->handle, blob, SEAL_A));
    REQUIRE(id_equal(use.opened.header.object_id, x->source_id), ERR_REFUSED);
    return buf_append(&x->source, use.opened.a, LIMIT_BLOB);
}

static bool is_version(const struct key_state *k, const uint8_t id[ID_SIZE])
{
    bool found = false;
    for (uint32_t version = k->oldest; version <= k->latest && !found; version++) {
        found = is_part(k, version, KEY_PART_KEY, id);
    }
    return found;
}

static enum err inherit_rule(const struct inheritance *x, struct buf *attributes)
{
    BUF_SCOPED rules = { 0 };
    struct approval_aliases source;
    struct bytes label;
    if (template_get(buf_bytes(attributes), CKA_LABEL, &label) != ERR_OK ||
        !bytes_equal(label, bytes_of_text(x->label))) {
        return ERR_KEY_GUARDED; /* another label would evade rules for the key's name */
    }
    approval_aliases_of(buf_bytes(&x->source), &source);
    TRY(worker_approval_rules(x->w, x->r->handle, &rules));
    for (struct bytes list = buf_bytes(&rules); list.size > 0;) {
        struct approval_rule rule = { 0 };
        const uint8_t *id = rule.target.object_id;
        TRY(approval_rule_next(&list, &rule));
        if (approval_id_is_set(id) && rule.key_name[0] == '\0' &&
            (id_equal(id, source.inherited) || is_version(&x->state, id))) {
            return template_put(attributes, CKA_RINGKEEP_GUARD, bytes_of(id, ID_SIZE));
        }
    }
    return ERR_OK;
}

static enum err inherit_guards(const struct inheritance *x,
                               struct key_use *use,
                               struct buf *attributes)
{
    struct bytes module, own = { 0 };
    if (template_get(buf_bytes(&x->source), CKA_RINGKEEP_MODULE, &module) == ERR_OK &&
        module.size > 0) {
        (void)!template_get(use->opened.a, CKA_RINGKEEP_MODULE, &own);
        REQUIRE(own.size == 0 || bytes_equal(own, module), ERR_KEY_BOUND);
        TRY(template_put(attributes, CKA_RINGKEEP_MODULE, module));
        use->opened.info.flags |= SEAL_MODULE;
    }
    if (worker_approval_applies(use->keys) &&
        template_get(use->opened.a, CKA_RINGKEEP_GUARD, &own) != ERR_OK) {
        TRY(inherit_rule(x, attributes));
    }
    return ERR_OK;
}

/* The HMAC secret that version 1 lacks shares that version's own state. */
static struct restriction inherited_state(const struct inheritance *x, struct restriction own)
{
    const struct restriction source = restriction_of(buf_bytes(&x->source));
    struct restriction guards = source;
    if (x->source_version != x->version || x->source.size == 0) {
        guards = restriction_of_key(x->restriction, source);
    } else if (!x->is_record) {
        own = restriction_merge(
            own, restriction_only(source, RESTRICTION_OWN | RESTRICTION_DEACTIVATED));
    }
    own = restriction_merge(own, way_inherit(WAY_ROTATION, guards));
    return key_limits_apply(own, &x->state, x->restriction, x->version);
}

/* Reseals the object with the inherited guards. It is not stored yet, so it keeps generation 1. */
static enum err reseal(const struct inheritance *x, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED attributes = { 0 };
    const bool is_public = x->part == KEY_PART_PUBLIC;
    size_t size = 0;
    TRY(key_use_open(&use, x->w, x->r->handle, x->r->section[CORE_IN(KEY_INHERIT, blob)],
                     SEAL_A | SEAL_K));
    const bool fits = x->is_record ? stored_kind_of(use.opened.header.object_id, use.opened.a,
                                                    NULL) == STORED_KEY_STATE
                                   : use.info->class >= SEAL_CLASS_PUBLIC;
    if (use.opened.header.kind == BLOB_SESSION || use.opened.header.generation != 1 || !fits ||
        is_public != (use.info->class == SEAL_CLASS_PUBLIC)) {
        return ERR_REFUSED;
    }
    TRY(buf_append(&attributes, use.opened.a, LIMIT_BLOB));
    TRY(object_restrict(inherited_state(x, restriction_of(use.opened.a)), &attributes,
                        &use.opened.info));
    if (!is_public && !x->is_record) {
        TRY(inherit_guards(x, &use, &attributes));
    }
    if (bytes_equal(buf_bytes(&attributes), use.opened.a)) {
        return ERR_OK;
    }
    if (signing_is_marked(use.info)) {
        TRY(signing_note(&use, SIGNING_INHERITED));
    }
    use.opened.a = buf_bytes(&attributes);
    use.opened.header.generation = 0;
    TRY(seal_again(&use.keys->ring, &use.opened, a->at, a->left, &size));
    answer_add(a, size);
    return ERR_OK;
}

enum err worker_key_inherit(struct worker *w, const struct core_request *r, struct answer *a)
{
    __attribute__((cleanup(inheritance_drop))) struct inheritance x = { .w = w, .r = r };
    struct blob_header h;
    TRY(worker_blob_error(blob_parse(r->section[CORE_IN(KEY_INHERIT, blob)], &h)));
    const enum err e = find_source(&x, h.object_id);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    TRY(answer_copy(a, bytes_of(x.source_id, ID_SIZE)));
    TRY(read_source(&x));
    if (r->number == 0) {
        return ERR_OK;
    }
    return reseal(&x, a);
}
