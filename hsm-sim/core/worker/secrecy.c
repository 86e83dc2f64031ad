/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses the MACs, digests and usages that would reveal a derived key. */
#include "hsm-sim/core/worker/secrecy.h"

#include <openssl/evp.h>

#include "base/codec.h"
#include "hsm-sim/core/object/bounds.h"
#include "proto/key/derive_template.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define CIPHERS ((uint32_t)SEAL_ENCRYPT | SEAL_DECRYPT)
#define AES_BLOCK 16u
#define COUNTER 4u /* bytes of the block counter in SP 800-108 and in transit's KDF */
#define KDF_INPUT_MAX (MECH_DIGEST_MAX + LIMIT_PARAMETER + COUNTER)
_Static_assert(KDF_INPUT_MAX < LIMIT_DATA, "the module sends only longer messages in parts");

/* -- which keys are protected -- */

static bool demands_secrecy(const struct key_use *u)
{
    return (u->info->flags & SEAL_HAS_TEMPLATE) != 0 && derive_template_protects(u->opened.a);
}

/* Whether this secret key is the input of unreadable keys that `kdf` derives. Its usages and
 * mechanisms do not count, because it may have the value of a key that has others. */
static bool feeds(const struct key_use *u, uint64_t kdf)
{
    return demands_secrecy(u) && mech_takes(mech_find(kdf), mech_key_family(u->info->type));
}

static bool feeds_any(const struct key_use *u)
{
    return feeds(u, CKM_HKDF_DERIVE) || feeds(u, CKM_SP800_108_COUNTER_KDF) ||
           feeds(u, CKM_SP800_108_FEEDBACK_KDF) || feeds(u, CKM_RINGKEEP_TRANSIT_DERIVE);
}

/* Puts the key under these rules by adding the demand to its DERIVE_TEMPLATE. */
static enum err put_demand(struct derive_demand d, struct buf *attributes)
{
    BUF_SCOPED list = { 0 };
    BUF_SCOPED merged = { 0 };
    struct bytes given = { 0 };
    if (d.sensitive) {
        TRY(template_put_bool(&list, CKA_SENSITIVE, true));
    }
    if (d.unextractable) {
        TRY(template_put_bool(&list, CKA_EXTRACTABLE, false));
    }
    (void)!template_get(buf_bytes(attributes), CKA_DERIVE_TEMPLATE, &given);
    TRY(object_bounds_merge(given, buf_bytes(&list), &merged));
    return template_put(attributes, CKA_DERIVE_TEMPLATE, buf_bytes(&merged));
}

/* -- MACs -- */

/* Whether the data has a big-endian counter of first..last at this offset. */
static bool has_counter(struct bytes data, size_t offset, unsigned first, unsigned last)
{
    if (data.size < offset + COUNTER) {
        return false;
    }
    const uint8_t low = data.data[offset + COUNTER - 1];
    return bytes_all_zero(bytes_of(data.data + offset, COUNTER - 1)) && low >= first && low <= last;
}

/* In feedback mode only the first block counts, because each later input contains a secret one. */
static bool starts_like_sp800_108(const struct key_use *u, struct bytes data, size_t block)
{
    const unsigned blocks = (unsigned)((MECH_DERIVE_MAX + block - 1) / block);
    if (has_counter(data, 0, 1, blocks) && feeds(u, CKM_SP800_108_COUNTER_KDF)) {
        return true;
    }
    return (has_counter(data, 0, 1, 1) || has_counter(data, block, 1, 1)) &&
           feeds(u, CKM_SP800_108_FEEDBACK_KDF);
}

/* HKDF's first block is the HMAC of info || 01, and each later input contains a secret block. */
static bool is_hkdf_input(const struct key_use *u, struct bytes data)
{
    return data.size > 0 && data.data[data.size - 1] == 1 && feeds(u, CKM_HKDF_DERIVE);
}

/* Transit's counter KDF is the HMAC of 00000000 || context || 00000100. */
static bool is_transit_input(const struct key_use *u, struct bytes data)
{
    static const uint8_t bits[COUNTER] = { 0, 0, 1, 0 };
    return data.size > 2 * (size_t)COUNTER && has_counter(data, 0, 0, 0) &&
           bytes_equal(bytes_of(data.data + data.size - COUNTER, COUNTER),
                       bytes_of(bits, COUNTER)) &&
           feeds(u, CKM_RINGKEEP_TRANSIT_DERIVE);
}

static size_t block_of(const struct key_use *u, unsigned hash)
{
    return (size_t)EVP_MD_get_block_size(u->worker->mech.md[hash]);
}

static enum err check_hmac(const struct key_use *u, const struct mech_call *c)
{
    const unsigned hash = c->row->hash;
    if (c->continued) { /* the earlier parts are gone, so only the length can clear the message */
        const uint64_t hashed = fastkey_digest_length(u->worker->mech.digest) + c->data.size;
        REQUIRE(hashed > block_of(u, hash) + KDF_INPUT_MAX || !feeds_any(u), ERR_KEY_USAGE);
    } else if (c->data.size <= KDF_INPUT_MAX) {
        REQUIRE(!is_hkdf_input(u, c->data), ERR_KEY_USAGE);
        REQUIRE(!is_transit_input(u, c->data), ERR_KEY_USAGE);
        REQUIRE(!starts_like_sp800_108(u, c->data, hash_row(hash)->size), ERR_KEY_USAGE);
    }
    return ERR_OK;
}

enum err secrecy_check_mac(const struct key_use *u, const struct mech_call *c)
{
    if (u->info->class != SEAL_CLASS_SECRET || !demands_secrecy(u)) {
        return ERR_OK;
    }
    if (!mechanism_is_cmac(c->row->number)) {
        return check_hmac(u, c);
    }
    REQUIRE(c->continued || !starts_like_sp800_108(u, c->data, AES_BLOCK), ERR_KEY_USAGE);
    return ERR_OK;
}

enum err secrecy_check_cmac_start(const struct key_use *u, struct bytes data)
{
    REQUIRE(data.size >= AES_BLOCK + COUNTER || !feeds_any(u), ERR_KEY_USAGE);
    REQUIRE(!starts_like_sp800_108(u, data, AES_BLOCK), ERR_KEY_USAGE);
    return ERR_OK;
}

/* -- digests -- */

enum err secrecy_check_digest(const struct key_use *u, unsigned hash, uint64_t before)
{
    const struct key_info *k = u->info;
    const size_t block = block_of(u, hash);
    const bool readable = (k->flags & (SEAL_SENSITIVE | SEAL_EXTRACTABLE)) == SEAL_EXTRACTABLE;
    if (mech_key_family(k->type) != SEAL_KEY_GENERIC) {
        return ERR_OK;
    }
    /* HMAC replaces a key that is longer than a block by its hash. */
    REQUIRE(before != 0 || k->material.size <= block || (readable && !feeds_any(u)),
            ERR_KEY_INDIGESTIBLE);
    /* HKDF's extract step hashes one block of padded salt, and then the key. */
    REQUIRE(before != block ||
                !(feeds(u, CKM_HKDF_DERIVE) || feeds(u, CKM_RINGKEEP_TRANSIT_DERIVE)),
            ERR_KEY_INDIGESTIBLE);
    return ERR_OK;
}

/* -- derived keys -- */

/* A derived key may be the secret that X9.63, HKDF or Ed25519 hash into another key. It gets a list
 * of allowed mechanisms, because C_DigestKey refuses a hash that such a list lacks. */
static enum err exclude_digests(struct buf *template)
{
    uint8_t list[sizeof(uint64_t) * SEAL_MECHANISMS];
    struct byte_writer w = writer_of(list, sizeof list);
    const uint64_t type = template_u64_or_zero(buf_bytes(template), CKA_KEY_TYPE);
    struct bytes given = { 0 };
    size_t count = 0, size = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    (void)!template_get(buf_bytes(template), CKA_ALLOWED_MECHANISMS, &given);
    for (size_t at = 0; at + sizeof(uint64_t) <= given.size; at += sizeof(uint64_t)) {
        REQUIRE(hash_find(HASH_BY_DIGEST, get_u64(given.data + at)) == HASH_NONE, ERR_TEMPLATE);
    }
    if (given.size > 0) {
        return ERR_OK;
    }
    for (size_t i = 0; i < count; i++) {
        const struct mech_row *row = mech_find(rows[i].number);
        if (row != NULL && mech_takes(row, (unsigned)type)) {
            write_u64(&w, row->number);
            size += sizeof(uint64_t);
        }
    }
    return template_put(template, CKA_ALLOWED_MECHANISMS, bytes_of(list, size));
}

static bool only_extracts(const struct key_act *act)
{
    struct mechanism_hkdf p;
    return act->mechanism == CKM_HKDF_DERIVE &&
           mechanism_hkdf_parse(act->parameter, &p) == ERR_OK && !p.expand;
}

enum err secrecy_restrict_derived(const struct key_use *base,
                                  const struct key_act *act,
                                  struct buf *template)
{
    if (act->op != MECH_DERIVE || !demands_secrecy(base)) {
        return ERR_OK;
    }
    /* The extract step's result is the HMAC key that computes every key of this base and salt. */
    if (only_extracts(act)) {
        TRY(put_demand(derive_template_demand(base->opened.a), template));
    }
    if (policy_on(base->keys->session_info.policies, POLICY_DIGEST_KEY)) {
        TRY(exclude_digests(template));
    }
    return ERR_OK;
}

/* Every AES mode gives the caller chosen blocks of the cipher, and thereby any CMAC. */
static bool is_computable_with(const struct key_use *u, uint32_t usage)
{
    const struct key_info *k = u->info;
    bool has_cipher = k->mech_count == 0;
    if (k->type != SEAL_KEY_AES || (usage & CIPHERS) == 0) {
        return false;
    }
    for (unsigned i = 0; i < k->mech_count; i++) {
        const struct mech_row *row = mech_find(k->mech[i]);
        has_cipher = has_cipher || (row != NULL && row->op[MECH_ENCRYPT] != NULL);
    }
    return has_cipher && feeds_any(u);
}

bool secrecy_is_computable(const struct key_use *base)
{
    return is_computable_with(base, base->info->usage);
}

enum err secrecy_check_copy(const struct key_use *u, uint32_t before)
{
    if ((u->info->usage & SEAL_DERIVE) != 0 && is_computable_with(u, before)) {
        REQUIRE(secrecy_is_computable(u), ERR_TEMPLATE);
    }
    return ERR_OK;
}
