/* SPDX-License-Identifier: Apache-2.0 */
/* Appends a frame with an arbitrary payload. */
#ifndef RINGKEEP_TESTS_LIB_RAW_FRAME_H
#define RINGKEEP_TESTS_LIB_RAW_FRAME_H

#include <string.h>

#include "proto/frame.h"

static inline enum err frame_append(
    struct buf *out, unsigned type, uint64_t request, struct bytes payload, size_t limit)
{
    if (payload.size + FRAME_HEAD > limit) {
        return ERR_TOO_LARGE;
    }
    uint8_t *at = NULL;
    TRY(buf_reserve(out, FRAME_HEAD + payload.size, SIZE_MAX, &at));
    put_u32(at, (uint32_t)(payload.size + FRAME_HEAD - 4));
    put_u16(at + 4, (uint16_t)type);
    put_u16(at + 6, 0);
    put_u64(at + 8, request);
    if (payload.size > 0) {
        memcpy(at + FRAME_HEAD, payload.data, payload.size);
    }
    out->size += FRAME_HEAD + payload.size;
    return ERR_OK;
}

#endif
