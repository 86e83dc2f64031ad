/* SPDX-License-Identifier: Apache-2.0 */
/* The wire format of mechanism parameters. Each layout in proto/table/parameter.def generates:
 *
 *   struct mechanism_<form>
 *   enum err mechanism_<form>_parse(struct bytes wire, struct mechanism_<form> *out)
 *   enum err mechanism_<form>_append(struct buf *out, const struct mechanism_<form> *p)
 *
 * The parser never reads past its input, and its result borrows from that input. It fails with
 * ERR_MECHANISM_PARAM. */
#ifndef RINGKEEP_PROTO_KEY_PARAMETER_H
#define RINGKEEP_PROTO_KEY_PARAMETER_H

#include "base/bytes.h"

enum mechanism_parameter {
#define STRUCTURE(form) PARAMETER_##form,
#define PARAMETER(form, fields) PARAMETER_##form,
#define LAYOUT(form, fields)
#include "proto/table/parameter.def"
};

#define U64(field) uint64_t field;
#define U32(field) uint32_t field;
#define WITHIN(field, ...) uint32_t field;
#define BYTES(field, max) struct bytes field;
#define COUNTED(field, max) struct bytes field;
#define BLOCK(field) const uint8_t *field; /* 16 bytes */
#define FLAG(field) bool field;
#define ZEROS
#define REST(field) struct bytes field;
#define LAYOUT(form, fields)                                                                       \
    struct mechanism_##form {                                                                      \
        fields                                                                                     \
    };                                                                                             \
    enum err mechanism_##form##_parse(struct bytes wire, struct mechanism_##form *out) MUST_USE;   \
    enum err mechanism_##form##_append(struct buf *out, const struct mechanism_##form *p) MUST_USE;
#define PARAMETER LAYOUT
#define STRUCTURE(form)
#include "proto/table/parameter.def"

/* The data parameters of SP 800-108, which follow struct mechanism_kbkdf in sequence. */
enum mechanism_chunk_kind {
    MECHANISM_CHUNK_COUNTER = 1, /* a big-endian counter, `bits` wide; carries no data */
    MECHANISM_CHUNK_BYTES = 2,
    MECHANISM_CHUNK_LENGTH = 3,    /* the derived key's bit length, big-endian, `bits` wide */
    MECHANISM_CHUNK_ITERATION = 4, /* the previous PRF output, in feedback mode */
};
/* Reads the next data parameter; start with *at = 0. Returns ERR_NOTFOUND at the end. */
enum err mechanism_chunk_next(struct bytes chunks,
                              size_t *at,
                              struct mechanism_chunk *out) MUST_USE;

#endif
