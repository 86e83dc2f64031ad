/* SPDX-License-Identifier: Apache-2.0 */
/* The file format of `ringkeep encrypt`: a header with a wrapped secret, then authenticated chunks.
 * docs/reference/ciphertexts.md specifies it. The check value authenticates the header and commits
 * the file to one secret. No I/O.
 *
 * tests/lib/encrypted_file.py is a second implementation, and tests/vectors/encrypted-file.txt a
 * known answer. */
#ifndef RINGKEEP_PROTO_ENCRYPTED_FILE_H
#define RINGKEEP_PROTO_ENCRYPTED_FILE_H

#include "base/crypt/crypt.h"

#define ENCRYPTED_FIXED 32u /* the start of the header, which gives the size of the rest */
#define ENCRYPTED_WRAPPED_MAX 1024u
#define ENCRYPTED_CHECK 32u
#define ENCRYPTED_HEADER_MAX (ENCRYPTED_FIXED + ENCRYPTED_WRAPPED_MAX + ENCRYPTED_CHECK)
#define ENCRYPTED_CHUNK 65536u            /* plaintext bytes per chunk; the last chunk is shorter */
#define ENCRYPTED_LABEL "ringkeep/1/file" /* AAD or OAEP label of the wrapped secret */

enum encrypted_method { ENCRYPTED_AES_GCM = 1, ENCRYPTED_CHACHA, ENCRYPTED_RSA_OAEP };

struct encrypted_header {
    unsigned method;
    uint32_t key_version;
    uint8_t key_id[ID_SIZE];
    size_t wrapped_size;
    uint8_t wrapped[ENCRYPTED_WRAPPED_MAX];
    uint8_t check[ENCRYPTED_CHECK];
};
/* Parses a header and sets *size to the bytes needed. Returns ERR_DATA_LENGTH if data is shorter
 * than that, ERR_MALFORMED for another kind of file, and ERR_UNSUPPORTED for a newer format. */
enum err encrypted_header_parse(struct bytes data,
                                struct encrypted_header *out,
                                size_t *size) MUST_USE;
size_t encrypted_header_write(const struct encrypted_header *h, uint8_t out[ENCRYPTED_HEADER_MAX]);

struct encrypted_stream {
    struct secret key;
    uint64_t index; /* number of the next chunk */
    bool done;      /* the last chunk has been processed */
};
void encrypted_stream_drop(struct encrypted_stream *s);
/* Derives the chunk key. Sealing sets h->check; opening returns ERR_BAD_TAG if it differs. */
enum err encrypted_begin(struct encrypted_stream *s,
                         struct bytes secret,
                         bool seals,
                         struct encrypted_header *h) MUST_USE;
/* Encrypt or decrypt the next chunk, adding or removing its tag. A short chunk ends the stream. */
enum err encrypted_seal(struct encrypted_stream *s, struct bytes in, uint8_t *out) MUST_USE;
enum err encrypted_open(struct encrypted_stream *s, struct bytes in, uint8_t *out) MUST_USE;

#endif
