/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets of the object blob's header (docs/internals/formats.md 2). */
#ifndef RINGKEEP_PROTO_BLOB_OFFSETS_H
#define RINGKEEP_PROTO_BLOB_OFFSETS_H

enum {
    BLOB_AT_SMK_ID = 8,
    BLOB_AT_KEYRING_ID = 24,
    BLOB_AT_KK_ID = 40,
    BLOB_AT_OBJECT_ID = 56,
    BLOB_AT_BIND = 72,
    BLOB_AT_GENERATION = 88,
    BLOB_AT_LEN_A = 96,
    BLOB_AT_LEN_K = 100,
    BLOB_AT_NONCE = 104,
    BLOB_AT_MARK = 127
};
#define BLOB_EMPTY_SIZE 160u    /* the header and both tags */
#define BLOB_MARK_FOLLOWS 0x80u /* a session copy: see proto/key/session_copy.h */

#endif
