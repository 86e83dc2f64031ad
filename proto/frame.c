/* SPDX-License-Identifier: Apache-2.0 */
/* Message framing, and the unpacking of received protobuf. Messages are unpacked into an arena
 * that is locked in memory if the process may lock, and wiped when the request ends. */
#include "proto/frame.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include <protobuf-c/protobuf-c.h>

#include "base/limits.h"

/* -- frames ----------------------------------------------------------------- */

static const struct {
    unsigned type;
    const char *name;
} frame_names[] = {
#define FRAME(number, name, message) { (number), #name },
#include "proto/table/frame.def"
#undef FRAME
};

const char *frame_name(unsigned type)
{
    const unsigned plain = type & ~FRAME_REPLY;
    for (size_t i = 0; i < sizeof(frame_names) / sizeof(frame_names[0]); i++) {
        if (frame_names[i].type == plain) {
            return frame_names[i].name;
        }
    }
    return "unknown";
}

enum err frame_parse(struct bytes input, size_t limit, struct frame *out, size_t *used)
{
    assert(limit > FRAME_HEAD);
    *used = 0;
    if (input.size < 4) {
        return ERR_OK;
    }
    const uint32_t length = get_u32(input.data);
    if (length < FRAME_HEAD - 4) {
        return ERR_MALFORMED;
    }
    if (length > limit - 4) {
        return ERR_TOO_LARGE;
    }
    if (input.size < FRAME_HEAD) {
        return ERR_OK;
    }
    const unsigned flags = get_u16(input.data + 6);
    if ((flags & ~FRAME_FLAGS) != 0) {
        return ERR_MALFORMED;
    }
    if (input.size - 4 < length) {
        return ERR_OK;
    }
    out->type = get_u16(input.data + 4);
    out->flags = flags;
    out->request = get_u64(input.data + 8);
    out->payload = bytes_of(input.data + FRAME_HEAD, length - (FRAME_HEAD - 4));
    *used = 4 + (size_t)length;
    return ERR_OK;
}

void frame_set_flags(uint8_t head[FRAME_HEAD], unsigned flags)
{
    put_u16(head + 6, (uint16_t)flags);
}

static void write_head(uint8_t *at, unsigned type, uint64_t request, size_t payload)
{
    assert(type <= UINT16_MAX && payload <= UINT32_MAX - FRAME_HEAD);
    put_u32(at, (uint32_t)(payload + FRAME_HEAD - 4));
    put_u16(at + 4, (uint16_t)type);
    frame_set_flags(at, 0);
    put_u64(at + 8, request);
}

/* -- packing ---------------------------------------------------------------- */

enum err message_append(
    struct buf *out, unsigned type, uint64_t request, const void *message, size_t limit)
{
    const size_t size = protobuf_c_message_get_packed_size(message);
    if (size + FRAME_HEAD > limit) {
        return ERR_TOO_LARGE;
    }
    uint8_t *at = NULL;
    TRY(buf_reserve(out, FRAME_HEAD + size, SIZE_MAX, &at));
    write_head(at, type, request, size);
    const size_t written = protobuf_c_message_pack(message, at + FRAME_HEAD);
    assert(written == size);
    out->size += FRAME_HEAD + size;
    return ERR_OK;
}

enum err message_pack(struct buf *out, const void *message, size_t limit)
{
    const size_t size = protobuf_c_message_get_packed_size(message);
    if (size > limit) {
        return ERR_TOO_LARGE;
    }
    buf_clear(out);
    uint8_t *at = NULL;
    TRY(buf_reserve(out, size, SIZE_MAX, &at));
    out->size = protobuf_c_message_pack(message, at);
    assert(out->size == size);
    return ERR_OK;
}

/* -- unpacking -------------------------------------------------------------- */

/* Arena sizes to try, as multiples of the payload size. The arena holds a message's structs and a
 * copy of its bytes, so the first usually suffices. A message with many tiny submessages needs a
 * larger one. */
static const size_t arena_factors[] = { 1, 3, 24 };
#define ARENA_SPARE 1536u
#define ARENA_ALIGN 16u

/* A bump allocator. This header is stored at the start of the memory that it manages. */
struct message_arena {
    struct secret memory;
    size_t used;
    atomic_uint sharers; /* owners besides the first */
    bool full;           /* an allocation has failed for lack of space */
};

static void *arena_alloc(void *data, size_t size)
{
    struct message_arena *a = data;
    const size_t start = (a->used + ARENA_ALIGN - 1) & ~(size_t)(ARENA_ALIGN - 1);
    if (size > a->memory.size || start > a->memory.size - size) {
        a->full = true;
        return NULL;
    }
    a->used = start + size;
    return a->memory.data + start;
}

static void arena_free(void *data, void *pointer)
{
    (void)data;
    (void)pointer; /* message_drop frees the entire arena */
}

/* Returns the number of values that a field holds, which is 0 if it is not set. */
static size_t count_values(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const uint8_t *at = (const uint8_t *)message + field->offset;
    const uint8_t *quantifier = (const uint8_t *)message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        size_t count = 0;
        memcpy(&count, quantifier, sizeof(count));
        return count;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        int chosen = 0;
        memcpy(&chosen, quantifier, sizeof(chosen));
        return chosen == (int)field->id ? 1 : 0;
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE || field->type == PROTOBUF_C_TYPE_STRING) {
        const void *value = NULL;
        memcpy(&value, at, sizeof(value));
        return value != NULL ? 1 : 0;
    }
    protobuf_c_boolean set = 1;
    if (field->label == PROTOBUF_C_LABEL_OPTIONAL) {
        memcpy(&set, quantifier, sizeof(set));
    }
    return set != 0 ? 1 : 0;
}

/* Returns submessage i of a field of message type. */
static const ProtobufCMessage *sub_at(const ProtobufCMessage *message,
                                      const ProtobufCFieldDescriptor *field,
                                      size_t i)
{
    const ProtobufCMessage *sub = NULL;
    const uint8_t *at = (const uint8_t *)message + field->offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        const uint8_t *list = NULL; /* an array of pointers to messages */
        memcpy(&list, at, sizeof(list));
        at = list + i * sizeof(sub);
    }
    memcpy(&sub, at, sizeof(sub));
    return sub;
}

static bool has_unknown(const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *d = message->descriptor;
    bool unknown = message->n_unknown_fields > 0;
    for (unsigned i = 0; i < d->n_fields && !unknown; i++) {
        const ProtobufCFieldDescriptor *f = &d->fields[i];
        size_t count = 0;
        if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
            count = count_values(message, f);
        }
        for (size_t k = 0; k < count && !unknown; k++) {
            unknown = has_unknown(sub_at(message, f, k));
        }
    }
    return unknown;
}

unsigned message_top_field(const void *message)
{
    const ProtobufCMessageDescriptor *d = ((const ProtobufCMessage *)message)->descriptor;
    unsigned top = 0;
    for (unsigned i = 0; i < d->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &d->fields[i];
        const size_t count = count_values(message, f);
        if (count > 0 && f->id > top) {
            top = f->id;
        }
        for (size_t k = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && k < count; k++) {
            const unsigned sub = message_top_field(sub_at(message, f, k));
            if (sub > top) {
                top = sub;
            }
        }
    }
    return top;
}

static enum err unpack_into(const void *descriptor,
                            struct bytes payload,
                            bool allow_unknown,
                            size_t capacity,
                            struct message_arena **arena,
                            void **out)
{
    struct secret memory = { 0 };
    TRY(secret_alloc(&memory, capacity));
    struct message_arena *a = (void *)memory.data;
    *a = (struct message_arena){ .memory = memory, .used = sizeof(*a) };
    ProtobufCAllocator allocator = { arena_alloc, arena_free, a };
    ProtobufCMessage *message =
        protobuf_c_message_unpack(descriptor, &allocator, payload.size, payload.data);
    if (message != NULL && (allow_unknown || !has_unknown(message))) {
        *arena = a;
        *out = message;
        return ERR_OK;
    }
    const enum err e = a->full ? ERR_NOMEM : ERR_MALFORMED;
    message_drop(&a);
    return e;
}

static enum err unpack(const void *descriptor,
                       struct bytes payload,
                       bool allow_unknown,
                       struct message_arena **arena,
                       void **out)
{
    enum err e = ERR_NOMEM;
    for (size_t i = 0; e == ERR_NOMEM && i < sizeof(arena_factors) / sizeof(arena_factors[0]);
         i++) {
        const size_t capacity = payload.size * arena_factors[i] + ARENA_SPARE;
        e = unpack_into(descriptor, payload, allow_unknown, capacity, arena, out);
    }
    /* A message that does not fit the largest arena cannot be valid. */
    REQUIRE(e != ERR_NOMEM, ERR_MALFORMED);
    return e;
}

enum err message_unpack(const void *descriptor,
                        struct bytes payload,
                        struct message_arena **arena,
                        void **out)
{
    return unpack(descriptor, payload, false, arena, out);
}

enum err message_unpack_lenient(const void *descriptor,
                                struct bytes payload,
                                struct message_arena **arena,
                                void **out)
{
    return unpack(descriptor, payload, true, arena, out);
}

struct message_arena *message_share(struct message_arena *arena)
{
    atomic_fetch_add(&arena->sharers, 1);
    return arena;
}

void message_drop(struct message_arena **arena)
{
    if (*arena != NULL && atomic_fetch_sub(&(*arena)->sharers, 1) == 0) {
        struct secret memory = (*arena)->memory;
        secret_drop_written(&memory, (*arena)->used);
    }
    *arena = NULL;
}
