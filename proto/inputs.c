/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the inputs and results of a combined request. */
#include "proto/inputs.h"

#include "base/codec.h"
#include "proto/stc/message.h"

#define SMALL_SPACE (LIMIT_RING_SMALL - CORE_REPLY_HEAD - STC_REPLY_OVERHEAD)
#define LARGE_SPACE (LIMIT_INPUTS_BYTES + LIMIT_INPUTS * LIMIT_DATA_ADDED)

_Static_assert(LARGE_SPACE <= UINT16_MAX && LIMIT_INPUTS <= UINT8_MAX, "sizes fit their fields");
_Static_assert(LIMIT_BLOB + LIMIT_INPUTS_BYTES + LIMIT_RING_SMALL < LIMIT_FRAME_CLIENT,
               "the inputs fit a frame beside any key");
_Static_assert(LIMIT_INPUTS_KEYS < INPUT_SAME_KEY && LIMIT_INPUTS_KEYS <= LIMIT_BLOB,
               "a mixed request is no larger than one with a single key can be");

void input_encode(const struct input *in, uint8_t *out)
{
    struct byte_writer w = writer_of(out, LIMIT_INPUT_BYTES);
    write_u16(&w, (uint16_t)in->parameter.size);
    write_u16(&w, (uint16_t)in->data.size);
    write_u16(&w, (uint16_t)in->signature.size);
    write_span(&w, in->parameter);
    write_span(&w, in->data);
    write_span(&w, in->signature);
}

enum err inputs_decode(struct bytes list, uint64_t count, struct input out[LIMIT_INPUTS])
{
    struct byte_reader r = reader_of(list);
    REQUIRE(count > 0 && count <= LIMIT_INPUTS, ERR_MALFORMED);
    for (unsigned i = 0; i < count; i++) {
        const size_t parameter = read_u16(&r), data = read_u16(&r), signature = read_u16(&r);
        out[i].parameter = read_span(&r, parameter);
        out[i].data = read_span(&r, data);
        out[i].signature = read_span(&r, signature);
        REQUIRE(input_size(&out[i]) <= LIMIT_INPUT_BYTES, ERR_MALFORMED);
    }
    REQUIRE(reader_done(&r), ERR_MALFORMED);
    return ERR_OK;
}

enum err input_key_append(struct buf *list, const struct bytes *blob)
{
    uint8_t head[INPUT_KEY_HEAD];
    struct bytes key = { 0 };
    if (blob != NULL &&
        list->size + blob->size <= LIMIT_INPUTS_KEYS - LIMIT_INPUTS * INPUT_KEY_HEAD) {
        key = *blob;
    }
    put_u16(head, blob == NULL ? INPUT_SAME_KEY : (uint16_t)key.size);
    TRY(buf_append(list, bytes_of(head, sizeof head), LIMIT_INPUTS_KEYS));
    return buf_append(list, key, LIMIT_INPUTS_KEYS);
}

enum err input_keys_decode(struct bytes list, unsigned count, struct bytes out[LIMIT_INPUTS])
{
    struct byte_reader r = reader_of(list);
    REQUIRE(count <= LIMIT_INPUTS, ERR_MALFORMED);
    for (unsigned i = 0; i < count; i++) {
        const size_t size = read_u16(&r);
        REQUIRE(size != INPUT_SAME_KEY || i > 0, ERR_MALFORMED);
        out[i] = size == INPUT_SAME_KEY ? out[i - 1] : read_span(&r, size);
    }
    REQUIRE(reader_done(&r), ERR_MALFORMED);
    return ERR_OK;
}

size_t inputs_key_size(const struct core_request *r)
{
    if (!inputs_are_mixed(r)) {
        return r->section[CORE_IN(SIGN, blob)].size;
    }
    struct byte_reader list = reader_of(r->section[CORE_IN(SIGN, keys)]);
    return read_u16(&list);
}

size_t input_result_encode(const struct input_result *r, uint8_t *out)
{
    size_t size = r->data.size;
    if (r->error != ERR_OK) {
        put_u64(out + INPUT_RESULT_HEAD, r->denial);
        size = INPUT_DENIAL;
    }
    struct byte_writer head = writer_of(out, INPUT_RESULT_HEAD);
    write_u16(&head, (uint16_t)r->error);
    write_u16(&head, (uint16_t)size);
    return INPUT_RESULT_HEAD + size;
}

enum err input_results_decode(struct bytes list, unsigned count, struct input_results *out)
{
    struct byte_reader r = reader_of(list);
    out->limit = read_u8(&r);
    out->count = 0;
    while (r.left > 0 && out->count < count && out->count < LIMIT_INPUTS) {
        struct input_result *one = &out->of[out->count++];
        *one = (struct input_result){ .error = err_from_wire(read_u16(&r)) };
        const struct bytes body = read_span(&r, read_u16(&r));
        if (one->error == ERR_OK) {
            one->data = body;
        } else {
            REQUIRE(body.size == INPUT_DENIAL, ERR_PROTOCOL);
            one->denial = get_u64(body.data);
        }
    }
    REQUIRE(reader_done(&r) && out->count > 0 && out->limit > 0, ERR_PROTOCOL);
    return ERR_OK;
}

size_t input_results_space(size_t inputs_size, unsigned count)
{
    if (inputs_size + (size_t)count * LIMIT_DATA_ADDED <= SMALL_SPACE) {
        return SMALL_SPACE;
    }
    return LARGE_SPACE;
}
