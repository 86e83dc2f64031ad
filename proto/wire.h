/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between protobuf-c's bytes fields and struct bytes. */
#ifndef RINGKEEP_PROTO_WIRE_H
#define RINGKEEP_PROTO_WIRE_H

#include <protobuf-c/protobuf-c.h>
#include <string.h>

#include "base/bytes.h"

static inline struct bytes wire_bytes(ProtobufCBinaryData d)
{
    return bytes_of(d.data, d.len);
}
/* Points to b without copying. Casting away const is safe, because packing only reads it. */
static inline ProtobufCBinaryData wire_data(struct bytes b)
{
    ProtobufCBinaryData d = { b.size, (uint8_t *)(uintptr_t)b.data };
    return d;
}
static inline ProtobufCBinaryData wire_array(const void *data, size_t size)
{
    return wire_data(bytes_of(data, size));
}
static inline char *wire_text(const char *text)
{
    return (char *)(uintptr_t)text;
}
/* Copies a field that must have exactly `size` bytes, or returns ERR_MALFORMED. */
static inline enum err wire_copy(ProtobufCBinaryData d, uint8_t *out, size_t size)
{
    if (d.len != size) {
        return ERR_MALFORMED;
    }
    memcpy(out, d.data, size);
    return ERR_OK;
}

#endif
