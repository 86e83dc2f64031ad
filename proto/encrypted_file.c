/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the header and the chunks of an encrypted file. */
#include "proto/encrypted_file.h"

#include <assert.h>
#include <string.h>

#include "base/crypt/digest.h"

#define FORMAT 1u
#define IV_SIZE 12u

enum { AT_FORMAT = 6, AT_METHOD = 8, AT_WRAPPED_SIZE = 10, AT_KEY_VERSION = 12, AT_KEY_ID = 16 };
static const uint8_t magic[AT_FORMAT] = { 'R', 'K', 'F', 'I', 'L', 'E' };

enum err encrypted_header_parse(struct bytes data, struct encrypted_header *out, size_t *size)
{
    *size = ENCRYPTED_FIXED;
    if (data.size < sizeof magic || memcmp(data.data, magic, sizeof magic) != 0) {
        return ERR_MALFORMED;
    }
    if (data.size < ENCRYPTED_FIXED) {
        return ERR_DATA_LENGTH;
    }
    out->method = get_u16(data.data + AT_METHOD);
    out->wrapped_size = get_u16(data.data + AT_WRAPPED_SIZE);
    out->key_version = get_u32(data.data + AT_KEY_VERSION);
    memcpy(out->key_id, data.data + AT_KEY_ID, ID_SIZE);
    if (get_u16(data.data + AT_FORMAT) != FORMAT || out->method > ENCRYPTED_RSA_OAEP) {
        return ERR_UNSUPPORTED;
    }
    if (out->method == 0 || out->key_version == 0 || out->wrapped_size > ENCRYPTED_WRAPPED_MAX) {
        return ERR_MALFORMED;
    }
    *size += out->wrapped_size + ENCRYPTED_CHECK;
    if (data.size < *size) {
        return ERR_DATA_LENGTH;
    }
    memcpy(out->wrapped, data.data + ENCRYPTED_FIXED, out->wrapped_size);
    memcpy(out->check, data.data + *size - ENCRYPTED_CHECK, ENCRYPTED_CHECK);
    return ERR_OK;
}

size_t encrypted_header_write(const struct encrypted_header *h, uint8_t out[ENCRYPTED_HEADER_MAX])
{
    assert(h->wrapped_size <= ENCRYPTED_WRAPPED_MAX);
    memcpy(out, magic, sizeof magic);
    put_u16(out + AT_FORMAT, FORMAT);
    put_u16(out + AT_METHOD, (uint16_t)h->method);
    put_u16(out + AT_WRAPPED_SIZE, (uint16_t)h->wrapped_size);
    put_u32(out + AT_KEY_VERSION, h->key_version);
    memcpy(out + AT_KEY_ID, h->key_id, ID_SIZE);
    memcpy(out + ENCRYPTED_FIXED, h->wrapped, h->wrapped_size);
    memcpy(out + ENCRYPTED_FIXED + h->wrapped_size, h->check, ENCRYPTED_CHECK);
    return ENCRYPTED_FIXED + h->wrapped_size + ENCRYPTED_CHECK;
}

void encrypted_stream_drop(struct encrypted_stream *s)
{
    secret_drop(&s->key);
}

enum err encrypted_begin(struct encrypted_stream *s,
                         struct bytes secret,
                         bool seals,
                         struct encrypted_header *h)
{
    uint8_t header[ENCRYPTED_HEADER_MAX], hash[DIGEST_SIZE];
    const struct bytes covered =
        bytes_of(header, encrypted_header_write(h, header) - ENCRYPTED_CHECK);
    digest_sha256(&covered, 1, hash);
    TRY(secret_alloc(&s->key, CRYPT_KEY + ENCRYPTED_CHECK));
    TRY(crypt_hk(secret, bytes_of(NULL, 0), "file", bytes_of(hash, sizeof hash), s->key.data,
                 s->key.size));
    const struct bytes check = bytes_of(s->key.data + CRYPT_KEY, ENCRYPTED_CHECK);
    if (seals) {
        memcpy(h->check, check.data, check.size);
    }
    REQUIRE(secret_equal(check, bytes_of(h->check, ENCRYPTED_CHECK)), ERR_BAD_TAG);
    return ERR_OK;
}

static void next_iv(struct encrypted_stream *s, size_t plain_size, uint8_t iv[IV_SIZE])
{
    assert(!s->done && plain_size <= ENCRYPTED_CHUNK);
    s->done = plain_size < ENCRYPTED_CHUNK;
    put_u64(iv, s->index++);
    put_u32(iv + sizeof s->index, s->done ? 1 : 0);
}

enum err encrypted_seal(struct encrypted_stream *s, struct bytes in, uint8_t *out)
{
    uint8_t iv[IV_SIZE];
    next_iv(s, in.size, iv);
    return gcm_seal(s->key.data, iv, bytes_of(NULL, 0), in, out, out + in.size);
}

enum err encrypted_open(struct encrypted_stream *s, struct bytes in, uint8_t *out)
{
    uint8_t iv[IV_SIZE];
    if (in.size < CRYPT_TAG) {
        return ERR_BAD_TAG;
    }
    in.size -= CRYPT_TAG;
    next_iv(s, in.size, iv);
    return gcm_unseal(s->key.data, iv, bytes_of(NULL, 0), in, in.data + in.size, out);
}
