/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the audit log's metadata slots. They use the frame of the core's state, under
 * another key.
 *
 * Body, little-endian: u32 form 1, u32 choice, log id 16, key 32, u64 from, u64 to, u64 seals, u64
 * sealed, u64 lost, u32 size and SHA-256 of the last batch, root of the last seal 32, u32 heads,
 * then the tree of all records and one tree from each head on: u64 from, u64 count, u8 nodes, nodes
 * {u8 level, hash 32}. Form 2 appends u64 generation and the auditor key 32 (struct
 * audit_shared). */
#include "hsm-sim/core/audit/slot.h"

#include <assert.h>
#include <string.h>

#include "sks/smk/smk.h"

#define FORM 1u
#define FORM_SHARED 2u
#define SHARED 40u
#define TREE (17u + AUDIT_NODES * (1u + AUDIT_HASH))
#define FIXED 168u
_Static_assert(FIXED + SHARED + 17u + AUDIT_PEAKS * 33u + AUDIT_HEADS * TREE + SMK_SLOT_OVERHEAD <
                   AUDIT_SLOT,
               "a slot has room for all");

static enum err slot_key(const uint8_t mtk[32], const uint8_t core[ID_SIZE], uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(mtk, 32), bytes_of(NULL, 0), "audit", bytes_of(core, ID_SIZE), out,
                    CRYPT_KEY);
}

static uint8_t *put_tree(uint8_t *at, const struct audit_tree *t)
{
    put_u64(at, t->from);
    put_u64(at + 8, t->count);
    at[16] = (uint8_t)t->used;
    at += 17;
    for (unsigned i = 0; i < t->used; i++) {
        *at++ = t->level[i];
        memcpy(at, t->node[i], AUDIT_HASH);
        at += AUDIT_HASH;
    }
    return at;
}

/* Decodes a tree. Returns the position after it, or NULL if the input is invalid. */
static const uint8_t *get_tree(const uint8_t *at, const uint8_t *end, struct audit_tree *out)
{
    if (at == NULL || end - at < 17 || at[16] > AUDIT_NODES ||
        (size_t)(end - at) < 17 + at[16] * (size_t)33) {
        return NULL;
    }
    out->from = get_u64(at);
    out->count = get_u64(at + 8);
    out->used = at[16];
    at += 17;
    for (unsigned i = 0; i < out->used; i++) {
        out->level[i] = *at++;
        memcpy(out->node[i], at, AUDIT_HASH);
        at += AUDIT_HASH;
    }
    return at;
}

static size_t encode(const struct audit_slot *s, uint8_t *out)
{
    put_u32(out, s->stores_shared ? FORM_SHARED : FORM);
    put_u32(out + 4, s->choice);
    memcpy(out + 8, s->log, ID_SIZE);
    memcpy(out + 24, s->key, sizeof s->key);
    put_u64(out + 56, s->from);
    put_u64(out + 64, s->to);
    put_u64(out + 72, s->seals);
    put_u64(out + 80, s->sealed);
    put_u64(out + 88, s->lost);
    put_u32(out + 96, s->last_size);
    memcpy(out + 100, s->last_hash, AUDIT_HASH);
    memcpy(out + 132, s->root, AUDIT_HASH);
    put_u32(out + 164, s->heads);
    uint8_t *at = put_tree(out + FIXED, &s->tree);
    for (unsigned i = 0; i < s->heads; i++) {
        at = put_tree(at, &s->since[i]);
    }
    if (s->stores_shared) {
        put_u64(at, s->shared.generation);
        memcpy(at + 8, s->shared.auditor_key, sizeof s->shared.auditor_key);
        at += SHARED;
    }
    return (size_t)(at - out);
}

static enum err decode(struct bytes b, struct audit_slot *s)
{
    const uint8_t *in = b.data, *end = b.data + b.size;
    if (b.size < FIXED || (get_u32(in) != FORM && get_u32(in) != FORM_SHARED)) {
        return ERR_CORRUPT;
    }
    s->choice = get_u32(in + 4);
    memcpy(s->log, in + 8, ID_SIZE);
    memcpy(s->key, in + 24, sizeof s->key);
    s->from = get_u64(in + 56);
    s->to = get_u64(in + 64);
    s->seals = get_u64(in + 72);
    s->sealed = get_u64(in + 80);
    s->lost = get_u64(in + 88);
    s->last_size = get_u32(in + 96);
    memcpy(s->last_hash, in + 100, AUDIT_HASH);
    memcpy(s->root, in + 132, AUDIT_HASH);
    s->heads = get_u32(in + 164);
    if (s->heads == 0 || s->heads > AUDIT_HEADS || s->from > s->to) {
        return ERR_CORRUPT;
    }
    const uint8_t *at = get_tree(in + FIXED, end, &s->tree);
    for (unsigned i = 0; i < s->heads; i++) {
        at = get_tree(at, end, &s->since[i]);
    }
    s->stores_shared = get_u32(in) == FORM_SHARED;
    if (s->stores_shared) {
        if (at == NULL || end - at != SHARED) {
            return ERR_CORRUPT;
        }
        s->shared.generation = get_u64(at);
        memcpy(s->shared.auditor_key, at + 8, sizeof s->shared.auditor_key);
        at += SHARED;
    }
    REQUIRE(at == end, ERR_CORRUPT);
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
    const size_t size = (size_t)SMK_SLOT_OVERHEAD + get_u32(in + 32);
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
