/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, changes and merges the state that is sealed into an object. */
#include "proto/key/restriction.h"

#include <stdio.h>
#include <string.h>

#include "base/codec.h"
#include "proto/key/template.h"

#define COUNTER_MAX (UINT64_C(1) << 62) /* a merged counter leaves space for later changes */
#define MORE (RESTRICTION_ALL & ~(uint32_t)RESTRICTION_GUARDS)
#define OWN_PER_USE (RESTRICTION_OWN_DISABLED / RESTRICTION_DISABLED)

/* In the order of the stored counters. RESTRICTION_DEACTIVATED has none, because nothing lifts it.
 */
static const struct {
    uint32_t flags;
    size_t counter;
} all_parts[] = {
    { RESTRICTION_USE, offsetof(struct restriction, use_counter) },
    { RESTRICTION_PROTECTED, offsetof(struct restriction, protection_counter) },
    { RESTRICTION_RECORDED, offsetof(struct restriction, recording_counter) },
    { RESTRICTION_OWN, offsetof(struct restriction, own_counter) },
    { RESTRICTION_RETIRED, offsetof(struct restriction, retirement_counter) },
    { RESTRICTION_DENIED, offsetof(struct restriction, deletion_counter) },
};
#define PARTS (sizeof all_parts / sizeof all_parts[0])
enum { USE_PART = 0, OWN_PART = 3, GUARD_PARTS = 3 };

static uint64_t *counter_of(struct restriction *state, size_t part)
{
    return (void *)((char *)state + all_parts[part].counter);
}

static uint32_t flags_of(struct restriction state, size_t part)
{
    return state.flags & all_parts[part].flags;
}

static void set_part(struct restriction *state, size_t part, uint32_t flags, uint64_t counter)
{
    state->flags = (state->flags & ~all_parts[part].flags) | (flags & all_parts[part].flags);
    *counter_of(state, part) = counter;
}

/* -- encoding -- */

static void read_counters(struct byte_reader *in, size_t first, struct restriction *out)
{
    for (size_t i = first; i < first + GUARD_PARTS; i++) {
        *counter_of(out, i) = read_u64(in);
    }
}

static void write_counters(struct byte_writer *out, size_t first, struct restriction state)
{
    for (size_t i = first; i < first + GUARD_PARTS; i++) {
        write_u64(out, *counter_of(&state, i));
    }
}

static bool are_valid(uint32_t flags, uint32_t allowed)
{
    bool valid = (flags & ~allowed) == 0;
    for (size_t i = 0; i < PARTS; i++) {
        const uint32_t set = flags & all_parts[i].flags;
        valid = valid && (set & (set - 1)) == 0;
    }
    return valid;
}

static const struct stored_half {
    uint32_t attribute, flags;
    size_t first;
} halves[] = { { RESTRICTION_ATTRIBUTE, RESTRICTION_GUARDS, 0 },
               { RESTRICTION_MORE_ATTRIBUTE, MORE, GUARD_PARTS } };
#define EACH_HALF(h) for (const struct stored_half *h = halves; h < halves + 2; h++)

struct restriction restriction_of(struct bytes attributes)
{
    struct restriction state = { 0 };
    EACH_HALF(h)
    {
        struct bytes value;
        if (template_get(attributes, h->attribute, &value) != ERR_OK) {
            continue;
        }
        struct byte_reader in = reader_of(value);
        const uint32_t flags = read_u32(&in);
        read_counters(&in, h->first, &state);
        if (!reader_done(&in) || !are_valid(flags, h->flags)) {
            return (struct restriction){ .flags = RESTRICTION_PROTECTED | RESTRICTION_DISABLED };
        }
        state.flags |= flags;
    }
    return state;
}

enum err restriction_put(struct buf *attributes, struct restriction state)
{
    EACH_HALF(h)
    {
        uint8_t value[RESTRICTION_SIZE];
        struct byte_writer out = writer_of(value, sizeof value);
        write_u32(&out, state.flags & h->flags);
        write_counters(&out, h->first, state);
        if (bytes_all_zero(bytes_of(value, sizeof value))) {
            TRY(template_remove(attributes, h->attribute));
        } else {
            TRY(template_put(attributes, h->attribute, bytes_of(value, sizeof value)));
        }
    }
    return ERR_OK;
}

/* -- comparing and merging -- */

uint32_t restriction_effect(uint32_t flags)
{
    const uint32_t others = flags & (RESTRICTION_PROTECTED | RESTRICTION_RECORDED);
    if ((flags &
         (RESTRICTION_DISABLED | RESTRICTION_OWN_DISABLED | RESTRICTION_BELOW_DECRYPTION)) != 0) {
        return others | RESTRICTION_DISABLED;
    }
    if ((flags & (RESTRICTION_USE | RESTRICTION_LIMITS)) != 0) {
        return others | RESTRICTION_DECRYPT_ONLY;
    }
    return others;
}

struct restriction restriction_only(struct restriction state, uint32_t parts)
{
    for (size_t i = 0; i < PARTS; i++) {
        if ((parts & all_parts[i].flags) == 0) {
            set_part(&state, i, 0, 0);
        }
    }
    state.flags &= parts | ~(uint32_t)RESTRICTION_DEACTIVATED;
    return state;
}

struct restriction restriction_as_guards(struct restriction state)
{
    const uint32_t shown = restriction_shown(state);
    if ((shown & RESTRICTION_USE) != flags_of(state, USE_PART)) {
        const uint64_t next = state.use_counter + 1;
        set_part(&state, USE_PART, shown, next > state.own_counter ? next : state.own_counter);
    }
    return restriction_only(state, RESTRICTION_GUARDS);
}

bool restriction_equal(struct restriction a, struct restriction b)
{
    bool equal = a.flags == b.flags;
    for (size_t i = 0; i < PARTS; i++) {
        equal = equal && *counter_of(&a, i) == *counter_of(&b, i);
    }
    return equal;
}

struct restriction restriction_merge(struct restriction a, struct restriction b)
{
    for (size_t i = 0; i < PARTS; i++) {
        const uint64_t own = *counter_of(&a, i), other = *counter_of(&b, i);
        if (other > own || (other == own && flags_of(b, i) > flags_of(a, i))) {
            set_part(&a, i, b.flags, other);
        }
    }
    a.flags |= b.flags & RESTRICTION_DEACTIVATED;
    return a;
}

struct restriction restriction_tighten(struct restriction own, struct restriction other)
{
    for (size_t i = 0; i < PARTS; i++) {
        if (flags_of(other, i) <= flags_of(own, i)) {
            set_part(&other, i, 0, 0);
        }
    }
    return restriction_merge(own, other);
}

uint32_t restriction_stricter(uint32_t a, uint32_t b)
{
    const struct restriction first = { .flags = a }, second = { .flags = b };
    return restriction_merge(first, second).flags;
}

bool restriction_is_set(struct restriction state)
{
    return !restriction_equal(state, (struct restriction){ 0 });
}

bool restriction_is_behind(struct restriction own, struct restriction other)
{
    return !restriction_equal(own, restriction_merge(own, other));
}

struct restriction restriction_of_key(struct restriction record, struct restriction latest)
{
    for (size_t i = 0; i < GUARD_PARTS; i++) {
        if (*counter_of(&record, i) == 0) {
            set_part(&record, i, latest.flags, *counter_of(&latest, i));
        }
    }
    return restriction_only(record, RESTRICTION_GUARDS);
}

/* -- changing -- */

static void raise_part(struct restriction *state, size_t part, uint32_t flags, uint64_t time_us)
{
    const uint64_t next = *counter_of(state, part) + 1;
    set_part(state, part, flags, next > time_us ? next : time_us);
}

struct restriction restriction_set_apart(struct restriction own, struct restriction key)
{
    const uint32_t use = flags_of(own, USE_PART);
    if (use <= flags_of(key, USE_PART) || own.use_counter <= key.use_counter) {
        return own;
    }
    if (use * OWN_PER_USE > flags_of(own, OWN_PART)) {
        raise_part(&own, OWN_PART, use * OWN_PER_USE, own.use_counter);
    }
    raise_part(&own, USE_PART, key.flags, 0);
    return own;
}

struct restriction restriction_apply(struct restriction own,
                                     const struct restriction_change *change,
                                     uint64_t now_us)
{
    if (change->parts == 0) {
        return restriction_merge(own, change->state);
    }
    struct restriction wanted = change->state;
    if (change->scope != RESTRICTION_OF_OBJECT) {
        own = restriction_merge(restriction_set_apart(own, change->key), change->key);
    }
    for (size_t i = 0; i < PARTS; i++) {
        const uint64_t given = *counter_of(&wanted, i), time_us = given != 0 ? given : now_us;
        if ((change->parts & all_parts[i].flags) == 0) {
            continue;
        }
        if (i == USE_PART && change->scope == RESTRICTION_OF_VERSION) {
            raise_part(&own, OWN_PART, flags_of(wanted, i) * OWN_PER_USE, time_us);
        } else {
            raise_part(&own, i, wanted.flags, time_us);
        }
    }
    own.flags |= change->parts & wanted.flags & RESTRICTION_DEACTIVATED;
    return own;
}

static size_t size_of(const struct restriction_change *change)
{
    const bool is_long = (change->parts & MORE) != 0 || change->scope != RESTRICTION_OF_OBJECT ||
                         restriction_is_set(restriction_only(change->state, MORE));
    return is_long ? RESTRICTION_CHANGE_SIZE : RESTRICTION_CHANGE_SHORT;
}

struct bytes restriction_change_encode(const struct restriction_change *change,
                                       uint8_t out[RESTRICTION_CHANGE_SIZE])
{
    struct byte_writer writer = writer_of(out, RESTRICTION_CHANGE_SIZE);
    write_u32(&writer, change->parts);
    write_u32(&writer, change->state.flags);
    write_counters(&writer, 0, change->state);
    write_counters(&writer, GUARD_PARTS, change->state);
    write_u32(&writer, change->scope);
    write_u32(&writer, flags_of(change->key, USE_PART));
    write_u64(&writer, change->key.use_counter);
    return bytes_of(out, size_of(change));
}

enum err restriction_change_decode(struct bytes in, struct restriction_change *out)
{
    struct byte_reader reader = reader_of(in);
    *out = (struct restriction_change){ .parts = read_u32(&reader) };
    out->state.flags = read_u32(&reader);
    read_counters(&reader, 0, &out->state);
    if (in.size > RESTRICTION_CHANGE_SHORT) {
        read_counters(&reader, GUARD_PARTS, &out->state);
        const uint32_t scope = read_u32(&reader);
        REQUIRE(scope == RESTRICTION_OF_OBJECT ||
                    (scope <= RESTRICTION_OF_VERSION && (out->parts & RESTRICTION_USE) != 0),
                ERR_MALFORMED);
        out->scope = (enum restriction_scope)scope;
        out->key.flags = read_u32(&reader);
        out->key.use_counter = read_u64(&reader);
    }
    REQUIRE(reader_done(&reader) && in.size == size_of(out) &&
                are_valid(out->state.flags, RESTRICTION_ALL) &&
                are_valid(out->key.flags, RESTRICTION_USE) &&
                (out->parts & ~(RESTRICTION_ALL & ~(uint32_t)RESTRICTION_OWN)) == 0,
            ERR_MALFORMED);
    for (size_t i = 0; i < PARTS; i++) {
        const uint32_t named = out->parts & all_parts[i].flags;
        REQUIRE((named == 0 || named == all_parts[i].flags) &&
                    *counter_of(&out->state, i) < COUNTER_MAX,
                ERR_MALFORMED);
    }
    return ERR_OK;
}

struct bytes restriction_min_encode(struct restriction min_state,
                                    uint8_t out[RESTRICTION_CHANGE_SIZE])
{
    return restriction_change_encode(&(struct restriction_change){ .state = min_state }, out);
}

enum err restriction_min_decode(struct bytes in, struct restriction *out)
{
    struct restriction_change change = { 0 };
    if (in.size > 0) {
        TRY(restriction_change_decode(in, &change));
    }
    REQUIRE(change.parts == 0, ERR_MALFORMED);
    *out = change.state;
    return ERR_OK;
}

/* -- words -- */

const char *restriction_use_name(uint32_t flags)
{
    switch (restriction_shown((struct restriction){ .flags = flags }) & RESTRICTION_USE) {
        case RESTRICTION_DISABLED: return "disabled";
        case RESTRICTION_DECRYPT_ONLY: return "decrypt-only";
        default: return "enabled";
    }
}

const char *restriction_text(uint32_t parts, uint32_t flags, char out[RESTRICTION_TEXT])
{
    static const struct {
        uint32_t part, flags;
        const char *text;
    } words[] = {
        { RESTRICTION_USE, 0, "enabled" },
        { RESTRICTION_USE, RESTRICTION_DECRYPT_ONLY, "decrypt-only" },
        { RESTRICTION_USE, RESTRICTION_DISABLED, "disabled" },
        { RESTRICTION_PROTECTED, 0, "not protected" },
        { RESTRICTION_PROTECTED, RESTRICTION_PROTECTED, "protected" },
        { RESTRICTION_RECORDED, 0, "signatures not recorded" },
        { RESTRICTION_RECORDED, RESTRICTION_RECORDED, "signatures recorded" },
        { RESTRICTION_OWN, RESTRICTION_OWN_DECRYPT_ONLY, "version decrypt-only" },
        { RESTRICTION_OWN, RESTRICTION_OWN_DISABLED, "version disabled" },
        { RESTRICTION_DEACTIVATED, RESTRICTION_DEACTIVATED, "deactivated" },
        { RESTRICTION_RETIRED, 0, "not below a minimum version" },
        { RESTRICTION_RETIRED, RESTRICTION_BELOW_ENCRYPTION,
          "below the minimum encryption version" },
        { RESTRICTION_RETIRED, RESTRICTION_BELOW_DECRYPTION,
          "below the minimum decryption version" },
        { RESTRICTION_DENIED, 0, "deletion allowed" },
        { RESTRICTION_DENIED, RESTRICTION_DENIED, "deletion denied" },
    };
    const uint32_t described = parts != 0 ? parts : RESTRICTION_GUARDS | flags;
    out[0] = '\0';
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        const size_t used = strlen(out);
        if ((described & words[i].part) != 0 && (flags & words[i].part) == words[i].flags) {
            (void)snprintf(out + used, RESTRICTION_TEXT - used, "%s%s", used > 0 ? ", " : "",
                           words[i].text);
        }
    }
    return out;
}
