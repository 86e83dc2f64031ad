/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the requests, replies and attributes of a Secure Trusted Channel.
 *
 * All messages use AES-256-GCM, and end with the GCM tag. Integers are little-endian.
 *
 *   Request     cleartext   the head: u16 operation, u16 slot, u32 sequence
 *               nonce       the head, 4 zero bytes
 *               plaintext   u64 mechanism, u64 number, request id 16, u8 shown, u8 objects,
 *                           sections
 *   Reply       cleartext   nonce 12
 *               associated  the request's head
 *               plaintext   u32 error, u64 number, sections
 *   Attributes  cleartext   nonce 12
 *               associated  object id
 *               plaintext   u64 generation, u8 private, attributes
 *
 * An Attributes message is encrypted with the reply key. Each worker counts its nonces up from a
 * random value that it replaces every second.
 *
 * Sections are encoded as eight u32 kind << 24 | size, followed by their contents. A reply's
 * section is STC_HASH if the daemon must store it, and otherwise STC_VALUE. The request's bit
 * mask `shown` selects the former. `objects` counts the sealed objects in the reply, each of
 * which gets its own Attributes message. */
#include "proto/stc/message.h"

#include <string.h>

#include "base/codec.h"
#include "base/crypt/digest.h"

#define REQUEST_FIXED 34u
#define REPLY_FIXED 12u
#define OBJECT_FIXED 9u
#define TABLE ((size_t)4 * CORE_SECTIONS)
#define KIND_SHIFT 24u

_Static_assert(LIMIT_FRAME_CLIENT < 1u << KIND_SHIFT, "a size leaves space for the kind");
_Static_assert(STC_HEAD != ID_SIZE, "replies and attributes differ in their associated data");

bool stc_window_take(struct stc_window *w, uint64_t slot, uint64_t sequence)
{
    if (slot >= STC_SLOTS || sequence > UINT32_MAX || sequence <= w->seen[slot]) {
        return false;
    }
    w->seen[slot] = (uint32_t)sequence;
    return true;
}

bool stc_is_hash_of(const struct stc_sections *s, unsigned i, struct bytes value)
{
    uint8_t hash[DIGEST_SIZE];
    if (s->kind[i] != STC_HASH) {
        return false;
    }
    digest_sha256(&value, 1, hash);
    return bytes_equal(s->value[i], bytes_of(hash, sizeof hash));
}

static void put_head(const struct stc_head *h, uint8_t *out)
{
    struct byte_writer w = writer_of(out, STC_HEAD);
    write_u16(&w, h->command);
    write_u16(&w, h->slot);
    write_u32(&w, h->sequence);
}

static size_t sections_size(const struct stc_sections *s)
{
    size_t size = TABLE;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        size += s->value[i].size;
    }
    return size;
}

static void write_sections(struct byte_writer *w, const struct stc_sections *s)
{
    for (size_t i = 0; i < CORE_SECTIONS; i++) {
        write_u32(w, (uint32_t)s->kind[i] << KIND_SHIFT | (uint32_t)s->value[i].size);
    }
    for (size_t i = 0; i < CORE_SECTIONS; i++) {
        write_span(w, s->value[i]);
    }
}

/* Reads the section table and the values, which must end the input. */
static enum err read_sections(struct byte_reader *in, struct stc_sections *out)
{
    static const size_t sizes[STC_DAEMON + 1] = {
        [STC_HASH] = DIGEST_SIZE, [STC_OBJECT] = STC_OBJECT_SIZE
    };
    struct byte_reader table = reader_of(read_span(in, TABLE));
    for (size_t i = 0; i < CORE_SECTIONS; i++) {
        const uint32_t entry = read_u32(&table), kind = entry >> KIND_SHIFT;
        const size_t size = entry & ((1u << KIND_SHIFT) - 1);
        if (kind > STC_DAEMON || (kind != STC_VALUE && size != sizes[kind])) {
            return ERR_MALFORMED;
        }
        out->kind[i] = (uint8_t)kind;
        out->value[i] = read_span(in, size);
    }
    REQUIRE(reader_done(in), ERR_MALFORMED);
    return ERR_OK;
}

/* -- requests, whose header is authenticated by serving as the nonce -- */

enum err stc_request_seal(struct aead *key, const struct stc_request *r, struct buf *out)
{
    uint8_t nonce[AEAD_NONCE] = { 0 }, *at = NULL;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        REQUIRE(r->in.value[i].size <= LIMIT_FRAME_CLIENT, ERR_TOO_LARGE);
    }
    const size_t size = REQUEST_FIXED + sections_size(&r->in);
    out->size = 0;
    TRY(buf_reserve(out, STC_HEAD + size + CRYPT_TAG, LIMIT_FRAME_CLIENT, &at));
    put_head(&r->head, nonce);
    put_head(&r->head, at);
    at += STC_HEAD;
    struct byte_writer w = writer_of(at, size);
    write_u64(&w, r->mechanism);
    write_u64(&w, r->number);
    write_bytes(&w, r->request_id, sizeof r->request_id);
    write_u8(&w, r->shown);
    write_u8(&w, r->objects);
    write_sections(&w, &r->in);
    TRY(aead_seal(key, nonce, bytes_of(NULL, 0), at, size));
    out->size = STC_HEAD + size + CRYPT_TAG;
    return ERR_OK;
}

enum err stc_request_open(struct aead *key, uint8_t *sealed, size_t size, struct stc_request *out)
{
    uint8_t nonce[AEAD_NONCE] = { 0 };
    if (size < STC_HEAD + REQUEST_FIXED + TABLE + CRYPT_TAG) {
        return ERR_MALFORMED;
    }
    uint8_t *at = sealed + STC_HEAD;
    size -= STC_HEAD + CRYPT_TAG;
    memcpy(nonce, sealed, STC_HEAD);
    TRY(aead_unseal(key, nonce, bytes_of(NULL, 0), at, size));
    struct byte_reader in = reader_of(bytes_of(sealed, STC_HEAD + size));
    out->head.command = read_u16(&in);
    out->head.slot = read_u16(&in);
    out->head.sequence = read_u32(&in);
    out->mechanism = read_u64(&in);
    out->number = read_u64(&in);
    read_bytes(&in, out->request_id, sizeof out->request_id);
    out->shown = read_u8(&in);
    out->objects = read_u8(&in);
    if (out->objects > CORE_SECTIONS / 2) {
        return ERR_MALFORMED;
    }
    return read_sections(&in, &out->in);
}

/* -- replies -------------------------------------------------------------------------------- */

size_t stc_reply_size(const struct stc_reply *r)
{
    return AEAD_NONCE + REPLY_FIXED + sections_size(&r->out) + CRYPT_TAG;
}

enum err stc_reply_seal(struct aead *key,
                        const struct stc_head *to,
                        const struct stc_reply *r,
                        uint8_t *out)
{
    uint8_t head[STC_HEAD], *at = out + AEAD_NONCE;
    put_head(to, head);
    const size_t size = REPLY_FIXED + sections_size(&r->out);
    struct byte_writer w = writer_of(at, size);
    write_u32(&w, (uint32_t)r->error);
    write_u64(&w, r->number);
    write_sections(&w, &r->out);
    return aead_seal(key, out, bytes_of(head, sizeof head), at, size);
}

enum err stc_reply_open(struct aead *key,
                        const struct stc_head *to,
                        uint8_t *sealed,
                        size_t size,
                        struct stc_reply *out)
{
    uint8_t head[STC_HEAD];
    if (size < STC_REPLY_OVERHEAD) {
        return ERR_MALFORMED;
    }
    uint8_t *at = sealed + AEAD_NONCE;
    size -= AEAD_NONCE + CRYPT_TAG;
    put_head(to, head);
    TRY(aead_unseal(key, sealed, bytes_of(head, sizeof head), at, size));
    struct byte_reader in = reader_of(bytes_of(at, size));
    out->error = err_from_wire(read_u32(&in));
    out->number = read_u64(&in);
    return read_sections(&in, &out->out);
}

/* -- attributes ----------------------------------------------------------------------------- */

enum err stc_object_seal(struct aead *key,
                         const uint8_t id[ID_SIZE],
                         const struct stc_object *o,
                         uint8_t *out)
{
    uint8_t *at = out + AEAD_NONCE;
    const size_t size = OBJECT_FIXED + o->attributes.size;
    struct byte_writer w = writer_of(at, size);
    write_u64(&w, o->generation);
    write_u8(&w, o->is_private);
    write_span(&w, o->attributes);
    return aead_seal(key, out, bytes_of(id, ID_SIZE), at, size);
}

enum err stc_object_open(struct aead *key,
                         const uint8_t id[ID_SIZE],
                         uint8_t *sealed,
                         size_t size,
                         struct stc_object *out)
{
    if (size < STC_OBJECT_OVERHEAD) {
        return ERR_MALFORMED;
    }
    uint8_t *at = sealed + AEAD_NONCE;
    size -= AEAD_NONCE + CRYPT_TAG;
    TRY(aead_unseal(key, sealed, bytes_of(id, ID_SIZE), at, size));
    struct byte_reader in = reader_of(bytes_of(at, size));
    out->generation = read_u64(&in);
    out->is_private = read_u8(&in) != 0;
    out->attributes = read_span(&in, in.left);
    return ERR_OK;
}
