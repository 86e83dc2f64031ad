/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and writes the cleartext parts of a container. */
#include "proto/key/container.h"

#include <string.h>

#include "proto/blob_offsets.h"

#include "base/codec.h"

enum {
    AT_KEY_ID = 8,
    AT_NONCE = 24,
    AT_PURPOSE = 48,
    AT_NEEDED = 49,
    AT_SHARES = 50,
    AT_COUNT = 52,
    AT_OBJECT_ID = 56, /* the same offset as in a sealed object */
    AT_BODY_SIZE = 72
};
#define REPLY_OVERHEAD 288u /* per object: the seal, receipt, search tags, handle and lengths */

size_t container_front_size(unsigned shares)
{
    return CONTAINER_HEADER + (shares == 0 ? 0 : (size_t)shares * CONTAINER_SHARE + CONTAINER_TAG);
}

size_t container_size(const struct container_header *h)
{
    return container_front_size(h->shares) + h->body_size + CONTAINER_TAG;
}

void container_header_write(const struct container_header *h, uint8_t out[CONTAINER_HEADER])
{
    static const uint8_t prefix[] = { 'R', 'K', 2, 1, 3 };
    memset(out, 0, CONTAINER_HEADER);
    memcpy(out, prefix, sizeof prefix);
    memcpy(out + AT_KEY_ID, h->key_id, ID_SIZE);
    memcpy(out + AT_NONCE, h->nonce, CONTAINER_NONCE);
    out[AT_PURPOSE] = h->purpose;
    out[AT_NEEDED] = h->needed;
    out[AT_SHARES] = h->shares;
    put_u32(out + AT_COUNT, h->count);
    memcpy(out + AT_OBJECT_ID, h->object_id, ID_SIZE);
    put_u32(out + AT_BODY_SIZE, h->body_size);
}

enum err container_parse(struct bytes b, struct container_header *out)
{
    uint8_t canonical[CONTAINER_HEADER];
    if (b.size < CONTAINER_HEADER || b.size > LIMIT_BLOB) {
        if (b.size > LIMIT_BLOB) {
            return ERR_BLOB_SIZE;
        }
        return ERR_BLOB_INVALID;
    }
    memcpy(out->key_id, b.data + AT_KEY_ID, ID_SIZE);
    memcpy(out->nonce, b.data + AT_NONCE, CONTAINER_NONCE);
    out->purpose = b.data[AT_PURPOSE];
    out->needed = b.data[AT_NEEDED];
    out->shares = b.data[AT_SHARES];
    out->count = get_u32(b.data + AT_COUNT);
    memcpy(out->object_id, b.data + AT_OBJECT_ID, ID_SIZE);
    out->body_size = get_u32(b.data + AT_BODY_SIZE);
    container_header_write(out, canonical);
    const bool valid = memory_equal(b.data, canonical, sizeof canonical) &&
                       out->shares <= LIMIT_SHARES && out->needed <= out->shares &&
                       (out->needed == 0) == (out->shares == 0) && out->count >= 1 &&
                       out->count <= LIMIT_CONTAINER_OBJECTS && out->body_size <= LIMIT_BLOB &&
                       container_size(out) == b.size;
    REQUIRE(valid, ERR_BLOB_INVALID);
    return ERR_OK;
}

struct bytes container_take_stored(struct bytes *blob)
{
    if (!container_is(*blob) || blob->size < CONTAINER_HEADER) {
        return bytes_of(NULL, 0);
    }
    const uint64_t size = (uint64_t)container_front_size(blob->data[AT_SHARES]) +
                          get_u32(blob->data + AT_BODY_SIZE) + CONTAINER_TAG;
    if (size + BLOB_EMPTY_SIZE > blob->size || !memory_equal(blob->data + size, "RK\1\1\1", 5)) {
        return bytes_of(NULL, 0);
    }
    const struct bytes stored = bytes_of(blob->data + size, blob->size - (size_t)size);
    blob->size = (size_t)size;
    return stored;
}

bool container_load_add(struct container_load *load, size_t len_a, size_t len_k)
{
    const struct container_load next = { load->count + 1,
                                         load->body + CONTAINER_ENTRY + len_a + len_k,
                                         load->reply + REPLY_OVERHEAD + 2 * len_a + len_k };
    if (next.count > LIMIT_CONTAINER_OBJECTS || next.reply > LIMIT_CONTAINER_REPLY ||
        container_front_size(LIMIT_SHARES) + next.body + CONTAINER_TAG > LIMIT_BLOB) {
        return false;
    }
    *load = next;
    return true;
}

enum err container_list_add(struct buf *list, struct bytes item)
{
    uint8_t size[4];
    put_u32(size, (uint32_t)item.size);
    TRY(buf_append(list, bytes_of(size, sizeof size), LIMIT_CONTAINER_REPLY));
    return buf_append(list, item, LIMIT_CONTAINER_REPLY);
}

bool container_list_next(struct bytes *list, struct bytes *item)
{
    struct byte_reader in = reader_of(*list);
    const struct bytes next = read_span(&in, read_u32(&in));
    if (in.bad) {
        return false;
    }
    *item = next;
    *list = read_span(&in, in.left);
    return true;
}

size_t container_passwords_encode(const struct container_passwords *p,
                                  uint8_t out[CONTAINER_PASSWORDS])
{
    size_t at = 0;
    out[at++] = (uint8_t)p->needed;
    for (unsigned i = 0; i < p->count; i++) {
        out[at++] = (uint8_t)p->password[i].size;
        memcpy(out + at, p->password[i].data, p->password[i].size);
        at += p->password[i].size;
    }
    return at;
}

enum err container_passwords_decode(struct bytes b, struct container_passwords *out)
{
    if (b.size == 0) {
        return ERR_MALFORMED;
    }
    struct byte_reader in = reader_of(b);
    *out = (struct container_passwords){ .needed = read_u8(&in) };
    while (in.left > 0) {
        const struct bytes password = read_span(&in, read_u8(&in));
        REQUIRE(out->count < LIMIT_SHARES && !in.bad, ERR_MALFORMED);
        out->password[out->count++] = password;
    }
    return ERR_OK;
}

enum err container_passwords_check(const struct container_passwords *p)
{
    if (p->needed > p->count || (p->needed == 0) != (p->count == 0)) {
        return ERR_USAGE;
    }
    for (unsigned i = 0; i < p->count; i++) {
        if (p->password[i].size < LIMIT_PASSWORD_MIN) {
            return ERR_PIN_LENGTH;
        }
        for (unsigned j = 0; j < i; j++) {
            if (secret_equal(p->password[i], p->password[j])) {
                return ERR_USAGE;
            }
        }
    }
    return ERR_OK;
}
