/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the audit log's metadata slots. They use the frame of the core's state, under
 * another key.
 *
 * Body, little-endian: u32 form 2, u32 choice, log id 16, key 32, u64 from, u64 to, u64 seals, u64
 * sealed, u64 lost, u32 size and SHA-256 of the last batch, root of the last seal 32, u32 heads,
 * then the tree of all records and one tree from each head on: u64 from, u64 count, u8 nodes, nodes
 * {u8 level, hash 32}, and last u64 generation and the auditor key 32 (struct audit_shared). Form
 * 1, which is only read, lacks those two. The highest bit of the choice is `raised`. */
#include "hsm-sim/core/audit/slot.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "sks/smk/smk.h"

#define FORM 1u
#define FORM_SHARED 2u
#define RAISED 0x80000000u
#define SHARED 40u
#define TREE (17u + AUDIT_NODES * (1u + AUDIT_HASH))
#define FIXED 168u
#define AT_BODY_SIZE 32u /* in the header that smk_slot_seal writes */
_Static_assert(FIXED + SHARED + 17u + AUDIT_PEAKS * 33u + AUDIT_HEADS * TREE + SMK_SLOT_OVERHEAD <
                   AUDIT_SLOT,
               "a slot has room for all");

static enum err slot_key(const uint8_t mtk[32], const uint8_t core[ID_SIZE], uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(mtk, 32), bytes_of(NULL, 0), "audit", bytes_of(core, ID_SIZE), out,
                    CRYPT_KEY);
}

static void write_tree(struct byte_writer *w, const struct audit_tree *t)
{
    write_u64(w, t->from);
    write_u64(w, t->count);
    write_u8(w, (uint8_t)t->used);
    for (unsigned i = 0; i < t->used; i++) {
        write_u8(w, t->level[i]);
        write_bytes(w, t->node[i], AUDIT_HASH);
    }
}

static enum err read_tree(struct byte_reader *in, struct audit_tree *out)
{
    out->from = read_u64(in);
    out->count = read_u64(in);
    const unsigned used = read_u8(in);
    REQUIRE(used <= AUDIT_NODES, ERR_CORRUPT);
    out->used = used;
    for (unsigned i = 0; i < used; i++) {
        out->level[i] = read_u8(in);
        read_bytes(in, out->node[i], AUDIT_HASH);
    }
    return ERR_OK;
}

static size_t encode(const struct audit_slot *s, uint8_t *out)
{
    struct byte_writer w = writer_of(out, AUDIT_SLOT);
    write_u32(&w, FORM_SHARED);
    write_u32(&w, s->choice | (s->raised ? RAISED : 0));
    write_bytes(&w, s->log, sizeof s->log);
    write_bytes(&w, s->key, sizeof s->key);
    write_u64(&w, s->from);
    write_u64(&w, s->to);
    write_u64(&w, s->seals);
    write_u64(&w, s->sealed);
    write_u64(&w, s->lost);
    write_u32(&w, s->last_size);
    write_bytes(&w, s->last_hash, sizeof s->last_hash);
    write_bytes(&w, s->root, sizeof s->root);
    write_u32(&w, s->heads);
    write_tree(&w, &s->tree);
    for (unsigned i = 0; i < s->heads; i++) {
        write_tree(&w, &s->since[i]);
    }
    write_u64(&w, s->shared.generation);
    write_bytes(&w, s->shared.auditor_key, sizeof s->shared.auditor_key);
    return AUDIT_SLOT - w.left;
}

static enum err decode(struct bytes b, struct audit_slot *s)
{
    struct byte_reader in = reader_of(b);
    const uint32_t form = read_u32(&in);
    REQUIRE(form == FORM || form == FORM_SHARED, ERR_CORRUPT);
    s->choice = read_u32(&in);
    s->raised = (s->choice & RAISED) != 0;
    s->choice &= ~RAISED;
    read_bytes(&in, s->log, sizeof s->log);
    read_bytes(&in, s->key, sizeof s->key);
    s->from = read_u64(&in);
    s->to = read_u64(&in);
    s->seals = read_u64(&in);
    s->sealed = read_u64(&in);
    s->lost = read_u64(&in);
    s->last_size = read_u32(&in);
    read_bytes(&in, s->last_hash, sizeof s->last_hash);
    read_bytes(&in, s->root, sizeof s->root);
    s->heads = read_u32(&in);
    if (s->heads == 0 || s->heads > AUDIT_HEADS || s->from > s->to) {
        return ERR_CORRUPT;
    }
    TRY(read_tree(&in, &s->tree));
    for (unsigned i = 0; i < s->heads; i++) {
        TRY(read_tree(&in, &s->since[i]));
    }
    if (form == FORM_SHARED) {
        s->shared.generation = read_u64(&in);
        read_bytes(&in, s->shared.auditor_key, sizeof s->shared.auditor_key);
    }
    REQUIRE(reader_done(&in), ERR_CORRUPT);
    return ERR_OK;
}

enum err audit_slot_seal(const struct audit_slot *s, const uint8_t mtk[32], uint8_t out[AUDIT_SLOT])
{
    SECRET_SCOPED body = { 0 };
    BUF_SCOPED slot = { 0 };
    uint8_t key[CRYPT_KEY];
    TRY(secret_alloc(&body, AUDIT_SLOT));
    const size_t size = encode(s, body.data);
    TRY(slot_key(mtk, s->core, key));
    const enum err e = smk_slot_seal(key, s->core, s->sequence, bytes_of(body.data, size), &slot);
    bytes_wipe(key, sizeof key);
    TRY(e);
    assert(slot.size <= AUDIT_SLOT);
    memset(out, 0, AUDIT_SLOT);
    memcpy(out, slot.data, slot.size);
    return ERR_OK;
}

enum err audit_slot_open(const uint8_t in[AUDIT_SLOT],
                         const uint8_t mtk[32],
                         struct audit_slot *out)
{
    SECRET_SCOPED body = { 0 };
    uint8_t key[CRYPT_KEY];
    const size_t size = (size_t)SMK_SLOT_OVERHEAD + get_u32(in + AT_BODY_SIZE);
    if (size > AUDIT_SLOT) {
        return ERR_MALFORMED;
    }
    const struct bytes slot = bytes_of(in, size);
    memset(out, 0, sizeof *out);
    TRY(smk_slot_core_id(slot, out->core));
    TRY(slot_key(mtk, out->core, key));
    const enum err e = smk_slot_open(slot, key, out->core, &out->sequence, &body);
    bytes_wipe(key, sizeof key);
    TRY(e);
    return decode(secret_bytes(&body), out);
}
