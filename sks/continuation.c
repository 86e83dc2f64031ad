/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the state of multi-part operations. Pure functions, except for generating the
 * nonce. */
#include "sks/continuation.h"

#include <string.h>

enum {
    AT_SMK = 8,
    AT_KEYRING = 24,
    AT_OBJECT = 40,
    AT_MECHANISM = 56,
    AT_OPERATION = 64,
    AT_ZERO,
    AT_NONCE = 72
};
/* Offsets in the derivation context of the continuation key. */
enum {
    CTX_KEYRING = 16,
    CTX_KK = 32,
    CTX_FAMILY = 48,
    CTX_SPKI = 64,
    CTX_EPOCH = 96,
    CTX_ROLE = 104,
    CTX_SIZE
};

enum err continuation_key(const struct ticket *t,
                          const uint8_t ks[CRYPT_KEY],
                          const uint8_t smk_id[ID_SIZE],
                          uint8_t out[CRYPT_KEY])
{
    const bool keyed = t->role != 0 && (t->flags & TICKET_NO_KK) == 0;
    const struct bytes share = bytes_of(ks, CRYPT_KEY), kk = bytes_of(t->kk, CRYPT_KEY);
    uint8_t ctx[CTX_SIZE];
    memcpy(ctx, smk_id, ID_SIZE);
    memcpy(ctx + CTX_KEYRING, t->keyring_id, ID_SIZE);
    memcpy(ctx + CTX_KK, t->kk_id, ID_SIZE);
    memcpy(ctx + CTX_FAMILY, t->family, ID_SIZE);
    memcpy(ctx + CTX_SPKI, t->client_spki, sizeof t->client_spki);
    put_u64(ctx + CTX_EPOCH, t->epoch);
    ctx[CTX_ROLE] = t->role;
    return crypt_hk(keyed ? kk : share, keyed ? share : bytes_of(NULL, 0), "continuation",
                    bytes_of(ctx, sizeof ctx), out, CRYPT_KEY);
}

enum err continuation_seal_with(struct xaes *ck,
                                const struct continuation *c,
                                const uint8_t state[CONTINUATION_STATE],
                                const uint8_t nonce[CRYPT_NONCE],
                                uint8_t out[CONTINUATION_SIZE])
{
    uint8_t *sealed = out + CONTINUATION_HEADER;
    memset(out, 0, CONTINUATION_HEADER);
    blob_prefix_write(BLOB_CONTINUATION, out);
    memcpy(out + AT_SMK, c->smk_id, ID_SIZE);
    memcpy(out + AT_KEYRING, c->keyring_id, ID_SIZE);
    memcpy(out + AT_OBJECT, c->object_id, ID_SIZE);
    put_u64(out + AT_MECHANISM, c->mechanism);
    out[AT_OPERATION] = c->operation;
    memcpy(out + AT_NONCE, nonce, CRYPT_NONCE);
    return xaes_seal(ck, nonce, bytes_of(out, CONTINUATION_HEADER),
                     bytes_of(state, CONTINUATION_STATE), sealed, sealed + CONTINUATION_STATE);
}

enum err continuation_seal(struct xaes *ck,
                           const struct continuation *c,
                           const uint8_t state[CONTINUATION_STATE],
                           uint8_t out[CONTINUATION_SIZE])
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof nonce));
    return continuation_seal_with(ck, c, state, nonce, out);
}

enum err continuation_parse(struct bytes sealed, struct continuation *out)
{
    struct continuation c = { 0 };
    const uint8_t *at = sealed.data;
    TRY(blob_prefix_check(sealed, CONTINUATION_SIZE, CONTINUATION_SIZE, BLOB_CONTINUATION));
    memcpy(c.smk_id, at + AT_SMK, ID_SIZE);
    memcpy(c.keyring_id, at + AT_KEYRING, ID_SIZE);
    memcpy(c.object_id, at + AT_OBJECT, ID_SIZE);
    c.mechanism = get_u64(at + AT_MECHANISM);
    c.operation = at[AT_OPERATION];
    const bool digest = c.operation == CONTINUATION_DIGEST;
    if (!bytes_all_zero(bytes_of(at + AT_ZERO, AT_NONCE - AT_ZERO)) ||
        c.operation < CONTINUATION_SIGN || c.operation > CONTINUATION_DECRYPT_SEGMENT ||
        bytes_all_zero(bytes_of(c.object_id, ID_SIZE)) != digest) {
        return ERR_MALFORMED;
    }
    *out = c;
    return ERR_OK;
}

static enum err compare(const struct continuation *c, const struct continuation *wanted)
{
    if (!id_equal(c->smk_id, wanted->smk_id) || !id_equal(c->keyring_id, wanted->keyring_id)) {
        return ERR_WRONG_KEY;
    }
    const bool same = c->operation == wanted->operation && c->mechanism == wanted->mechanism &&
                      id_equal(c->object_id, wanted->object_id);
    REQUIRE(same, ERR_REFUSED);
    return ERR_OK;
}

enum err continuation_open(struct xaes *ck,
                           const struct continuation *wanted,
                           struct bytes sealed,
                           uint8_t state[CONTINUATION_STATE])
{
    struct continuation c;
    const uint8_t *at = sealed.data;
    TRY(continuation_parse(sealed, &c));
    TRY(compare(&c, wanted));
    return xaes_unseal(ck, at + AT_NONCE, bytes_of(at, CONTINUATION_HEADER),
                       bytes_of(at + CONTINUATION_HEADER, CONTINUATION_STATE),
                       at + CONTINUATION_HEADER + CONTINUATION_STATE, state);
}
