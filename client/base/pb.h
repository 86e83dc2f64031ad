/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions for protobuf-c's bytes fields, independent of any message. */
#ifndef RINGKEEP_CLIENT_BASE_PB_H
#define RINGKEEP_CLIENT_BASE_PB_H

#include <protobuf-c/protobuf-c.h>

#include "base/bytes.h"

/* Wraps the data without copying it. Dropping const is safe, because packing a message only reads
 * it. */
static inline ProtobufCBinaryData client_pb_of(const void *data, size_t size)
{
    ProtobufCBinaryData out = { size, (uint8_t *)(uintptr_t)data };
    return out;
}
static inline struct bytes client_pb_bytes(ProtobufCBinaryData d)
{
    return bytes_of(d.data, d.len);
}

#endif
