/* SPDX-License-Identifier: Apache-2.0 */
/* Builds an object from a template, following the attribute table in hsm-sim/core/object/rules.c.
 */
#include "hsm-sim/core/object/object.h"

#include <assert.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/object/rules.h"
#include "proto/key/change_times.h"
#include "proto/key/derived_from.h"
#include "proto/key/curve.h"
#include "proto/key/narrowing.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "proto/stored/kind.h"
#include "sks/attributes.h"

#define LAST_SECOND 86399u

/* Default usages for a template that enables none. They are what common clients expect
 * (docs/reference/objects.md). */
static const struct {
    uint8_t class;
    uint16_t type;
    uint32_t usage;
} usage_default[] = {
    { SEAL_CLASS_PRIVATE, SEAL_KEY_RSA, SEAL_SIGN | SEAL_SIGN_RECOVER | SEAL_DECRYPT },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_EC, SEAL_SIGN | SEAL_DERIVE },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_RSA, SEAL_VERIFY | SEAL_VERIFY_RECOVER | SEAL_ENCRYPT },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EC, SEAL_VERIFY },
    { SEAL_CLASS_SECRET, SEAL_KEY_AES, SEAL_ENCRYPT | SEAL_DECRYPT },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_EDWARDS, SEAL_SIGN },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_MONTGOMERY, SEAL_DERIVE },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_EDWARDS, SEAL_VERIFY },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_MONTGOMERY, SEAL_DERIVE },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_ML_KEM, SEAL_DECAPSULATE },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_ML_DSA, SEAL_SIGN },
    { SEAL_CLASS_PRIVATE, SEAL_KEY_SLH_DSA, SEAL_SIGN },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_KEM, SEAL_ENCAPSULATE },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_ML_DSA, SEAL_VERIFY },
    { SEAL_CLASS_PUBLIC, SEAL_KEY_SLH_DSA, SEAL_VERIFY },
    { SEAL_CLASS_SECRET, SEAL_KEY_CHACHA20, SEAL_ENCRYPT | SEAL_DECRYPT },
    { SEAL_CLASS_SECRET, SEAL_KEY_AES_XTS, SEAL_ENCRYPT | SEAL_DECRYPT },
    { SEAL_CLASS_SECRET, SEAL_KEY_GENERIC, SEAL_SIGN | SEAL_VERIFY },
};
/* The flags that also appear as attributes, and the classes that have each. */
static const struct {
    uint32_t type, flag;
    uint8_t classes;
} reported[] = {
    { CKA_SENSITIVE, SEAL_SENSITIVE, OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_EXTRACTABLE, SEAL_EXTRACTABLE, OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_ALWAYS_SENSITIVE, SEAL_ALWAYS_SENSITIVE, OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_NEVER_EXTRACTABLE, SEAL_NEVER_EXTRACTABLE, OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_LOCAL, SEAL_LOCAL, OBJECT_IN_PUBLIC | OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_ALWAYS_AUTHENTICATE, SEAL_ALWAYS_AUTHENTICATE, OBJECT_IN_PRIVATE },
    { CKA_TRUSTED, SEAL_TRUSTED, OBJECT_IN_CERT | OBJECT_IN_PUBLIC | OBJECT_IN_SECRET },
    { CKA_WRAP_WITH_TRUSTED, SEAL_WRAP_WITH_TRUSTED, OBJECT_IN_PRIVATE | OBJECT_IN_SECRET },
    { CKA_MODIFIABLE, SEAL_MODIFIABLE, 31 },
    { CKA_COPYABLE, SEAL_COPYABLE, 31 },
    { CKA_DESTROYABLE, SEAL_DESTROYABLE, 31 },
};
#define REPORTED (sizeof reported / sizeof reported[0])

void object_drop(struct object *o)
{
    buf_drop(&o->a);
    memset(o, 0, sizeof *o);
}

static bool is_secret(const struct object *o)
{
    return o->class >= SEAL_CLASS_PRIVATE;
}

/* -- applying the template -- */

static void take_bit(uint32_t bit, bool on, uint32_t *mask, uint32_t *given)
{
    *given |= bit;
    *mask = on ? *mask | bit : *mask & ~bit;
}

static enum err take_date(struct object *o, uint32_t type, struct bytes value)
{
    uint64_t day = 0;
    if (value.size == 0) {
        return ERR_OK; /* an empty date means no limit */
    }
    TRY(object_rule_date(value, &day));
    if (type == CKA_START_DATE) {
        o->not_before = day;
    } else {
        o->not_after = day + LAST_SECOND;
    }
    return template_put(&o->a, type, value);
}

/* Inserts CKA_ALLOWED_MECHANISMS into the object's sorted list, and refuses duplicates. */
static enum err take_mechanisms(struct object *o, struct bytes value)
{
    for (size_t at = 0; at < value.size; at += 8) {
        uint64_t number = get_u64(value.data + at);
        unsigned position = o->mech_count;
        if (number > UINT32_MAX || o->mech_count >= SEAL_MECHANISMS) {
            return ERR_ATTRIBUTE;
        }
        while (position > 0 && o->mech[position - 1] > number) {
            o->mech[position] = o->mech[position - 1];
            position--;
        }
        if (position > 0 && o->mech[position - 1] == number) {
            return ERR_TEMPLATE;
        }
        o->mech[position] = (uint32_t)number;
        o->mech_count++;
    }
    return ERR_OK;
}

static enum err must_be(bool condition)
{
    REQUIRE(condition, ERR_TEMPLATE);
    return ERR_OK;
}

/* Only post-quantum keys may have CKA_PARAMETER_SET or, as public keys, CKA_VALUE. */
static bool has_parameter(const struct object *o, uint32_t type)
{
    const bool shared = type == CKA_VALUE && o->class == SEAL_CLASS_PUBLIC;
    return !(shared || type == CKA_PARAMETER_SET) || pqc_is_type(o->type);
}

static enum err apply_entry(struct object *o, const struct object_rule *rule, struct bytes value)
{
    bool on = rule->form == OBJECT_BOOL && value.data[0] == 1;
    switch ((enum object_take)rule->take) {
        case OBJECT_STORE: return template_put(&o->a, rule->type, value);
        case OBJECT_CLASS_IS: return must_be(get_u64(value.data) == o->class);
        case OBJECT_TYPE_IS: return must_be(get_u64(value.data) == o->type);
        case OBJECT_TOKEN_IS: return must_be(on == (o->kind != BLOB_SESSION));
        case OBJECT_PRIVATE_IS: return must_be(on == o->private);
        case OBJECT_FLAG: take_bit(rule->flag, on, &o->flags, &o->flags_given); return ERR_OK;
        case OBJECT_USAGE:
            take_bit(1u << attributes_usage_bit(rule->type), on, &o->usage, &o->usage_given);
            return ERR_OK;
        case OBJECT_DATES: return take_date(o, rule->type, value);
        case OBJECT_ALLOWED: return take_mechanisms(o, value);
        case OBJECT_FALSE_ONLY: REQUIRE(!on, ERR_ATTRIBUTE_READ_ONLY); return ERR_OK;
        case OBJECT_LIST:
            TRY(object_bounds_list(value));
            o->flags |= SEAL_HAS_TEMPLATE;
            return template_put(&o->a, rule->type, value);
        case OBJECT_COMPUTED: return ERR_ATTRIBUTE_READ_ONLY;
        case OBJECT_PARAMETER: return must_be(has_parameter(o, rule->type));
        default: return ERR_ATTRIBUTE;
    }
}

enum err object_next(struct bytes template,
                     size_t *at,
                     struct template_entry *entry,
                     const struct object_rule **rule)
{
    uint32_t before = entry->type;
    bool first = *at == 0;
    enum err e = template_next(template, at, entry);
    /* Skips the core's own attributes, which older clients copy into a new key version's template.
     */
    while (e == ERR_OK &&
           (entry->type == CHANGE_TIMES_ATTRIBUTE || entry->type == RESTRICTION_ATTRIBUTE ||
            entry->type == RESTRICTION_MORE_ATTRIBUTE || entry->type == DERIVED_FROM_ATTRIBUTE)) {
        e = template_next(template, at, entry);
    }
    if (e != ERR_OK) {
        REQUIRE(e == ERR_NOTFOUND, ERR_TEMPLATE);
        return e;
    }
    if (!first && entry->type <= before) {
        return ERR_TEMPLATE;
    }
    *rule = object_rule_find(entry->type);
    if (*rule == NULL) {
        return ERR_ATTRIBUTE;
    }
    return object_rule_form(*rule, entry->value);
}

static enum err apply_template(struct object *o)
{
    struct template_entry entry = { 0 };
    const struct object_rule *rule;
    size_t at = 0;
    for (unsigned count = 0; count <= LIMIT_ATTRIBUTES; count++) {
        enum err e = object_next(o->template, &at, &entry, &rule);
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        TRY(e);
        if ((rule->classes & 1u << o->class) == 0) {
            return ERR_TEMPLATE;
        }
        TRY(apply_entry(o, rule, entry.value));
    }
    return ERR_TEMPLATE;
}

/* -- defaults and computed attributes -- */

/* If the template enables no usage, applies the defaults that it has not disabled. */
static void usage_complete(struct object *o)
{
    if (o->usage != 0) {
        return;
    }
    for (size_t i = 0; i < sizeof usage_default / sizeof usage_default[0]; i++) {
        if (usage_default[i].class == o->class &&
            usage_default[i].type == mech_key_family(o->type)) {
            o->usage = usage_default[i].usage & ~o->usage_given;
        }
    }
}

/* Wrapping keys must be sensitive and unextractable. So must unwrapped keys, unless only trusted
 * keys can wrap them. A derived key must be as protected as its base. Otherwise, only stored
 * private keys must be sensitive. */
static enum err check_secrecy(const struct object *o)
{
    const bool sensitive = (o->flags & SEAL_SENSITIVE) != 0;
    const bool extractable = (o->flags & SEAL_EXTRACTABLE) != 0;
    if (!is_secret(o)) {
        return ERR_OK;
    }
    if (object_bounds_wraps(o->usage)) {
        return must_be(sensitive && !extractable);
    }
    if (o->origin == OBJECT_UNWRAPPED) {
        return must_be(sensitive && (!extractable || (o->flags & SEAL_WRAP_WITH_TRUSTED) != 0));
    }
    if (o->origin == OBJECT_DERIVED && !o->readable) {
        return must_be((sensitive || (o->base_flags & SEAL_SENSITIVE) == 0) &&
                       (!extractable || (o->base_flags & SEAL_EXTRACTABLE) != 0));
    }
    return must_be(sensitive || o->class == SEAL_CLASS_SECRET || o->kind == BLOB_SESSION);
}

/* Sets the flags that no template can set, such as LOCAL and NEVER_EXTRACTABLE. */
static void compute_flags(struct object *o)
{
    uint32_t base = UINT32_MAX;
    if (o->origin == OBJECT_DERIVED) {
        base = o->base_flags;
    }
    const bool made_in_core = o->origin == OBJECT_GENERATED || o->origin == OBJECT_DERIVED;
    if (o->origin == OBJECT_GENERATED) {
        o->flags |= SEAL_LOCAL;
    } else if (o->class == SEAL_CLASS_SECRET && object_bounds_wraps(o->usage)) {
        o->flags |= SEAL_IMPORTED_KEK;
    }
    if (!made_in_core || !is_secret(o)) {
        return;
    }
    if ((o->flags & SEAL_SENSITIVE) != 0) {
        o->flags |= base & SEAL_ALWAYS_SENSITIVE;
    }
    if ((o->flags & SEAL_EXTRACTABLE) == 0) {
        o->flags |= base & SEAL_NEVER_EXTRACTABLE;
    }
}

static enum err flags_complete(struct object *o)
{
    uint32_t defaults = SEAL_MODIFIABLE | SEAL_COPYABLE | SEAL_DESTROYABLE;
    if (is_secret(o)) {
        defaults |= SEAL_SENSITIVE;
    }
    o->flags |= defaults & ~o->flags_given;
    if (o->origin == OBJECT_DERIVED) {
        o->flags |= o->base_flags & SEAL_WRAP_WITH_TRUSTED;
    }
    TRY(check_secrecy(o));
    compute_flags(o);
    return ERR_OK;
}

static enum err put_if_absent(struct object *o, uint32_t type, struct bytes value)
{
    struct bytes existing;
    if (template_get(buf_bytes(&o->a), type, &existing) == ERR_OK) {
        return ERR_OK;
    }
    return template_put(&o->a, type, value);
}

/* Writes the class's usage attributes. Only ML-KEM keys get the encapsulation attributes. */
static enum err report_usages(struct object *o)
{
    uint32_t kem = 0;
    if (o->type != SEAL_KEY_ML_KEM) {
        kem = SEAL_ENCAPSULATE | SEAL_DECAPSULATE;
    }
    for (unsigned i = 0; i < ATTRIBUTES_USAGES; i++) {
        bool on = (o->usage & 1u << i) != 0;
        if ((object_class_usages(o->class) & ~kem & 1u << i) == 0) {
            continue;
        }
        TRY(template_put_bool(&o->a, attributes_usage_type(i), on));
    }
    return ERR_OK;
}

static enum err report_flags(struct object *o)
{
    for (size_t i = 0; i < REPORTED; i++) {
        bool on = (o->flags & reported[i].flag) != 0;
        if ((reported[i].classes & 1u << o->class) == 0) {
            continue;
        }
        TRY(template_put_bool(&o->a, reported[i].type, on));
    }
    return ERR_OK;
}

static enum err report_mechanisms(struct object *o)
{
    uint8_t list[8 * SEAL_MECHANISMS];
    if (o->mech_count == 0) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < o->mech_count; i++) {
        put_u64(list + (size_t)8 * i, o->mech[i]);
    }
    return template_put(&o->a, CKA_ALLOWED_MECHANISMS, bytes_of(list, 8u * (size_t)o->mech_count));
}

static enum err report_key(struct object *o)
{
    TRY(template_put_u64(&o->a, CKA_KEY_TYPE, o->type));
    TRY(template_put_u64(&o->a, CKA_KEY_GEN_MECHANISM, o->mechanism));
    TRY(report_usages(o));
    return report_mechanisms(o);
}

static enum err report(struct object *o)
{
    char hex[2 * ID_SIZE + 1];
    TRY(template_put_u64(&o->a, CKA_CLASS, o->class));
    TRY(template_put_bool(&o->a, CKA_TOKEN, o->kind != BLOB_SESSION));
    TRY(template_put_bool(&o->a, CKA_PRIVATE, o->private));
    TRY(template_put(&o->a, CKA_UNIQUE_ID, bytes_of_text(hex_from(bytes_of(o->id, ID_SIZE), hex))));
    TRY(put_if_absent(o, CKA_LABEL, bytes_of("", 0)));
    TRY(report_flags(o));
    if (o->class == SEAL_CLASS_DATA) {
        return put_if_absent(o, CKA_APPLICATION, bytes_of("", 0));
    }
    TRY(put_if_absent(o, CKA_ID, bytes_of("", 0)));
    if (o->class == SEAL_CLASS_CERTIFICATE) {
        static const uint8_t zero[8]; /* X.509; category unspecified */
        TRY(put_if_absent(o, CKA_CERTIFICATE_TYPE, bytes_of(zero, 8)));
        return put_if_absent(o, CKA_CERTIFICATE_CATEGORY, bytes_of(zero, 8));
    }
    return report_key(o);
}

/* Returns what object_begin is about to take from a derived key's template. */
static uint64_t narrowing_by_base(const struct object *o)
{
    const uint32_t lost = o->usage & o->usage_withheld;
    uint64_t note = 0;
    for (unsigned i = 0; lost >> i != 0; i++) {
        if ((lost & 1u << i) != 0) {
            note |= narrowing_note(attributes_usage_type(i), NARROWING_COMPUTABLE);
        }
    }
    if ((o->base_flags & ~o->flags & SEAL_WRAP_WITH_TRUSTED) != 0 &&
        (o->flags & SEAL_EXTRACTABLE) != 0) {
        note |= narrowing_note(CKA_WRAP_WITH_TRUSTED, NARROWING_INHERITED);
    }
    return note;
}

/* A public wrapping key defaults to private, so that a holder of the SMK cannot replace it. */
bool object_private_of(struct bytes template, unsigned class)
{
    bool wraps = false, private = class >= SEAL_CLASS_PRIVATE;
    (void)attributes_find_bool(template, CKA_WRAP, &wraps);
    if (!private) {
        private = class == SEAL_CLASS_PUBLIC && wraps;
        (void)attributes_find_bool(template, CKA_PRIVATE, &private);
    }
    return private;
}

/* A named key's record and first versions are made with their rules, which only restrict. */
static enum err take_rules(struct object *o)
{
    struct restriction_change given = { .state = restriction_only(restriction_of(o->template),
                                                                  RESTRICTION_RULES) };
    uint8_t encoded[RESTRICTION_CHANGE_SIZE];
    if (!restriction_is_set(given.state) || o->kind == BLOB_SESSION) {
        return ERR_OK;
    }
    if (o->class < SEAL_CLASS_PUBLIC) {
        REQUIRE(given.state.flags == 0 &&
                    stored_kind_of(o->id, buf_bytes(&o->a), NULL) == STORED_KEY_STATE,
                ERR_TEMPLATE);
    }
    REQUIRE(restriction_change_decode(restriction_change_encode(&given, encoded), &given) == ERR_OK,
            ERR_TEMPLATE); /* which bounds the counters */
    return restriction_put(&o->a, given.state);
}

enum err object_begin(struct object *o, struct bytes id)
{
    assert(o->class <= SEAL_CLASS_SECRET && o->a.data == NULL);
    if (id.size != ID_SIZE || bytes_all_zero(id) || module_owns_id(id.data)) {
        return ERR_ATTRIBUTE;
    }
    memcpy(o->id, id.data, ID_SIZE);
    o->private = object_private_of(o->template, o->class);
    TRY(apply_template(o));
    usage_complete(o);
    TRY(object_bounds_usage(o));
    const uint64_t by_base = narrowing_by_base(o);
    o->usage &= ~o->usage_withheld;
    REQUIRE(o->usage != 0 || o->usage_withheld == 0, ERR_KEY_USAGE);
    TRY(flags_complete(o));
    if (o->not_after != 0 && o->not_before > o->not_after) {
        return ERR_TEMPLATE;
    }
    TRY(report(o));
    TRY(take_rules(o));
    TRY(narrowing_add(&o->a, by_base));
    return narrowing_add(&o->a, narrowing_confirmed(narrowing_of(o->template), buf_bytes(&o->a)));
}

/* -- attributes computed from the key -- */

static struct bytes without_zeros(struct bytes number)
{
    while (number.size > 1 && number.data[0] == 0) {
        number = bytes_of(number.data + 1, number.size - 1);
    }
    return number;
}

/* Stores a big integer attribute. If the template has it too, the two must be equal. */
static enum err put_matching(struct object *o, uint32_t type, struct bytes value)
{
    struct bytes given;
    if (template_get(o->template, type, &given) == ERR_OK &&
        !bytes_equal(without_zeros(given), without_zeros(value))) {
        return ERR_TEMPLATE;
    }
    return template_put(&o->a, type, value);
}

static enum err put_matching_u64(struct object *o, uint32_t type, uint64_t value)
{
    uint64_t given = value;
    enum err e = template_get_u64(o->template, type, &given);
    if ((e != ERR_OK && e != ERR_NOTFOUND) || given != value) {
        return ERR_TEMPLATE;
    }
    return template_put_u64(&o->a, type, value);
}

enum err object_put_rsa(struct object *o, struct bytes n, struct bytes e)
{
    uint64_t bits;
    n = without_zeros(n);
    bits = 8u * (uint64_t)n.size;
    for (uint8_t top = n.data[0]; bits > 0 && (top & 0x80u) == 0; top = (uint8_t)(top << 1 | 1)) {
        bits--;
    }
    TRY(put_matching(o, CKA_MODULUS, n));
    TRY(put_matching(o, CKA_PUBLIC_EXPONENT, without_zeros(e)));
    return put_matching_u64(o, CKA_MODULUS_BITS, bits);
}

/* Stores CKA_EC_PARAMS, in the template's own encoding if the template has one. */
static enum err put_curve(struct object *o, unsigned curve)
{
    uint8_t params[CURVE_PARAMS_MAX];
    const struct curve_row *row = curve_find(curve);
    struct bytes given;
    if (row == NULL || row->key_type != o->type) {
        return ERR_CURVE;
    }
    if (template_get(o->template, CKA_EC_PARAMS, &given) == ERR_OK) {
        REQUIRE(curve_of_params(given) == row, ERR_TEMPLATE);
        return template_put(&o->a, CKA_EC_PARAMS, given);
    }
    return template_put(&o->a, CKA_EC_PARAMS, bytes_of(params, curve_params(row, params)));
}

enum err object_put_ec(struct object *o, unsigned curve, struct bytes point)
{
    uint8_t der[3 + 133];
    size_t head = point.size > 127 ? 3 : 2;
    struct bytes given;
    assert(head + point.size <= sizeof der);
    if (template_get(o->template, CKA_EC_POINT, &given) == ERR_OK && !bytes_equal(given, point) &&
        !bytes_equal(object_point_of(given), point)) {
        return ERR_TEMPLATE;
    }
    der[0] = DER_OCTET_STRING;
    der[1] = 0x81;
    der[head - 1] = (uint8_t)point.size;
    memcpy(der + head, point.data, point.size);
    TRY(template_put(&o->a, CKA_EC_POINT, bytes_of(der, head + point.size)));
    return put_curve(o, curve);
}

enum err object_put_pqc(struct object *o, unsigned set, struct bytes public)
{
    struct bytes given;
    TRY(put_matching_u64(o, CKA_PARAMETER_SET, set));
    if (o->class == SEAL_CLASS_PRIVATE && o->origin == OBJECT_UNWRAPPED) {
        return template_put(&o->a, PQC_PUBLIC_ATTRIBUTE, public);
    }
    if (o->class != SEAL_CLASS_PUBLIC) {
        return ERR_OK; /* not stored: it can be computed from the private key */
    }
    if (template_get(o->template, CKA_VALUE, &given) == ERR_OK && !bytes_equal(given, public)) {
        return ERR_TEMPLATE;
    }
    return template_put(&o->a, CKA_VALUE, public);
}

enum err object_put_secret(struct object *o, size_t size, struct bytes check_value)
{
    struct bytes given;
    const bool has_given = template_get(o->template, CKA_CHECK_VALUE, &given) == ERR_OK;
    TRY(put_matching_u64(o, CKA_VALUE_LEN, size));
    if (!has_given) {
        return template_put(&o->a, CKA_CHECK_VALUE, check_value);
    }
    REQUIRE(given.size == 0 || bytes_equal(given, check_value), ERR_ATTRIBUTE);
    return ERR_OK;
}

void object_info(const struct object *o, unsigned bits, struct key_info *out)
{
    memset(out, 0, sizeof *out);
    out->class = o->class;
    out->type = o->type;
    out->bits = (uint16_t)bits;
    out->usage = o->usage;
    out->flags = o->flags | (attributes_name_module(buf_bytes(&o->a)) ? SEAL_MODULE : 0u);
    out->flags |= seal_state_flags(buf_bytes(&o->a));
    out->not_before = o->not_before;
    out->not_after = o->not_after;
    out->mech_count = o->mech_count;
    memcpy(out->mech, o->mech, sizeof out->mech);
}

/* public objects */

static enum err dates_of(struct bytes a, struct key_info *out)
{
    struct bytes date;
    if (template_get(a, CKA_START_DATE, &date) == ERR_OK) {
        TRY(object_rule_date(date, &out->not_before));
    }
    if (template_get(a, CKA_END_DATE, &date) == ERR_OK) {
        TRY(object_rule_date(date, &out->not_after));
        out->not_after += LAST_SECOND;
    }
    return ERR_OK;
}

enum err object_info_from_public(struct bytes a, struct key_info *out)
{
    struct object o = { 0 };
    struct bytes mechanisms;
    uint64_t class = 0, type = SEAL_KEY_NONE;
    TRY(object_class_of(a, &class));
    (void)attributes_find_u64(a, CKA_KEY_TYPE, &type);
    memset(out, 0, sizeof *out);
    out->class = (uint8_t) class;
    out->type = (uint16_t)type;
    out->flags = seal_state_flags(a);
    for (unsigned i = 0; i < ATTRIBUTES_USAGES; i++) {
        bool on = false;
        (void)attributes_find_bool(a, attributes_usage_type(i), &on);
        if (on) {
            out->usage |= 1u << i;
        }
    }
    if (template_get(a, CKA_ALLOWED_MECHANISMS, &mechanisms) == ERR_OK) {
        TRY(take_mechanisms(&o, mechanisms));
        out->mech_count = o.mech_count;
        memcpy(out->mech, o.mech, sizeof out->mech);
    }
    return dates_of(a, out);
}

/* reading a template */

enum err object_class_of(struct bytes template, uint64_t *class)
{
    enum err e = template_get_u64(template, CKA_CLASS, class);
    REQUIRE(e == ERR_OK && *class <= SEAL_CLASS_SECRET, ERR_TEMPLATE);
    return ERR_OK;
}

enum err object_type_of(struct bytes template, uint64_t *type)
{
    REQUIRE(template_get_u64(template, CKA_KEY_TYPE, type) == ERR_OK, ERR_TEMPLATE);
    return ERR_OK;
}

enum err object_curve_of(struct bytes template, unsigned *curve)
{
    const struct curve_row *row;
    struct bytes params;
    if (template_get(template, CKA_EC_PARAMS, &params) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    row = curve_of_params(params);
    if (row == NULL) {
        return ERR_CURVE;
    }
    *curve = row->number;
    return ERR_OK;
}

enum err object_set_of(struct bytes template, uint64_t key_type, const struct pqc_row **row)
{
    uint64_t set = 0;
    if (template_get_u64(template, CKA_PARAMETER_SET, &set) != ERR_OK) {
        return ERR_TEMPLATE;
    }
    *row = pqc_find(key_type, set);
    REQUIRE(*row != NULL, ERR_ATTRIBUTE);
    return ERR_OK;
}
