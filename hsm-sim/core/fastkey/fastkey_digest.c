/* SPDX-License-Identifier: Apache-2.0 */
/* SHA-1 and SHA-2 (FIPS 180-4) with a state that can be exported and restored. OpenSSL 3.0's EVP
 * interface cannot do that, so this file uses the older, transparent structs. */
#define OPENSSL_API_COMPAT 10101
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

#include <assert.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/fastkey/fastkey.h"

#define WORDS 8u

/* The exported state: u8 digest size, u8 number of buffered bytes, 6 zero bytes, the bit count as
 * two u64 (low, high), eight hash words as u64 (zero if unused), and the buffered bytes, padded
 * with zeros to 128. */
enum {
    AT_WAITING = 1,
    AT_RESERVED = 2,
    AT_BITS = 8,
    AT_BITS_HIGH = 16,
    AT_WORDS = 24,
    AT_BLOCK = 88,
    AT_END = 216
};
_Static_assert(AT_END == FASTKEY_DIGEST_STATE, "the parts of a state");

struct fastkey_digest {
    const struct row *row; /* NULL if no digest is in progress */
    union {
        SHA_CTX sha1;
        SHA256_CTX sha256;
        SHA512_CTX sha512;
    } c;
};

/* -- the three families ---------------------------------------------------------- */

struct view {
    uint64_t bits[2], word[WORDS];
    uint8_t *block; /* points into OpenSSL's context */
    unsigned waiting;
};

static void see_sha1(struct fastkey_digest *d, struct view *v)
{
    const SHA_CTX *c = &d->c.sha1;
    const SHA_LONG h[] = { c->h0, c->h1, c->h2, c->h3, c->h4 };
    for (unsigned i = 0; i < 5; i++) {
        v->word[i] = h[i];
    }
    v->bits[0] = (uint64_t)c->Nh << 32 | c->Nl;
    v->block = (uint8_t *)d->c.sha1.data;
    v->waiting = c->num;
}

static void put_sha1(struct fastkey_digest *d, const struct view *v)
{
    SHA_CTX *c = &d->c.sha1;
    SHA_LONG *const h[] = { &c->h0, &c->h1, &c->h2, &c->h3, &c->h4 };
    for (unsigned i = 0; i < 5; i++) {
        *h[i] = (SHA_LONG)v->word[i];
    }
    c->Nl = (SHA_LONG)v->bits[0];
    c->Nh = (SHA_LONG)(v->bits[0] >> 32);
    c->num = v->waiting;
}

static void see_sha256(struct fastkey_digest *d, struct view *v)
{
    const SHA256_CTX *c = &d->c.sha256;
    for (unsigned i = 0; i < WORDS; i++) {
        v->word[i] = c->h[i];
    }
    v->bits[0] = (uint64_t)c->Nh << 32 | c->Nl;
    v->block = (uint8_t *)d->c.sha256.data;
    v->waiting = c->num;
}

static void put_sha256(struct fastkey_digest *d, const struct view *v)
{
    SHA256_CTX *c = &d->c.sha256;
    for (unsigned i = 0; i < WORDS; i++) {
        c->h[i] = (SHA_LONG)v->word[i];
    }
    c->Nl = (SHA_LONG)v->bits[0];
    c->Nh = (SHA_LONG)(v->bits[0] >> 32);
    c->num = v->waiting;
}

static void see_sha512(struct fastkey_digest *d, struct view *v)
{
    const SHA512_CTX *c = &d->c.sha512;
    for (unsigned i = 0; i < WORDS; i++) {
        v->word[i] = c->h[i];
    }
    v->bits[0] = c->Nl;
    v->bits[1] = c->Nh;
    v->block = d->c.sha512.u.p;
    v->waiting = c->num;
}

static void put_sha512(struct fastkey_digest *d, const struct view *v)
{
    SHA512_CTX *c = &d->c.sha512;
    for (unsigned i = 0; i < WORDS; i++) {
        c->h[i] = v->word[i];
    }
    c->Nl = v->bits[0];
    c->Nh = v->bits[1];
    c->num = v->waiting;
}

/* Defines wrappers with a common signature for OpenSSL's functions, whose context types differ. */
#define FAMILY(name, of, context)                                                                  \
    static bool begin_##name(struct fastkey_digest *d)                                             \
    {                                                                                              \
        return context##_Init(&d->c.of) == 1;                                                      \
    }                                                                                              \
    static bool add_##name(struct fastkey_digest *d, struct bytes b)                               \
    {                                                                                              \
        return context##_Update(&d->c.of, b.data, b.size) == 1;                                    \
    }                                                                                              \
    static bool end_##name(struct fastkey_digest *d, uint8_t *out)                                 \
    {                                                                                              \
        return context##_Final(out, &d->c.of) == 1;                                                \
    }
FAMILY(sha1, sha1, SHA1)
FAMILY(sha224, sha256, SHA224)
FAMILY(sha256, sha256, SHA256)
FAMILY(sha384, sha512, SHA384)
FAMILY(sha512, sha512, SHA512)

static const struct row {
    size_t size;
    unsigned block, words;
    uint64_t word_max; /* largest value of a hash word */
    bool (*begin)(struct fastkey_digest *d);
    bool (*add)(struct fastkey_digest *d, struct bytes b);
    bool (*end)(struct fastkey_digest *d, uint8_t *out);
    void (*see)(struct fastkey_digest *d, struct view *v);
    void (*put)(struct fastkey_digest *d, const struct view *v);
} rows[] = {
    { 20, 64, 5, UINT32_MAX, begin_sha1, add_sha1, end_sha1, see_sha1, put_sha1 },
    { 28, 64, 8, UINT32_MAX, begin_sha224, add_sha224, end_sha224, see_sha256, put_sha256 },
    { 32, 64, 8, UINT32_MAX, begin_sha256, add_sha256, end_sha256, see_sha256, put_sha256 },
    { 48, 128, 8, UINT64_MAX, begin_sha384, add_sha384, end_sha384, see_sha512, put_sha512 },
    { 64, 128, 8, UINT64_MAX, begin_sha512, add_sha512, end_sha512, see_sha512, put_sha512 },
};

/* -- hashing -- */

enum err fastkey_digest_open(struct fastkey_digest **out)
{
    *out = calloc(1, sizeof **out);
    REQUIRE(*out != NULL, ERR_NOMEM);
    return ERR_OK;
}

void fastkey_digest_wipe(struct fastkey_digest *d)
{
    bytes_wipe(d, sizeof *d);
}

void fastkey_digest_close(struct fastkey_digest *d)
{
    if (d != NULL) {
        fastkey_digest_wipe(d);
        free(d);
    }
}

enum err fastkey_digest_begin(struct fastkey_digest *d, size_t size)
{
    fastkey_digest_wipe(d);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].size == size) {
            d->row = &rows[i];
            REQUIRE(rows[i].begin(d), ERR_CRYPTO);
            return ERR_OK;
        }
    }
    return ERR_MECHANISM;
}

enum err fastkey_digest_add(struct fastkey_digest *d, struct bytes data)
{
    assert(d->row != NULL);
    REQUIRE(data.size == 0 || d->row->add(d, data), ERR_CRYPTO);
    return ERR_OK;
}

enum err fastkey_digest_end(struct fastkey_digest *d, uint8_t *out)
{
    assert(d->row != NULL);
    const bool good = d->row->end(d, out);
    fastkey_digest_wipe(d);
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

uint64_t fastkey_digest_length(struct fastkey_digest *d)
{
    struct view v = { 0 };
    assert(d->row != NULL);
    d->row->see(d, &v);
    const uint64_t length = v.bits[0] / 8;
    bytes_wipe(&v, sizeof v);
    return length;
}

/* -- exporting and importing the state -- */

void fastkey_digest_export(struct fastkey_digest *d, uint8_t out[FASTKEY_DIGEST_STATE])
{
    struct view v = { 0 };
    assert(d->row != NULL);
    d->row->see(d, &v);
    memset(out, 0, FASTKEY_DIGEST_STATE);
    out[0] = (uint8_t)d->row->size;
    out[AT_WAITING] = (uint8_t)v.waiting;
    put_u64(out + AT_BITS, v.bits[0]);
    put_u64(out + AT_BITS_HIGH, v.bits[1]);
    for (size_t i = 0; i < WORDS; i++) {
        put_u64(out + AT_WORDS + 8 * i, v.word[i]);
    }
    memcpy(out + AT_BLOCK, v.block, v.waiting);
    bytes_wipe(&v, sizeof v);
}

static bool words_fit(const struct row *row, const struct view *v)
{
    for (unsigned i = 0; i < WORDS; i++) {
        if (v->word[i] > (i < row->words ? row->word_max : 0)) {
            return false;
        }
    }
    return true;
}

/* Checks that an imported state is consistent, with all unused bytes zero. */
static bool state_is_valid(const struct row *row, const struct view *v, const uint8_t *state)
{
    const bool count_matches =
        v->bits[0] % 8 == 0 && v->waiting < row->block && v->bits[0] / 8 % row->block == v->waiting;
    const bool narrow = row->block == 128 || v->bits[1] == 0;
    return count_matches && narrow && words_fit(row, v) &&
           bytes_all_zero(bytes_of(state + AT_RESERVED, AT_BITS - AT_RESERVED)) &&
           bytes_all_zero(bytes_of(state + AT_BLOCK + v->waiting, 128u - v->waiting));
}

enum err fastkey_digest_import(struct fastkey_digest *d,
                               size_t size,
                               const uint8_t state[FASTKEY_DIGEST_STATE])
{
    struct view v = { .waiting = state[AT_WAITING],
                      .bits = { get_u64(state + AT_BITS), get_u64(state + AT_BITS_HIGH) } };
    TRY(fastkey_digest_begin(d, size));
    for (size_t i = 0; i < WORDS; i++) {
        v.word[i] = get_u64(state + AT_WORDS + 8 * i);
    }
    if (state[0] != size || v.waiting >= d->row->block || !state_is_valid(d->row, &v, state)) {
        bytes_wipe(&v, sizeof v);
        fastkey_digest_wipe(d);
        return ERR_BAD_CONTENT;
    }
    d->row->put(d, &v);
    struct view loaded = { 0 };
    d->row->see(d, &loaded);
    memcpy(loaded.block, state + AT_BLOCK, v.waiting);
    bytes_wipe(&v, sizeof v);
    bytes_wipe(&loaded, sizeof loaded);
    return ERR_OK;
}
