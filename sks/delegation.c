/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens delegation tokens. Pure functions on top of base/crypt; thread-safe.
 *
 * A token's text is "rkl_" and the Base64 of 168 bytes, in the notation of
 * docs/internals/formats.md:
 *
 *   0 H(24)   8 tk_id 16   24 cluster_id 16   40 nonce 24   64 XA(TK, nonce, these 64) of:
 *     0 u8 role (3 PO, 4 CO), 7 zero   8 u64 issued   16 u64 expires   24 account 32
 *    56 salt of the officer's row 32
 *
 * The core checks account, time and salt. Changing the officer's password changes the salt, and
 * so revokes the token. `account` is SHA-256("ringkeep/1/holder" || instance id || name) with
 * the first byte's top bit set. For root, and for accounts that predate cluster version 5,
 * `account` is the zero-padded name. An envelope that sets a password under the token carries
 * the token's SHA-256 as ts. */
#include "sks/delegation.h"

#include <string.h>

#include "base/codec.h"
#include "sks/record.h"
#include "sks/smk/smk.h"

_Static_assert(DELEGATION_SIZE == DELEGATION_HEADER + DELEGATION_SEALED + BLOB_TAG,
               "header, sealed part, tag");

static enum err check_content(const struct delegation *l)
{
    const bool officer = l->role == RECORD_PO || l->role == RECORD_CO;
    REQUIRE(officer && l->issued < l->expires && l->account[0] != 0, ERR_BAD_CONTENT);
    return ERR_OK;
}

enum err delegation_seal_with(const struct delegation *l,
                              const uint8_t tk[CRYPT_KEY],
                              const uint8_t nonce[CRYPT_NONCE],
                              uint8_t out[DELEGATION_SIZE])
{
    uint8_t plain[DELEGATION_SEALED];
    TRY(check_content(l));
    struct byte_writer w = writer_of(out, DELEGATION_HEADER);
    blob_prefix_write(BLOB_DELEGATION, write_reserve(&w, BLOB_PREFIX));
    TRY(smk_tk_id(tk, write_reserve(&w, ID_SIZE)));
    write_bytes(&w, l->cluster_id, sizeof l->cluster_id);
    write_bytes(&w, nonce, CRYPT_NONCE);
    w = writer_of(plain, sizeof plain);
    write_u8(&w, l->role);
    write_zeros(&w, 7);
    write_u64(&w, l->issued);
    write_u64(&w, l->expires);
    write_bytes(&w, l->account, sizeof l->account);
    write_bytes(&w, l->salt, sizeof l->salt);
    return xaes_seal_once(tk, nonce, bytes_of(out, DELEGATION_HEADER),
                          bytes_of(plain, sizeof plain), out + DELEGATION_HEADER,
                          out + DELEGATION_HEADER + DELEGATION_SEALED);
}

enum err delegation_seal(const struct delegation *l,
                         const uint8_t tk[CRYPT_KEY],
                         uint8_t out[DELEGATION_SIZE])
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof nonce));
    return delegation_seal_with(l, tk, nonce, out);
}

static enum err decode(const uint8_t plain[DELEGATION_SEALED], struct delegation *l)
{
    struct byte_reader r = reader_of(bytes_of(plain, DELEGATION_SEALED));
    l->role = read_u8(&r);
    read_zeros(&r, 7);
    l->issued = read_u64(&r);
    l->expires = read_u64(&r);
    read_bytes(&r, l->account, sizeof l->account);
    read_bytes(&r, l->salt, sizeof l->salt);
    REQUIRE(reader_done(&r), ERR_BAD_CONTENT);
    return check_content(l);
}

enum err delegation_open(struct bytes sealed,
                         const uint8_t tk[CRYPT_KEY],
                         const uint8_t cluster_id[ID_SIZE],
                         struct delegation *out)
{
    uint8_t copy[DELEGATION_SIZE], plain[DELEGATION_SEALED], tk_id[ID_SIZE];
    struct delegation l = { 0 };
    TRY(blob_prefix_check(sealed, DELEGATION_SIZE, DELEGATION_SIZE, BLOB_DELEGATION));
    memcpy(copy, sealed.data, sizeof copy);
    TRY(smk_tk_id(tk, tk_id));
    struct byte_reader r = reader_of(bytes_of(copy, DELEGATION_HEADER));
    (void)read_span(&r, BLOB_PREFIX);
    const struct bytes sealed_under = read_span(&r, ID_SIZE);
    read_bytes(&r, l.cluster_id, sizeof l.cluster_id);
    const struct bytes nonce = read_span(&r, CRYPT_NONCE);
    if (!id_equal(sealed_under.data, tk_id) || !id_equal(l.cluster_id, cluster_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(xaes_unseal_once(tk, nonce.data, bytes_of(copy, DELEGATION_HEADER),
                         bytes_of(copy + DELEGATION_HEADER, DELEGATION_SEALED),
                         copy + DELEGATION_HEADER + DELEGATION_SEALED, plain));
    TRY(decode(plain, &l));
    *out = l;
    return ERR_OK;
}
