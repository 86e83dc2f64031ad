/* SPDX-License-Identifier: Apache-2.0 */
/* The text forms that operators copy or type: invite tokens, words and domain secrets. Pure
 * functions; thread-safe. */
#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "proto/envelope.h"
#include "proto/policy.h"

#define TOKEN_PREFIX "rk1-"
#define TOKEN_PREFIX_SIZE 4u
#define TOKEN_FIXED 81u      /* three ids, secret, count */
#define TOKEN_POLICIES 0x80u /* set in the count byte: the policies follow the addresses */
#define TOKEN_ADDRESS_BYTES ((size_t)ENVELOPE_TOKEN_ADDRESSES * LIMIT_SHORT_ADDRESS)
#define TOKEN_LONG 255u /* after this size byte, another holds the rest of the size */
#define TOKEN_BYTES (TOKEN_FIXED + TOKEN_ADDRESS_BYTES + 1u + LIMIT_POLICY_CHANGES)
#define BASE32_SIZE(bytes) (((bytes)*8u + 4u) / 5u)

_Static_assert(TOKEN_PREFIX_SIZE + BASE32_SIZE(TOKEN_BYTES) + 1 <= ENVELOPE_TOKEN_TEXT,
               "token text");

static const char base32[] = "abcdefghijklmnopqrstuvwxyz234567";
static const char consonants[] = "bdfghjklmnprstvz";
static const char vowels[] = "aiou";

/* Index of c in an alphabet of n letters, or -1. */
static int alphabet_index(const char *alphabet, size_t n, char c)
{
    const char *at = NULL;
    if (c != '\0') {
        at = memchr(alphabet, c, n);
    }
    if (at == NULL) {
        return -1;
    }
    return (int)(at - alphabet);
}

/* ---- Base32 ---- */

static void base32_encode(const uint8_t *in, size_t size, char *out)
{
    uint32_t bits = 0;
    unsigned held = 0;
    for (size_t i = 0; i < size; i++) {
        bits = (bits << 8 | in[i]) & 0xfffu;
        held += 8;
        while (held >= 5) {
            held -= 5;
            *out++ = base32[bits >> held & 31u];
        }
    }
    if (held > 0) {
        *out++ = base32[bits << (5 - held) & 31u];
    }
    *out = '\0';
}

/* Decodes base32, and rejects noncanonical input: a surplus character or nonzero padding bits. */
static enum err base32_decode(const char *text, uint8_t *out, size_t capacity, size_t *size)
{
    uint32_t bits = 0;
    unsigned held = 0;
    size_t n = 0;
    for (; *text != '\0'; text++) {
        const int value = alphabet_index(base32, 32, *text);
        if (value < 0) {
            return ERR_TOKEN;
        }
        bits = (bits << 5 | (uint32_t)value) & 0xfffu;
        held += 5;
        if (held >= 8 && n >= capacity) {
            return ERR_TOKEN;
        }
        if (held >= 8) {
            held -= 8;
            out[n++] = (uint8_t)(bits >> held);
        }
    }
    if (held >= 5 || (bits & ((1u << held) - 1)) != 0) {
        return ERR_TOKEN;
    }
    *size = n;
    return ERR_OK;
}

/* ---- Invite token ---- */

void envelope_token_wipe(struct envelope_token *t)
{
    bytes_wipe(t, sizeof(*t));
}

/* Whether text is "host:port" in printable ASCII without spaces, with a port of 1..65535. */
static bool is_valid_address(const char *text, size_t size)
{
    const char *colon = NULL;
    if (size != 0) {
        colon = memrchr(text, ':', size);
    }
    unsigned port = 0;
    if (colon == NULL || colon == text || size >= LIMIT_ADDRESS) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        if (text[i] <= ' ' || text[i] > '~') {
            return false;
        }
    }
    const char *digit = colon + 1;
    const char *end = text + size;
    if (digit == end || end - digit > 5 || *digit == '0') {
        return false;
    }
    for (; digit < end; digit++) {
        if (*digit < '0' || *digit > '9') {
            return false;
        }
        port = port * 10 + (unsigned)(*digit - '0');
    }
    return port <= 65535;
}

static size_t encoded_size(size_t size)
{
    return size + (size < TOKEN_LONG ? 1 : 2);
}

void envelope_token_offer(struct envelope_token *t, const char *address)
{
    const size_t size = strlen(address);
    size_t total = encoded_size(size);
    for (unsigned i = 0; i < t->count; i++) {
        total += encoded_size(strlen(t->address[i]));
    }
    if (size < LIMIT_ADDRESS && t->count < ENVELOPE_TOKEN_ADDRESSES &&
        total <= TOKEN_ADDRESS_BYTES) {
        memcpy(t->address[t->count++], address, size + 1);
    }
}

/* Writes the addresses. Returns false if one is invalid or does not fit. */
static bool encode_addresses(struct byte_writer *w, const struct envelope_token *t)
{
    size_t total = 0;
    for (unsigned i = 0; i < t->count; i++) {
        const size_t size = strnlen(t->address[i], LIMIT_ADDRESS);
        total += encoded_size(size);
        if (!is_valid_address(t->address[i], size) || total > TOKEN_ADDRESS_BYTES) {
            return false;
        }
        if (size >= TOKEN_LONG) {
            write_u8(w, TOKEN_LONG);
        }
        write_u8(w, (uint8_t)(size % TOKEN_LONG));
        write_bytes(w, t->address[i], size);
    }
    return true;
}

static bool are_valid_policies(const uint8_t *at, size_t size)
{
    struct policy_changes changes;
    return size <= LIMIT_POLICY_CHANGES &&
           (size == 0 || policy_change_decode(bytes_of(at, size), &changes) == ERR_OK);
}

static void encode_policies(struct byte_writer *w, const struct envelope_token *t)
{
    write_u8(w, (uint8_t)(t->policies_size / POLICY_CHANGE));
    write_bytes(w, t->policies, t->policies_size);
}

enum err envelope_token_encode(const struct envelope_token *t, char out[ENVELOPE_TOKEN_TEXT])
{
    uint8_t plain[TOKEN_BYTES];
    if (t->count == 0 || t->count > ENVELOPE_TOKEN_ADDRESSES ||
        !are_valid_policies(t->policies, t->policies_size)) {
        return ERR_TOKEN;
    }
    struct byte_writer w = writer_of(plain, sizeof plain);
    write_bytes(&w, t->cluster_id, sizeof t->cluster_id);
    write_bytes(&w, t->domain_id, sizeof t->domain_id);
    write_bytes(&w, t->invite_id, sizeof t->invite_id);
    write_bytes(&w, t->secret, sizeof t->secret);
    write_u8(&w, (uint8_t)(t->count | TOKEN_POLICIES));
    const bool valid = encode_addresses(&w, t);
    if (valid) {
        encode_policies(&w, t);
        memcpy(out, TOKEN_PREFIX, TOKEN_PREFIX_SIZE + 1);
        base32_encode(plain, sizeof plain - w.left, out + TOKEN_PREFIX_SIZE);
    }
    bytes_wipe(plain, sizeof(plain));
    REQUIRE(valid, ERR_TOKEN);
    return ERR_OK;
}

static enum err decode_policies(struct byte_reader *in, struct envelope_token *t)
{
    const struct bytes policies = read_span(in, read_u8(in) * POLICY_CHANGE);
    REQUIRE(are_valid_policies(policies.data, policies.size), ERR_TOKEN);
    t->policies_size = (uint16_t)policies.size;
    bytes_copy(t->policies, policies);
    return ERR_OK;
}

static enum err decode_addresses(struct byte_reader *in, struct envelope_token *t)
{
    size_t total = 0;
    for (unsigned i = 0; i < t->count; i++) {
        size_t size = read_u8(in);
        if (size == TOKEN_LONG) {
            size += read_u8(in);
        }
        const struct bytes address = read_span(in, size);
        total += encoded_size(size);
        REQUIRE(total <= TOKEN_ADDRESS_BYTES, ERR_TOKEN);
        REQUIRE(is_valid_address((const char *)address.data, address.size), ERR_TOKEN);
        bytes_copy(t->address[i], address);
    }
    return ERR_OK;
}

static enum err decode_token(const uint8_t *plain, size_t size, struct envelope_token *t)
{
    struct byte_reader in = reader_of(bytes_of(plain, size));
    read_bytes(&in, t->cluster_id, sizeof t->cluster_id);
    read_bytes(&in, t->domain_id, sizeof t->domain_id);
    read_bytes(&in, t->invite_id, sizeof t->invite_id);
    read_bytes(&in, t->secret, sizeof t->secret);
    const unsigned count_and_flag = read_u8(&in);
    t->count = count_and_flag & ~TOKEN_POLICIES;
    REQUIRE((count_and_flag & TOKEN_POLICIES) != 0, ERR_TOKEN);
    REQUIRE(t->count > 0 && t->count <= ENVELOPE_TOKEN_ADDRESSES, ERR_TOKEN);
    TRY(decode_addresses(&in, t));
    TRY(decode_policies(&in, t));
    REQUIRE(reader_done(&in), ERR_TOKEN);
    return ERR_OK;
}

enum err envelope_token_decode(const char *text, struct envelope_token *out)
{
    __attribute__((cleanup(envelope_token_wipe))) struct envelope_token t = { 0 };
    uint8_t plain[TOKEN_BYTES];
    size_t size = 0;
    if (strnlen(text, ENVELOPE_TOKEN_TEXT) >= ENVELOPE_TOKEN_TEXT) {
        return ERR_TOKEN;
    }
    if (strncmp(text, TOKEN_PREFIX, TOKEN_PREFIX_SIZE) != 0) {
        return ERR_TOKEN;
    }
    enum err e = base32_decode(text + TOKEN_PREFIX_SIZE, plain, sizeof(plain), &size);
    if (e == ERR_OK) {
        e = decode_token(plain, size, &t);
    }
    bytes_wipe(plain, sizeof(plain));
    if (e == ERR_OK) {
        *out = t;
    }
    return e;
}

/* ---- Words ---- */

void envelope_words(const uint8_t *in, size_t size, char *out)
{
    assert(size >= 2 && size <= ENVELOPE_WORDS_MAX && size % 2 == 0);
    for (size_t i = 0; i < size; i += 2) {
        const unsigned bits = (unsigned)in[i] << 8 | in[i + 1];
        *out++ = consonants[bits >> 12 & 15u];
        *out++ = vowels[bits >> 10 & 3u];
        *out++ = consonants[bits >> 6 & 15u];
        *out++ = vowels[bits >> 4 & 3u];
        *out++ = consonants[bits & 15u];
        *out++ = i + 2 < size ? '-' : '\0';
    }
}

static enum err parse_word(const char *text, unsigned *out)
{
    static const unsigned width[] = { 4, 2, 4, 2, 4 };
    unsigned bits = 0;
    for (unsigned i = 0; i < 5; i++) {
        const bool vowel = width[i] == 2;
        const int value = alphabet_index(vowel ? vowels : consonants, vowel ? 4 : 16, text[i]);
        if (value < 0) {
            return ERR_MALFORMED;
        }
        bits = bits << width[i] | (unsigned)value;
    }
    *out = bits;
    return ERR_OK;
}

enum err envelope_words_parse(const char *text, uint8_t *out, size_t size)
{
    uint8_t made[ENVELOPE_WORDS_MAX];
    assert(size >= 2 && size <= ENVELOPE_WORDS_MAX && size % 2 == 0);
    for (size_t i = 0; i < size; i += 2, text += 6) {
        unsigned bits = 0;
        TRY(parse_word(text, &bits));
        if (text[5] != (i + 2 < size ? '-' : '\0')) {
            return ERR_MALFORMED;
        }
        made[i] = (uint8_t)(bits >> 8);
        made[i + 1] = (uint8_t)bits;
    }
    memcpy(out, made, size);
    bytes_wipe(made, sizeof(made));
    return ERR_OK;
}

enum err envelope_domain_secret(char out[ENVELOPE_DOMAIN_TEXT])
{
    uint8_t generated[ENVELOPE_DOMAIN_SECRET];
    TRY(crypt_random(generated, sizeof(generated)));
    envelope_words(generated, sizeof(generated), out);
    bytes_wipe(generated, sizeof(generated));
    return ERR_OK;
}

enum err envelope_domain_secret_check(struct bytes text)
{
    REQUIRE(text.size >= ENVELOPE_DOMAIN_SECRET_MIN && text.size <= LIMIT_PASSWORD, ERR_PIN_LENGTH);
    return ERR_OK;
}
