/* SPDX-License-Identifier: Apache-2.0 */
/* A summary packs each attribute into a head, the name if it is a custom one, and the value. */
#include "gateway/kmip/summary.h"

#include <stdlib.h>

#include "base/crypt/digest.h"
#include "gateway/kmip/state.h"

#define KIND(kind) (UINT64_C(1) << (kind))
#define ALWAYS_READ (KIND(ATTR_ID) | KIND(ATTR_OWNER) | KIND(ATTR_PENDING))
#define DATES                                                                                      \
    (KIND(ATTR_CREATED) | KIND(ATTR_CHANGED) | KIND(ATTR_ACTIVATION) | KIND(ATTR_DEACTIVATION) |   \
     KIND(ATTR_COMPROMISE))
#define LIFE_CYCLE (DATES | KIND(ATTR_REVOCATION))
#define REASON_MAX 128u /* bytes; a longer Revocation Reason is kept as an empty one */
#define BITS_PER_TERM 3u
#define PERIODS 3u /* from the beginning, the Activation Date and the Deactivation Date */

_Static_assert(ATTR_UNKNOWN < 64, "a kind is a bit");
_Static_assert(LIMIT_KMIP_SUMMARY <= UINT16_MAX, "a head holds a size");

struct head {
    uint8_t kind, type, index, name_size;
    uint16_t value_size;
};

struct kmip_summary {
    uint8_t id[ID_SIZE];
    uint64_t class, revision;
    uint64_t incomplete; /* the kinds of which an instance was left out */
    uint64_t from_s[PERIODS];
    uint32_t guards;
    uint8_t state[PERIODS];
    bool protects, versioned, below_encryption, below_decryption;
    uint16_t size;
    uint8_t packed[];
};

/* -- the Bloom filter -- */

static void add_term(struct kmip_bloom *b, struct bytes name, uint32_t part, struct bytes value)
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256((const struct bytes[]){ name, bytes_of(&part, sizeof part), value }, 3, hash);
    for (size_t i = 0; i < BITS_PER_TERM; i++) {
        b->word[hash[i] / 64 % KMIP_BLOOM_WORDS] |= UINT64_C(1) << hash[i] % 64;
    }
}

/* A term is a value, a field of a structure or a bit of a mask. An object that matches an attribute
 * has all of that attribute's terms. */
static void add_terms(struct kmip_bloom *b, const struct kmip_attribute *a)
{
    struct bytes rest = a->value.value;
    if (a->kind == ATTR_USAGE) {
        for (uint64_t bits = ttlv_number(a->value); bits != 0; bits &= bits - 1) {
            add_term(b, a->name, (uint32_t)__builtin_ctzll(bits), bytes_of("", 0));
        }
    } else if (a->value.type != TTLV_STRUCTURE) {
        add_term(b, a->name, 0, rest);
    }
    for (struct ttlv t; a->value.type == TTLV_STRUCTURE && ttlv_next(&rest, &t);) {
        if (t.value.size > 0 && (a->kind != ATTR_LIMITS || t.type != TTLV_LONG)) {
            add_term(b, a->name, t.tag, t.value);
        }
    }
}

static bool is_range(struct bytes filters, const struct kmip_attribute *a)
{
    unsigned count = 0;
    for (struct kmip_attribute b;
         a->value.type == TTLV_DATE && kmip_attribute_next(&filters, &b);) {
        if (bytes_equal(a->name, b.name)) {
            count++;
        }
    }
    return count > 1;
}

struct kmip_query kmip_query_of(struct bytes filters)
{
    struct kmip_query q = { .kinds = ALWAYS_READ };
    struct bytes rest = filters;
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        q.kinds |= KIND(a.kind);
        if (!is_range(filters, &a)) {
            add_terms(&q.bloom, &a);
        }
    }
    q.complete = q.kinds;
    if ((q.kinds & KIND(ATTR_STATE)) != 0) {
        q.complete |= DATES;
        q.kinds |= LIFE_CYCLE;
    }
    return q;
}

bool kmip_query_may_match(const struct kmip_query *q, const struct kmip_bloom *object)
{
    uint64_t lacking = 0;
    for (size_t i = 0; i < KMIP_BLOOM_WORDS; i++) {
        lacking |= q->bloom.word[i] & ~object->word[i];
    }
    return lacking == 0;
}

/* -- making -- */

/* State changes without a write, so the summary has each state that the dates give. */
static void take_states(struct kmip_summary *s, struct kmip_object *o, struct kmip_bloom *bloom)
{
    s->from_s[1] = kmip_number(&o->list, ATTR_ACTIVATION);
    s->from_s[2] = kmip_number(&o->list, ATTR_DEACTIVATION);
    for (size_t i = 0; i < PERIODS; i++) {
        if (s->from_s[i] > INT64_MAX) {
            s->from_s[i] = 0; /* before 1970 */
        }
        kmip_update_state(o, s->from_s[i]);
        const struct ttlv value = kmip_value(&o->list, ATTR_STATE);
        const struct kmip_attribute state = kmip_attribute_make(ATTR_STATE, value.value);
        s->state[i] = (uint8_t)ttlv_number(value);
        add_terms(bloom, &state);
        if (kmip_is_suspended(o)) {
            const struct kmip_attribute reported = kmip_suspended_state();
            add_terms(bloom, &reported);
        }
    }
}

static void pack(struct kmip_summary *s, const struct kmip_attribute *a)
{
    const struct bytes name = a->kind >= ATTR_CUSTOM ? a->name : bytes_of("", 0);
    const struct head h = { (uint8_t)a->kind, (uint8_t)a->value.type, (uint8_t)a->index,
                            (uint8_t)name.size, (uint16_t)a->value.value.size };
    const size_t end = s->size + sizeof h + name.size + a->value.value.size;
    if (end > LIMIT_KMIP_SUMMARY || a->index > UINT8_MAX || name.size > UINT8_MAX) {
        s->incomplete |= KIND(a->kind);
        return;
    }
    uint8_t *at = s->packed + s->size;
    memcpy(at, &h, sizeof h);
    bytes_copy(at + sizeof h, name);
    bytes_copy(at + sizeof h + name.size, a->value.value);
    s->size = (uint16_t)end;
}

/* The space goes first to what the sweep and every search read, and last to custom attributes. */
static void take_attributes(struct kmip_summary *s, struct bytes list, struct kmip_bloom *bloom)
{
    static const uint64_t rounds[] = {
        LIFE_CYCLE, ALWAYS_READ, ~(LIFE_CYCLE | ALWAYS_READ | KIND(ATTR_STATE) | KIND(ATTR_CUSTOM)),
        KIND(ATTR_CUSTOM)
    };
    for (size_t i = 0; i < sizeof rounds / sizeof rounds[0]; i++) {
        struct bytes rest = list;
        for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
            if ((rounds[i] & KIND(a.kind)) == 0) {
                continue;
            }
            add_terms(bloom, &a);
            if (a.kind == ATTR_REVOCATION && a.value.value.size > REASON_MAX) {
                a.value.value.size = 0;
                s->incomplete |= KIND(a.kind);
            }
            pack(s, &a);
        }
    }
}

enum err kmip_summary_make(struct kmip_object *o,
                           struct kmip_bloom *bloom,
                           struct kmip_summary **out)
{
    struct kmip_summary *s = malloc(sizeof *s + LIMIT_KMIP_SUMMARY), *fitted = NULL;
    REQUIRE(s != NULL, ERR_NOMEM);
    *s = (struct kmip_summary){ .class = o->class,
                                .revision = o->revision,
                                .guards = o->guards,
                                .protects = o->protects,
                                .versioned = o->versioned,
                                .below_encryption = o->below_encryption,
                                .below_decryption = o->below_decryption };
    memcpy(s->id, o->id, ID_SIZE);
    *bloom = (struct kmip_bloom){ { 0 } };
    take_states(s, o, bloom);
    take_attributes(s, buf_bytes(&o->list.buf), bloom);
    if (o->list.error == ERR_OK) {
        fitted = malloc(sizeof *s + s->size);
    }
    if (fitted != NULL) {
        memcpy(fitted, s, sizeof *s + s->size);
        *out = fitted;
    }
    free(s);
    REQUIRE(fitted != NULL, ERR_NOMEM);
    return ERR_OK;
}

/* -- reading -- */

bool kmip_summary_answers(const struct kmip_summary *s, const struct kmip_query *q)
{
    return (s->incomplete & q->complete) == 0;
}

static unsigned state_at(const struct kmip_summary *s, uint64_t now_s)
{
    size_t latest = 0;
    for (size_t i = 1; i < PERIODS; i++) {
        if (s->from_s[i] <= now_s && s->from_s[i] > s->from_s[latest]) {
            latest = i;
        }
    }
    return s->state[latest];
}

enum err kmip_summary_expand(const struct kmip_summary *s,
                             const struct kmip_query *q,
                             uint64_t now_s,
                             struct kmip_object *out)
{
    buf_clear(&out->list.buf);
    *out = (struct kmip_object){ .class = s->class,
                                 .native = out->native,
                                 .list.buf = out->list.buf,
                                 .revision = s->revision,
                                 .guards = s->guards,
                                 .protects = s->protects,
                                 .versioned = s->versioned,
                                 .below_encryption = s->below_encryption,
                                 .below_decryption = s->below_decryption };
    memcpy(out->id, s->id, ID_SIZE);
    kmip_set_number(&out->list, ATTR_STATE, state_at(s, now_s));
    for (const uint8_t *at = s->packed; at < s->packed + s->size;) {
        struct head h;
        memcpy(&h, at, sizeof h);
        const uint8_t *name = at + sizeof h, *value = name + h.name_size;
        at = value + h.value_size;
        if ((q->kinds & KIND(h.kind)) == 0) {
            continue;
        }
        struct kmip_attribute a =
            kmip_attribute_make((enum kmip_kind)h.kind, bytes_of(value, h.value_size));
        a.index = h.index;
        a.value.type = h.type;
        if (a.kind >= ATTR_CUSTOM) {
            a.name = bytes_of(name, h.name_size);
        }
        if (a.kind == ATTR_ID && a.index == 0 && h.value_size < KMIP_UID) {
            bytes_copy(out->uid, a.value.value);
        }
        kmip_attribute_put(&out->list, &a);
    }
    return out->list.error;
}
