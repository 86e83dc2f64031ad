/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens delegation tokens. Pure functions on top of base/crypt; thread-safe. */
#include "sks/delegation.h"

#include <string.h>

#include "sks/record.h"
#include "sks/smk/smk.h"

_Static_assert(DELEGATION_SIZE == DELEGATION_HEADER + DELEGATION_SEALED + BLOB_TAG,
               "header, sealed part, tag");

/* Offsets in the header, and then in the sealed part. */
enum { AT_TK_ID = 8, AT_CLUSTER = 24, AT_NONCE = 40 };
enum { AT_ISSUED = 8, AT_EXPIRES = 16, AT_ACCOUNT = 24, AT_SALT = 56 };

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
    uint8_t plain[DELEGATION_SEALED] = { l->role };
    TRY(check_content(l));
    blob_prefix_write(BLOB_DELEGATION, out);
    TRY(smk_tk_id(tk, out + AT_TK_ID));
    memcpy(out + AT_CLUSTER, l->cluster_id, ID_SIZE);
    memcpy(out + AT_NONCE, nonce, CRYPT_NONCE);
    put_u64(plain + AT_ISSUED, l->issued);
    put_u64(plain + AT_EXPIRES, l->expires);
    memcpy(plain + AT_ACCOUNT, l->account, sizeof l->account);
    memcpy(plain + AT_SALT, l->salt, sizeof l->salt);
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
    l->role = plain[0];
    l->issued = get_u64(plain + AT_ISSUED);
    l->expires = get_u64(plain + AT_EXPIRES);
    memcpy(l->account, plain + AT_ACCOUNT, sizeof l->account);
    memcpy(l->salt, plain + AT_SALT, sizeof l->salt);
    REQUIRE(bytes_all_zero(bytes_of(plain + 1, 7)), ERR_BAD_CONTENT);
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
    if (!id_equal(copy + AT_TK_ID, tk_id) || !id_equal(copy + AT_CLUSTER, cluster_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(xaes_unseal_once(tk, copy + AT_NONCE, bytes_of(copy, DELEGATION_HEADER),
                         bytes_of(copy + DELEGATION_HEADER, DELEGATION_SEALED),
                         copy + DELEGATION_HEADER + DELEGATION_SEALED, plain));
    memcpy(l.cluster_id, cluster_id, ID_SIZE);
    TRY(decode(plain, &l));
    *out = l;
    return ERR_OK;
}
