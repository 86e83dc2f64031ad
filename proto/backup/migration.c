/* SPDX-License-Identifier: Apache-2.0 */
/* Signs and verifies keyring migration requests, and computes the proof of an officer's
 * approval. */
#include "proto/backup/migration.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "proto/suite.h"

#define LABEL "ringkeep/1/house"
#define TEXT (sizeof(LABEL) - 1 + MIGRATION_SAID)

_Static_assert(MIGRATION_REQUEST <= LIMIT_BACKUP_SHARE_MANIFEST,
               "it stands in the place of a sheet");

/* The prefix of sealed formats: format 1, suite 1, kind 44. */
static const uint8_t prefix[8] = { 'R', 'K', 1, 1, 44, 0, 0, 0 };

static void signed_text(const uint8_t said[MIGRATION_SAID], uint8_t out[TEXT])
{
    memcpy(out, LABEL, sizeof(LABEL) - 1);
    memcpy(out + sizeof(LABEL) - 1, said, MIGRATION_SAID);
}

enum err migration_request_write(const struct migration_request *q,
                                 const uint8_t id_private[32],
                                 uint8_t out[MIGRATION_REQUEST])
{
    uint8_t text[TEXT];
    memset(out, 0, MIGRATION_REQUEST);
    memcpy(out, prefix, sizeof(prefix));
    out[3] = q->hybrid ? 2 : 1;
    memcpy(out + 8, q->cluster_id, ID_SIZE);
    memcpy(out + 24, q->core_id, ID_SIZE);
    memcpy(out + 40, q->request_id, ID_SIZE);
    memcpy(out + 56, q->id_pub, 32);
    memcpy(out + 88, q->ak_pub, 32);
    put_u64(out + 120, q->made);
    put_u64(out + 128, q->until);
    memcpy(out + 136, q->label, LIMIT_LABEL);
    signed_text(out, text);
    return ed25519_sign(id_private, bytes_of(text, sizeof(text)), out + MIGRATION_SAID);
}

/* Whether this is zero-padded text without control characters. */
static bool is_text(const uint8_t *at, size_t size)
{
    size_t i = 0;
    while (i < size && at[i] >= 0x20 && at[i] != 0x7f) {
        i++;
    }
    return i > 0 && bytes_all_zero(bytes_of(at + i, size - i));
}

enum err migration_request_read(struct bytes in, struct migration_request *out)
{
    const uint8_t *at = in.data;
    uint8_t text[TEXT];
    struct migration_request q = { .made = 0 };
    q.hybrid = in.size >= MIGRATION_REQUEST && at[3] == 2;
    const bool has_offer = q.hybrid && in.size == MIGRATION_REQUEST + LIMIT_KEM_OFFER;
    if ((in.size != MIGRATION_REQUEST && !has_offer) || memcmp(at, prefix, 2) != 0 ||
        at[4] != prefix[4]) {
        return ERR_MALFORMED;
    }
    if (at[2] != prefix[2] || (at[3] != prefix[3] && !q.hybrid) ||
        memcmp(at + 4, prefix + 4, 4) != 0) {
        return ERR_UNSUPPORTED;
    }
    memcpy(q.cluster_id, at + 8, ID_SIZE);
    memcpy(q.core_id, at + 24, ID_SIZE);
    memcpy(q.request_id, at + 40, ID_SIZE);
    memcpy(q.id_pub, at + 56, 32);
    memcpy(q.ak_pub, at + 88, 32);
    q.made = get_u64(at + 120);
    q.until = get_u64(at + 128);
    memcpy(q.label, at + 136, LIMIT_LABEL);
    if (!is_text(at + 136, LIMIT_LABEL) || q.until <= q.made ||
        q.until - q.made > LIMIT_MIGRATION_S) {
        return ERR_MALFORMED;
    }
    signed_text(at, text);
    TRY(ed25519_verify(q.id_pub, bytes_of(text, sizeof(text)), at + MIGRATION_SAID));
    if (has_offer) {
        struct suite_offer offer;
        TRY(suite_offer_read_signed(bytes_of(at + MIGRATION_REQUEST, LIMIT_KEM_OFFER), q.id_pub,
                                    &offer));
    }
    *out = q;
    return ERR_OK;
}

enum err migration_proof(const uint8_t ts[32], struct bytes said, uint8_t out[MIGRATION_PROOF])
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&said, 1, hash);
    return crypt_hk(bytes_of(ts, 32), bytes_of(NULL, 0), "house-proof",
                    bytes_of(hash, sizeof(hash)), out, MIGRATION_PROOF);
}
