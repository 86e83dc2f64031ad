/* SPDX-License-Identifier: Apache-2.0 */
/* The operations that create objects: generate, import, and create a public object. Key material is
 * kept only in w->material, and is wiped on every path. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/worker/crypto_user.h"
#include "hsm-sim/core/worker/events.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/key/curve.h"
#include "proto/envelope.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define RSA_E_USUAL 65537u

void worker_material_wipe(struct worker **w)
{
    bytes_wipe((*w)->material.data, (*w)->material.size);
}

enum err worker_seal(const struct seal_ring *ring,
                     const struct object *o,
                     const uint8_t *bind,
                     const struct key_info *info,
                     struct answer *a)
{
    struct seal_draft draft = { .kind = (uint8_t)o->kind, .generation = 1, .info = info };
    size_t size = 0;
    enum err e;
    memcpy(draft.object_id, o->id, ID_SIZE);
    if (o->kind == BLOB_SESSION) {
        memcpy(draft.bind, bind, ID_SIZE);
    }
    draft.a = buf_bytes(&o->a);
    TRY(object_bounds_size(draft.a, info, 0));
    e = seal_make(ring, &draft, a->at, a->left, &size);
    REQUIRE(e != ERR_BAD_CONTENT, ERR_TEMPLATE);
    TRY(e);
    answer_add(a, size);
    return ERR_OK;
}

enum err worker_kind_of(const struct session_keys *keys,
                        const struct core_request *r,
                        unsigned *kind)
{
    if (r->number != BLOB_TOKEN && r->number != BLOB_SESSION) {
        return ERR_USAGE;
    }
    *kind = (unsigned)r->number;
    return crypto_user_may_write(keys, *kind);
}

/* The private half of a new pair need not name the curve: the public half names it for both. */
bool worker_not_approved(const struct session_keys *keys, const struct object *o)
{
    unsigned curve = 0;
    if (policy_on(keys->session_info.policies, POLICY_NON_FIPS)) {
        return false;
    }
    if (object_curve_of(o->template, &curve) != ERR_OK && o->origin == OBJECT_GENERATED &&
        o->class == SEAL_CLASS_PRIVATE) {
        return false;
    }
    return !mech_approved_key(o->type, curve);
}

/* Checks the policies for a new object, after object_begin and before key material exists. */
static enum err may_make(struct worker *w, const struct session_keys *keys, const struct object *o)
{
    struct key_info info;
    const struct worker_policy_query asked = {
        .act = WORKER_MAKE,
        .mechanism = o->mechanism == OBJECT_NO_MECHANISM ? WORKER_NO_MECHANISM : o->mechanism,
        .not_approved = worker_not_approved(keys, o),
        .exchanges = (o->flags & SEAL_IMPORTED_KEK) != 0,
        .other = &info,
    };
    object_info(o, 0, &info);
    return worker_policy_check(keys->session_info.policies, &asked, worker_now_s(w, keys),
                               &w->denial);
}

/* Seals the object, and replies with its blob and its attributes. */
enum err worker_finish(struct session_keys *keys,
                       const struct object *o,
                       unsigned bits,
                       struct bytes material,
                       struct answer *a)
{
    struct key_info info;
    object_info(o, bits, &info);
    info.material = material;
    TRY(worker_seal(&keys->ring, o, keys->session_info.family, &info, a));
    return answer_copy(a, buf_bytes(&o->a));
}

/* Reads the template's curve, and checks that it suits the key type. */
static enum err curve_for(const struct object *o, unsigned *curve)
{
    TRY(object_curve_of(o->template, curve));
    REQUIRE(curve_find(*curve)->key_type == o->type, ERR_CURVE);
    return ERR_OK;
}

/* -- secret keys -------------------------------------------------------------------- */

static const struct {
    uint64_t mechanism;
    uint16_t type;
    uint64_t min, max, step;
} secrets[] = {
#define SECRET(name, type, min, max, step, ...) { name, type, min, max, step },
#include "proto/table/mechanism.def"
};
#define SECRETS (sizeof secrets / sizeof secrets[0])

enum err worker_secret_size(uint64_t type, uint64_t size)
{
    for (size_t i = 0; i < SECRETS; i++) {
        if (type <= UINT16_MAX && secrets[i].type == mech_key_family((unsigned)type)) {
            bool fits = size >= secrets[i].min && size <= secrets[i].max &&
                        (size - secrets[i].min) % secrets[i].step == 0;
            REQUIRE(fits, ERR_KEY_SIZE);
            return ERR_OK;
        }
    }
    return ERR_TEMPLATE;
}

/* Sets the attributes that follow from the key's bytes in w->material. */
static enum err put_secret(struct worker *w, struct object *o, size_t size)
{
    const struct key_info key = { .class = SEAL_CLASS_SECRET,
                                  .type = o->type,
                                  .bits = (uint16_t)(8u * size),
                                  .material = bytes_of(w->material.data, size) };
    uint8_t check_value[MECH_CHECK_VALUE];
    TRY(mech_check_value(&w->mech, &key, check_value));
    return object_put_secret(o, size, bytes_of(check_value, sizeof check_value));
}

/* Returns the template's key type if it is in the mechanism's family, and otherwise `type`. */
static uint16_t generated_type(uint16_t type, struct bytes template)
{
    uint64_t named = type;
    const bool special = object_type_of(template, &named) == ERR_OK && named <= UINT16_MAX &&
                         mech_key_family((unsigned)named) == type;
    if (!special) {
        return type;
    }
    return (uint16_t)named;
}

enum err worker_generate_key(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    OBJECT_SCOPED o = { .origin = OBJECT_GENERATED,
                        .class = SEAL_CLASS_SECRET,
                        .mechanism = r->mechanism };
    struct session_keys *keys;
    uint64_t size = 0;
    unsigned i = 0;
    while (i < SECRETS && secrets[i].mechanism != r->mechanism) {
        i++;
    }
    if (i == SECRETS) {
        return ERR_MECHANISM;
    }
    TRY(worker_keys_get(w, r->handle, &keys));
    TRY(worker_may_make(keys));
    TRY(worker_kind_of(keys, r, &o.kind));
    o.template = r->section[CORE_IN(GENERATE_KEY, template)];
    o.type = generated_type(secrets[i].type, o.template);
    TRY(object_begin(&o, r->section[CORE_IN(GENERATE_KEY, object_id)]));
    TRY(may_make(w, keys, &o));
    if (template_get_u64(o.template, CKA_VALUE_LEN, &size) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    TRY(worker_secret_size(o.type, size));
    TRY(crypt_random(w->material.data, (size_t)size));
    TRY(put_secret(w, &o, (size_t)size));
    return worker_finish(keys, &o, (unsigned)(8u * size), bytes_of(w->material.data, (size_t)size),
                         a);
}

/* -- pairs ---------------------------------------------------------------------------- */

struct pair {
    struct object public, private;
    unsigned bits;                /* key size, curve or parameter set */
    struct bytes material;        /* the private key, in w->material */
    struct bytes public_material; /* the public key, in w->material */
};
static void pair_drop(struct pair *p)
{
    object_drop(&p->public);
    object_drop(&p->private);
}
#define PAIR_SCOPED __attribute__((cleanup(pair_drop))) struct pair

static enum err exponent_of(struct bytes template, uint64_t *e)
{
    struct bytes given;
    *e = RSA_E_USUAL;
    if (template_get(template, CKA_PUBLIC_EXPONENT, &given) != ERR_OK || given.size == 0) {
        return ERR_OK;
    }
    *e = 0;
    for (size_t i = 0; i < given.size; i++) {
        if (*e > UINT64_MAX >> 8) {
            return ERR_ATTRIBUTE;
        }
        *e = *e << 8 | given.data[i];
    }
    REQUIRE(*e >= RSA_E_USUAL && (*e & 1) == 1, ERR_ATTRIBUTE);
    return ERR_OK;
}

struct deadline {
    const struct clock *clock;
    uint64_t at_ms;
};
static bool is_in_time(void *arg)
{
    const struct deadline *d = arg;
    return clock_mono_ms(d->clock) < d->at_ms;
}

/* Generates an RSA key. A large one goes to the generator thread, if the worker has one. */
static enum err generate_rsa(struct worker *w, unsigned bits, uint64_t e, uint8_t *out)
{
    struct deadline d = { w->clock, clock_mono_ms(w->clock) + LIMIT_KEYGEN_MS };
    const struct fastkey_progress progress = { is_in_time, &d };
    if (w->generator != NULL && bits > LIMIT_KEYGEN_SHORT_BITS) {
        return worker_generator_rsa(w->generator, bits, e, out);
    }
    return fastkey_rsa_generate(bits, e, &progress, out);
}

/* Returns the size of an RSA private key's material for a modulus of k bytes. */
static size_t rsa_material_size(size_t k)
{
    return 2 * k + 8 + 5 * ((k + 1) / 2);
}

static enum err make_rsa(struct worker *w, struct pair *p)
{
    uint8_t *at = w->material.data;
    uint64_t bits = 0, e = 0;
    size_t k;
    if (template_get_u64(p->public.template, CKA_MODULUS_BITS, &bits) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    if (bits < FASTKEY_RSA_MIN || bits > FASTKEY_RSA_MAX || bits % 8u != 0) {
        return ERR_KEY_SIZE;
    }
    TRY(exponent_of(p->public.template, &e));
    TRY(generate_rsa(w, (unsigned)bits, e, at));
    p->bits = (unsigned)bits;
    k = (p->bits + 7u) / 8u;
    p->material = bytes_of(at, rsa_material_size(k));
    p->public_material = bytes_of(at, k + 8);
    TRY(object_put_rsa(&p->public, bytes_of(at, k), bytes_of(at + k, 8)));
    return object_put_rsa(&p->private, bytes_of(at, k), bytes_of(at + k, 8));
}

/* Generates a key pair on a Weierstrass, Edwards or Montgomery curve. */
static enum err make_ec(struct worker *w, struct pair *p)
{
    uint8_t *at = w->material.data;
    size_t n;
    TRY(curve_for(&p->public, &p->bits));
    const struct key_info kind = { .type = p->public.type, .bits = (uint16_t)p->bits };
    const struct multibuf_request q = { .op = MULTIBUF_PAIR, .key = &kind };
    const enum err e = multibuf_job_run(w->job, &q, at);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    } else if (p->public.type == SEAL_KEY_EC) {
        TRY(fastkey_ec_generate(w->mech.ec, p->bits, at));
    } else {
        TRY(fastkey_ecx_generate(w->mech.ecx, p->bits, at));
    }
    n = seal_curve_private_size(p->bits);
    p->material = bytes_of(at, n + seal_curve_public_size(p->bits));
    p->public_material = bytes_of(at + n, p->material.size - n);
    TRY(object_put_ec(&p->public, p->bits, p->public_material));
    return object_put_ec(&p->private, p->bits, p->public_material);
}

static enum err make_pqc(struct worker *w, struct pair *p)
{
    uint8_t *at = w->material.data;
    const struct pqc_row *set;
    TRY(object_set_of(p->public.template, p->public.type, &set));
    p->bits = set->number;
    p->material = bytes_of(at, set->private_size);
    p->public_material = bytes_of(at + set->private_size, set->public_size);
    TRY(fastkey_pqc_generate(w->mech.pqc, set, at, at + set->private_size));
    TRY(object_put_pqc(&p->public, p->bits, p->public_material));
    return object_put_pqc(&p->private, p->bits, p->public_material);
}

static const struct {
    uint64_t mechanism;
    uint16_t type;
    enum err (*make)(struct worker *w, struct pair *p);
} pairs[] = {
#define PAIR(name, makes, type, ...) { name, type, make_##makes },
#include "proto/table/mechanism.def"
    { CKM_EDDSA, SEAL_KEY_EDWARDS, make_ec }, /* GnuTLS 3.7 generates keys with this */
};
#define PAIRS (sizeof pairs / sizeof pairs[0])

/* Returns the public key's id. In a session pair it defaults to the private key's id. */
static enum err public_id(const struct core_request *r, const struct pair *p, struct bytes *out)
{
    *out = r->section[CORE_IN(GENERATE_PAIR, public_id)];
    if (p->private.kind == BLOB_SESSION && out->size == 0) {
        *out = r->section[CORE_IN(GENERATE_PAIR, private_id)];
    }
    return ERR_OK;
}

static enum err pair_begin(struct pair *p,
                           const struct session_keys *keys,
                           const struct core_request *r,
                           unsigned row)
{
    struct object *both[2] = { &p->public, &p->private };
    struct bytes id;
    for (unsigned i = 0; i < 2; i++) {
        both[i]->origin = OBJECT_GENERATED;
        both[i]->type = pairs[row].type;
        both[i]->mechanism = r->mechanism;
        both[i]->template = r->section[i];
    }
    p->public.class = SEAL_CLASS_PUBLIC;
    p->private.class = SEAL_CLASS_PRIVATE;
    TRY(worker_kind_of(keys, r, &p->private.kind));
    p->public.kind = p->private.kind;
    if (p->private.kind == BLOB_TOKEN &&
        !object_private_of(r->section[CORE_IN(GENERATE_PAIR, public_template)],
                           SEAL_CLASS_PUBLIC)) {
        p->public.kind = BLOB_PUBLIC;
    }
    TRY(public_id(r, p, &id));
    TRY(object_begin(&p->public, id));
    return object_begin(&p->private, r->section[CORE_IN(GENERATE_PAIR, private_id)]);
}

/* Seals a pair's public key: under the keyring's key if CKA_PRIVATE is set, otherwise under the SMK
 * alone. A public session object gets no blob, because the client keeps it. */
static enum err seal_public(const struct session_keys *keys, const struct pair *p, struct answer *a)
{
    struct key_info info;
    if (!p->public.private) {
        if (p->public.kind == BLOB_PUBLIC) {
            return worker_seal(&keys->ring, &p->public, keys->session_info.family, NULL, a);
        }
        answer_add(a, 0);
        return ERR_OK;
    }
    object_info(&p->public, p->bits, &info);
    info.material = p->public_material;
    return worker_seal(&keys->ring, &p->public, keys->session_info.family, &info, a);
}

enum err worker_generate_pair(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    PAIR_SCOPED p = { 0 };
    struct session_keys *keys;
    struct key_info info;
    unsigned row = 0;
    while (row < PAIRS && pairs[row].mechanism != r->mechanism) {
        row++;
    }
    if (row == PAIRS) {
        return ERR_MECHANISM;
    }
    TRY(worker_keys_get(w, r->handle, &keys));
    TRY(worker_may_make(keys));
    TRY(pair_begin(&p, keys, r, row));
    TRY(may_make(w, keys, &p.public));
    TRY(may_make(w, keys, &p.private));
    TRY(pairs[row].make(w, &p));
    TRY(seal_public(keys, &p, a));
    object_info(&p.private, p.bits, &info);
    info.material = p.material;
    TRY(worker_seal(&keys->ring, &p.private, keys->session_info.family, &info, a));
    TRY(answer_copy(a, buf_bytes(&p.public.a)));
    return answer_copy(a, buf_bytes(&p.private.a));
}

/* -- reading public values from the template -- */

static enum err create_value(struct worker *w, struct object *o)
{
    struct bytes value = { 0 };
    bool present = template_get(o->template, CKA_VALUE, &value) == ERR_OK;
    (void)w;
    if (o->class == SEAL_CLASS_CERTIFICATE && value.size == 0) {
        return ERR_TEMPLATE;
    }
    if (!present) {
        return ERR_OK;
    }
    return template_put(&o->a, CKA_VALUE, value);
}

static enum err create_rsa(struct worker *w, struct object *o)
{
    struct bytes n, e;
    (void)w;
    if (template_get(o->template, CKA_MODULUS, &n) != ERR_OK ||
        template_get(o->template, CKA_PUBLIC_EXPONENT, &e) != ERR_OK || n.size == 0 ||
        e.size == 0) {
        return ERR_TEMPLATE;
    }
    while (n.size > 1 && n.data[0] == 0) {
        n = bytes_of(n.data + 1, n.size - 1);
    }
    while (e.size > 1 && e.data[0] == 0) {
        e = bytes_of(e.data + 1, e.size - 1);
    }
    if (n.size < FASTKEY_RSA_MIN / 8u || n.size > FASTKEY_RSA_BYTES) {
        return ERR_KEY_SIZE;
    }
    if (e.size > 8 || (e.data[e.size - 1] & 1) == 0 || (n.data[n.size - 1] & 1) == 0 ||
        (e.size == 1 && e.data[0] < 3)) {
        return ERR_ATTRIBUTE;
    }
    TRY(fastkey_rsa_check_public(n));
    return object_put_rsa(o, n, e);
}

static enum err create_ec(struct worker *w, struct object *o)
{
    struct bytes point;
    unsigned curve = 0;
    TRY(curve_for(o, &curve));
    if (template_get(o->template, CKA_EC_POINT, &point) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    if (point.size != seal_curve_public_size(curve)) {
        point = object_point_of(point);
    }
    if (o->type == SEAL_KEY_EC) {
        TRY(fastkey_ec_check_point(w->mech.ec, curve, point));
    } else {
        TRY(fastkey_ecx_check_point(w->mech.ecx, curve, point));
    }
    return object_put_ec(o, curve, point);
}

static enum err create_pqc(struct worker *w, struct object *o)
{
    const struct pqc_row *set;
    struct bytes public;
    TRY(object_set_of(o->template, o->type, &set));
    if (template_get(o->template, CKA_VALUE, &public) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    TRY(fastkey_pqc_check_public(w->mech.pqc, set, public));
    return object_put_pqc(o, set->number, public);
}

/* -- import ------------------------------------------------------------------------------- */

struct imported {
    struct object object;
    unsigned bits;
    struct bytes material;
};
/* Returns the bit length of a big-endian integer whose first byte is not zero. */
static unsigned bits_of(const uint8_t *at, size_t size)
{
    unsigned bits = (unsigned)(8 * size);
    for (unsigned top = at[0]; top < 0x80; top = top << 1 | 1) {
        bits--;
    }
    return bits;
}

static enum err import_rsa(struct worker *w, struct imported *i)
{
    size_t k = FASTKEY_RSA_MIN / 8u;
    while (k <= FASTKEY_RSA_BYTES && i->material.size != rsa_material_size(k)) {
        k++;
    }
    if (k > FASTKEY_RSA_BYTES) {
        return ERR_KEY_SIZE;
    }
    if (i->material.data[0] == 0) {
        return ERR_ATTRIBUTE;
    }
    i->bits = bits_of(i->material.data, k);
    if (i->bits < FASTKEY_RSA_MIN) {
        return ERR_KEY_SIZE;
    }
    if (w->generator != NULL && i->bits > LIMIT_IMPORT_SHORT_BITS) {
        TRY(worker_generator_validate(w->generator, i->bits, w->material.data, i->material.size));
    } else {
        TRY(mech_rsa_validate(i->bits, w->material.data, i->material.size, NULL));
    }
    return object_put_rsa(&i->object, bytes_of(i->material.data, k),
                          bytes_of(i->material.data + k, 8));
}

/* Imports a private scalar. If the public point follows it, the two must match. */
static enum err import_ec(struct worker *w, struct imported *i)
{
    uint8_t *at = w->material.data;
    uint8_t point[FASTKEY_EC_PUBLIC];
    size_t n, m;
    TRY(curve_for(&i->object, &i->bits));
    n = seal_curve_private_size(i->bits);
    m = seal_curve_public_size(i->bits);
    if (i->material.size != n && i->material.size != n + m) {
        return ERR_KEY_SIZE;
    }
    if (i->object.type == SEAL_KEY_EC) {
        TRY(fastkey_ec_public(w->mech.ec, i->bits, bytes_of(at, n), point));
    } else {
        TRY(fastkey_ecx_public(w->mech.ecx, i->bits, bytes_of(at, n), point));
    }
    if (i->material.size == n + m && !memory_equal(at + n, point, m)) {
        return ERR_ATTRIBUTE;
    }
    memcpy(at + n, point, m);
    i->material = bytes_of(at, n + m);
    return object_put_ec(&i->object, i->bits, bytes_of(point, m));
}

/* Imports a post-quantum private key or seed. If the public key follows it, the two must match. */
static enum err import_pqc(struct worker *w, struct imported *i)
{
    uint8_t *at = w->material.data;
    uint8_t public[PQC_PUBLIC_MAX];
    const struct pqc_row *set;
    TRY(object_set_of(i->object.template, i->object.type, &set));
    const size_t n = set->private_size, m = set->public_size;
    if (i->material.size != n && i->material.size != n + m) {
        return ERR_KEY_SIZE;
    }
    TRY(fastkey_pqc_public(w->mech.pqc, set, bytes_of(at, n), public));
    if (i->material.size == n + m && !memory_equal(at + n, public, m)) {
        return ERR_ATTRIBUTE;
    }
    i->bits = set->number;
    i->material = bytes_of(at, n);
    return object_put_pqc(&i->object, i->bits, bytes_of(public, m));
}

static enum err import_secret(struct worker *w, struct imported *i)
{
    TRY(worker_secret_size(i->object.type, i->material.size));
    i->bits = (unsigned)(8u * i->material.size);
    return put_secret(w, &i->object, i->material.size);
}

/* A private certificate or data object: its value arrived in the envelope and is stored in K. */
static enum err import_value(struct worker *w, struct imported *i)
{
    (void)w;
    if (i->object.class == SEAL_CLASS_CERTIFICATE && i->material.size == 0) {
        return ERR_TEMPLATE;
    }
    return ERR_OK;
}

/* Imports a CKA_PRIVATE public key. Its values are in the template; the envelope must be empty. */
static enum err import_public_rsa(struct worker *w, struct imported *i)
{
    uint8_t *at = w->material.data;
    struct bytes n, e;
    uint64_t bits = 0;
    REQUIRE(i->material.size == 0, ERR_TEMPLATE);
    TRY(create_rsa(w, &i->object));
    TRY(template_get(buf_bytes(&i->object.a), CKA_MODULUS, &n));
    TRY(template_get(buf_bytes(&i->object.a), CKA_PUBLIC_EXPONENT, &e));
    TRY(template_get_u64(buf_bytes(&i->object.a), CKA_MODULUS_BITS, &bits));
    memcpy(at, n.data, n.size);
    memset(at + n.size, 0, 8);
    memcpy(at + n.size + 8 - e.size, e.data, e.size);
    i->bits = (unsigned)bits;
    i->material = bytes_of(at, n.size + 8);
    return ERR_OK;
}

static enum err import_public_ec(struct worker *w, struct imported *i)
{
    struct bytes point;
    REQUIRE(i->material.size == 0, ERR_TEMPLATE);
    TRY(create_ec(w, &i->object));
    TRY(object_curve_of(buf_bytes(&i->object.a), &i->bits));
    TRY(template_get(buf_bytes(&i->object.a), CKA_EC_POINT, &point));
    point = object_point_of(point);
    memcpy(w->material.data, point.data, point.size);
    i->material = bytes_of(w->material.data, point.size);
    return ERR_OK;
}

static enum err import_public_pqc(struct worker *w, struct imported *i)
{
    const struct pqc_row *set;
    struct bytes public;
    REQUIRE(i->material.size == 0, ERR_TEMPLATE);
    TRY(create_pqc(w, &i->object));
    TRY(object_set_of(i->object.template, i->object.type, &set));
    TRY(template_get(buf_bytes(&i->object.a), CKA_VALUE, &public));
    memcpy(w->material.data, public.data, public.size);
    i->bits = set->number;
    i->material = bytes_of(w->material.data, public.size);
    return ERR_OK;
}

static const struct {
    uint8_t class;
    uint16_t type;
    enum err (*import)(struct worker *w, struct imported *i);
} imports[] = {
    { SEAL_CLASS_DATA, SEAL_KEY_NONE, import_value },
    { SEAL_CLASS_CERTIFICATE, SEAL_KEY_NONE, import_value },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_RSA, import_public_rsa },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EC, import_public_ec },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_RSA, import_rsa },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EDWARDS, import_public_ec },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_MONTGOMERY, import_public_ec },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_EC, import_ec },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_EDWARDS, import_ec },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_MONTGOMERY, import_ec },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_KEM, import_public_pqc },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_DSA, import_public_pqc },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_SLH_DSA, import_public_pqc },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_ML_KEM, import_pqc },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_ML_DSA, import_pqc },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_SLH_DSA, import_pqc },
    { SEAL_CLASS_SECRET, SEAL_KEY_AES, import_secret },
    { SEAL_CLASS_SECRET, SEAL_KEY_CHACHA20, import_secret },
    { SEAL_CLASS_SECRET, SEAL_KEY_AES_XTS, import_secret },
    { SEAL_CLASS_SECRET, SEAL_KEY_GENERIC, import_secret },
};
#define IMPORTS (sizeof imports / sizeof imports[0])

static unsigned import_row(uint64_t class, uint64_t type)
{
    unsigned row = 0;
    if (type <= UINT16_MAX && class == SEAL_CLASS_SECRET) {
        type = mech_key_family((unsigned)type);
    }
    while (row < IMPORTS && (imports[row].class != class || imports[row].type != type)) {
        row++;
    }
    return row;
}

enum err worker_make_from(
    struct worker *w, struct session_keys *keys, struct object *o, size_t size, struct answer *a)
{
    struct imported i = { .object = *o };
    const unsigned row = import_row(o->class, o->type);
    enum err e = row < IMPORTS ? ERR_OK : ERR_TEMPLATE;
    i.material = bytes_of(w->material.data, size);
    if (e == ERR_OK) {
        e = imports[row].import(w, &i);
    }
    if (e == ERR_OK) {
        e = worker_finish(keys, &i.object, i.bits, i.material, a);
    }
    *o = i.object; /* the attribute buffer may have been reallocated */
    return e;
}

/* Reads the template's class and, for a key, its type. */
static enum err read_class_and_type(struct bytes template, uint64_t *class, uint64_t *type)
{
    *type = SEAL_KEY_NONE;
    TRY(object_class_of(template, class));
    if (*class < SEAL_CLASS_PUBLIC) {
        return ERR_OK;
    }
    return object_type_of(template, type);
}

enum err worker_make_kind(struct object *o)
{
    uint64_t class = 0, type = 0;
    TRY(read_class_and_type(o->template, &class, &type));
    if (import_row(class, type) == IMPORTS) {
        return ERR_TEMPLATE;
    }
    o->class = (uint8_t) class;
    o->type = (uint16_t)type;
    return ERR_OK;
}

enum err worker_import(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    OBJECT_SCOPED o = { .origin = OBJECT_IMPORTED, .mechanism = OBJECT_NO_MECHANISM };
    struct session_keys *keys;
    size_t size = 0;
    TRY(worker_keys_get(w, r->handle, &keys));
    TRY(worker_may_make(keys));
    TRY(worker_kind_of(keys, r, &o.kind));
    o.template = r->section[CORE_IN(IMPORT, template)];
    TRY(worker_make_kind(&o));
    TRY(object_begin(&o, r->section[CORE_IN(IMPORT, object_id)]));
    REQUIRE(o.private, ERR_TEMPLATE);
    TRY(may_make(w, keys, &o));
    const struct bytes resumed = worker_generator_resumed(w->generator);
    if (resumed.size > 0) { /* an envelope opens only once */
        memcpy(w->material.data, resumed.data, resumed.size);
        return worker_make_from(w, keys, &o, resumed.size, a);
    }
    TRY(worker_envelope_open(w, r->handle, r->section[CORE_IN(IMPORT, template)],
                             r->section[CORE_IN(IMPORT, challenge)],
                             r->section[CORE_IN(IMPORT, envelope)], &size));
    const enum err e = restrict_pass_to_record(w, &o, bytes_of(w->material.data, size));
    if (e == ERR_OK) {
        TRY(worker_make_from(w, keys, &o, size, a));
    }
    worker_event_imported(w, &o, bytes_of(w->material.data, size));
    return e;
}

/* -- public objects, sealed under the SMK alone -- */

static const struct {
    uint8_t class;
    uint16_t type;
    enum err (*create)(struct worker *w, struct object *o);
} creates[] = {
    { SEAL_CLASS_DATA, SEAL_KEY_NONE, create_value },
    { SEAL_CLASS_CERTIFICATE, SEAL_KEY_NONE, create_value },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_RSA, create_rsa },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EC, create_ec },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EDWARDS, create_ec },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_MONTGOMERY, create_ec },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_KEM, create_pqc },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_DSA, create_pqc },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_SLH_DSA, create_pqc },
};
#define CREATES (sizeof creates / sizeof creates[0])

enum err worker_make_public(struct worker *w,
                            const struct session_keys *keys,
                            struct bytes id,
                            struct object *o)
{
    uint64_t class = 0, type = 0;
    unsigned row = 0;
    TRY(read_class_and_type(o->template, &class, &type));
    while (row < CREATES && (creates[row].class != class || creates[row].type != type)) {
        row++;
    }
    if (row == CREATES) {
        return ERR_TEMPLATE;
    }
    o->origin = OBJECT_CREATED;
    o->mechanism = OBJECT_NO_MECHANISM;
    o->class = (uint8_t) class;
    o->type = (uint16_t)type;
    TRY(object_begin(o, id));
    REQUIRE(!o->private, ERR_TEMPLATE); /* private objects must use IMPORT */
    TRY(may_make(w, keys, o));
    return creates[row].create(w, o);
}
