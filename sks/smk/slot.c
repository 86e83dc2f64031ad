/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the core's state under STK (docs/internals/formats.md 1). The state alternates
 * between two files, called slots. No I/O; thread-safe. */
#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "sks/smk/smk.h"

enum err smk_state_key(const uint8_t mtk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(mtk, CRYPT_KEY), bytes_of(NULL, 0), "state",
                    bytes_of(core_id, ID_SIZE), out, CRYPT_KEY);
}

unsigned smk_slot_file(uint64_t sequence)
{
    return (unsigned)(sequence & 1);
}

enum err smk_slot_seal_with(const uint8_t stk[CRYPT_KEY],
                            const uint8_t core_id[ID_SIZE],
                            uint64_t sequence,
                            struct bytes body,
                            const uint8_t nonce[CRYPT_NONCE],
                            struct buf *out)
{
    uint8_t *at = NULL;
    assert(out->size == 0);
    if (body.size > SMK_SLOT_MAX - SMK_SLOT_OVERHEAD) {
        return ERR_TOO_LARGE;
    }
    const size_t total = SMK_SLOT_OVERHEAD + body.size;
    TRY(buf_reserve(out, total, SMK_SLOT_MAX, &at));
    struct byte_writer w = writer_of(at, SMK_SLOT_HEADER);
    blob_prefix_write(BLOB_STATE, write_reserve(&w, BLOB_PREFIX));
    write_bytes(&w, core_id, ID_SIZE);
    write_u64(&w, sequence);
    write_u32(&w, (uint32_t)body.size);
    write_zeros(&w, 4);
    write_bytes(&w, nonce, CRYPT_NONCE);
    uint8_t *sealed = at + SMK_SLOT_HEADER;
    TRY(xaes_seal_once(stk, nonce, bytes_of(at, SMK_SLOT_HEADER), body, sealed,
                       sealed + body.size));
    out->size = total;
    return ERR_OK;
}

enum err smk_slot_seal(const uint8_t stk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint64_t sequence,
                       struct bytes body,
                       struct buf *out)
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return smk_slot_seal_with(stk, core_id, sequence, body, nonce, out);
}

struct slot_header {
    uint8_t core_id[ID_SIZE];
    uint64_t sequence;
    uint64_t total; /* the size of the slot, with its header and tag */
    uint32_t reserved;
    uint8_t nonce[CRYPT_NONCE];
};

static void read_header(struct bytes slot, struct slot_header *h)
{
    struct byte_reader r = reader_of(slot);
    (void)read_span(&r, BLOB_PREFIX);
    read_bytes(&r, h->core_id, sizeof h->core_id);
    h->sequence = read_u64(&r);
    h->total = (uint64_t)SMK_SLOT_OVERHEAD + read_u32(&r);
    h->reserved = read_u32(&r);
    read_bytes(&r, h->nonce, sizeof h->nonce);
}

struct bytes smk_slot_of_file(struct bytes file)
{
    struct slot_header h;
    if (file.size < SMK_SLOT_HEADER) {
        return file;
    }
    read_header(file, &h);
    if (h.total >= SMK_SLOT_LARGE && h.total < file.size) {
        return bytes_of(file.data, (size_t)h.total);
    }
    return file;
}

static enum err parse_header(struct bytes slot, struct slot_header *h)
{
    TRY(blob_prefix_check(slot, SMK_SLOT_OVERHEAD, SMK_SLOT_MAX, BLOB_STATE));
    read_header(slot, h);
    REQUIRE(h->reserved == 0 && h->total == slot.size, ERR_MALFORMED);
    return ERR_OK;
}

enum err smk_slot_core_id(struct bytes slot, uint8_t out[ID_SIZE])
{
    struct slot_header h;
    TRY(parse_header(slot, &h));
    memcpy(out, h.core_id, ID_SIZE);
    return ERR_OK;
}

enum err smk_slot_open(struct bytes slot,
                       const uint8_t stk[CRYPT_KEY],
                       const uint8_t core_id[ID_SIZE],
                       uint64_t *sequence,
                       struct secret *body)
{
    SECRET_SCOPED plain = { 0 };
    struct slot_header h;
    TRY(parse_header(slot, &h));
    if (!id_equal(h.core_id, core_id)) {
        return ERR_WRONG_KEY;
    }
    const size_t size = slot.size - SMK_SLOT_OVERHEAD;
    TRY(secret_alloc(&plain, size));
    TRY(xaes_unseal_once(stk, h.nonce, bytes_of(slot.data, SMK_SLOT_HEADER),
                         bytes_of(slot.data + SMK_SLOT_HEADER, size),
                         slot.data + SMK_SLOT_HEADER + size, plain.data));
    *sequence = h.sequence;
    *body = secret_take(&plain);
    return ERR_OK;
}
