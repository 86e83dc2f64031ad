/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, changes and merges the state that is sealed into an object. */
#include "proto/key/restriction.h"

#include <stdio.h>
#include <string.h>

#include "base/codec.h"
#include "proto/key/template.h"

#define COUNTER_MAX (UINT64_C(1) << 62) /* a merged counter leaves space for later changes */

static bool read_state(struct byte_reader *in, struct restriction *out)
{
    out->flags = read_u32(in);
    out->use_counter = read_u64(in);
    out->protection_counter = read_u64(in);
    out->recording_counter = read_u64(in);
    return reader_done(in) && (out->flags & ~(uint32_t)RESTRICTION_ALL) == 0 &&
           (out->flags & RESTRICTION_USE) != RESTRICTION_USE;
}

static void write_state(struct byte_writer *out, struct restriction state)
{
    write_u32(out, state.flags);
    write_u64(out, state.use_counter);
    write_u64(out, state.protection_counter);
    write_u64(out, state.recording_counter);
}

struct restriction restriction_of(struct bytes attributes)
{
    struct restriction state = { 0 };
    struct bytes value;
    if (template_get(attributes, RESTRICTION_ATTRIBUTE, &value) != ERR_OK) {
        return state;
    }
    struct byte_reader in = reader_of(value);
    if (!read_state(&in, &state)) {
        return (struct restriction){ .flags = RESTRICTION_PROTECTED | RESTRICTION_DISABLED };
    }
    return state;
}

enum err restriction_put(struct buf *attributes, struct restriction state)
{
    uint8_t value[RESTRICTION_SIZE];
    struct byte_writer out = writer_of(value, sizeof value);
    write_state(&out, state);
    if (bytes_all_zero(bytes_of(value, sizeof value))) {
        return template_remove(attributes, RESTRICTION_ATTRIBUTE);
    }
    return template_put(attributes, RESTRICTION_ATTRIBUTE, bytes_of(value, sizeof value));
}

bool restriction_equal(struct restriction a, struct restriction b)
{
    return a.flags == b.flags && a.use_counter == b.use_counter &&
           a.protection_counter == b.protection_counter &&
           a.recording_counter == b.recording_counter;
}

static const uint32_t all_parts[] = { RESTRICTION_USE, RESTRICTION_PROTECTED,
                                      RESTRICTION_RECORDED };
#define PARTS (sizeof all_parts / sizeof all_parts[0])

static uint64_t *counter_of(struct restriction *state, uint32_t part)
{
    if (part == RESTRICTION_USE) {
        return &state->use_counter;
    }
    if (part == RESTRICTION_RECORDED) {
        return &state->recording_counter;
    }
    return &state->protection_counter;
}

static void set_part(struct restriction *state, uint32_t part, uint32_t flags, uint64_t counter)
{
    state->flags = (state->flags & ~part) | (flags & part);
    *counter_of(state, part) = counter;
}

struct restriction restriction_merge(struct restriction a, struct restriction b)
{
    for (size_t i = 0; i < PARTS; i++) {
        const uint32_t part = all_parts[i];
        const uint64_t own = *counter_of(&a, part), other = *counter_of(&b, part);
        if (other > own || (other == own && (b.flags & part) > (a.flags & part))) {
            set_part(&a, part, b.flags, other);
        }
    }
    return a;
}

struct restriction restriction_tighten(struct restriction own, struct restriction other)
{
    for (size_t i = 0; i < PARTS; i++) {
        if ((other.flags & all_parts[i]) <= (own.flags & all_parts[i])) {
            set_part(&other, all_parts[i], 0, 0);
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
    for (size_t i = 0; i < PARTS; i++) {
        if (*counter_of(&record, all_parts[i]) == 0) {
            set_part(&record, all_parts[i], latest.flags, *counter_of(&latest, all_parts[i]));
        }
    }
    return record;
}

struct restriction restriction_apply(struct restriction own,
                                     const struct restriction_change *change,
                                     uint64_t now_us)
{
    if (change->parts == 0) {
        return restriction_merge(own, change->state);
    }
    struct restriction wanted = change->state;
    for (size_t i = 0; i < PARTS; i++) {
        const uint64_t next = *counter_of(&own, all_parts[i]) + 1;
        const uint64_t given = *counter_of(&wanted, all_parts[i]);
        const uint64_t time_us = given != 0 ? given : now_us;
        if ((change->parts & all_parts[i]) != 0) {
            set_part(&own, all_parts[i], wanted.flags, next > time_us ? next : time_us);
        }
    }
    return own;
}

void restriction_change_encode(const struct restriction_change *change,
                               uint8_t out[RESTRICTION_CHANGE_SIZE])
{
    struct byte_writer writer = writer_of(out, RESTRICTION_CHANGE_SIZE);
    write_u32(&writer, change->parts);
    write_state(&writer, change->state);
}

enum err restriction_change_decode(struct bytes in, struct restriction_change *out)
{
    struct byte_reader reader = reader_of(in);
    out->parts = read_u32(&reader);
    const uint32_t use = out->parts & ~(uint32_t)(RESTRICTION_PROTECTED | RESTRICTION_RECORDED);
    REQUIRE(read_state(&reader, &out->state), ERR_MALFORMED);
    REQUIRE(use == 0 || use == RESTRICTION_USE, ERR_MALFORMED);
    for (size_t i = 0; i < PARTS; i++) {
        REQUIRE(*counter_of(&out->state, all_parts[i]) < COUNTER_MAX, ERR_MALFORMED);
    }
    return ERR_OK;
}

void restriction_min_encode(struct restriction min_state, uint8_t out[RESTRICTION_CHANGE_SIZE])
{
    restriction_change_encode(&(struct restriction_change){ .state = min_state }, out);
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

const char *restriction_use_name(uint32_t flags)
{
    if ((flags & RESTRICTION_DISABLED) != 0) {
        return "disabled";
    }
    if ((flags & RESTRICTION_DECRYPT_ONLY) != 0) {
        return "decrypt-only";
    }
    return "enabled";
}

const char *restriction_text(uint32_t parts, uint32_t flags, char out[RESTRICTION_TEXT])
{
    const char *const texts[PARTS] = {
        restriction_use_name(flags),
        (flags & RESTRICTION_PROTECTED) != 0 ? "protected" : "not protected",
        (flags & RESTRICTION_RECORDED) != 0 ? "signatures recorded" : "signatures not recorded",
    };
    out[0] = '\0';
    for (size_t i = 0; i < PARTS; i++) {
        const size_t used = strlen(out);
        if (parts == 0 || (parts & all_parts[i]) != 0) {
            (void)snprintf(out + used, RESTRICTION_TEXT - used, "%s%s", used > 0 ? ", " : "",
                           texts[i]);
        }
    }
    return out;
}
