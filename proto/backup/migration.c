/* SPDX-License-Identifier: Apache-2.0 */
/* Signs and verifies keyring migration requests, and computes the proof of an officer's
 * approval. */
#include "proto/backup/migration.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "proto/backup/prefix.h"
#include "proto/suite.h"

#define LABEL "ringkeep/1/house"
#define TEXT (sizeof(LABEL) - 1 + MIGRATION_REQUEST_FIELDS)

_Static_assert(MIGRATION_REQUEST <= LIMIT_BACKUP_SHARE_MANIFEST, "it replaces the share manifest");

static void signed_text(const uint8_t fields[MIGRATION_REQUEST_FIELDS], uint8_t out[TEXT])
{
    memcpy(out, LABEL, sizeof(LABEL) - 1);
    memcpy(out + sizeof(LABEL) - 1, fields, MIGRATION_REQUEST_FIELDS);
}

enum err migration_request_write(const struct migration_request *q,
                                 const uint8_t id_private[32],
                                 uint8_t out[MIGRATION_REQUEST])
{
    uint8_t text[TEXT];
    memset(out, 0, MIGRATION_REQUEST);
    struct byte_writer w = writer_of(out, MIGRATION_REQUEST_FIELDS);
    write_prefix(&w, KIND_MIGRATION_REQUEST, q->hybrid);
    write_bytes(&w, q->cluster_id, ID_SIZE);
    write_bytes(&w, q->core_id, ID_SIZE);
    write_bytes(&w, q->request_id, ID_SIZE);
    write_bytes(&w, q->id_pub, 32);
    write_bytes(&w, q->ak_pub, 32);
    write_u64(&w, q->made);
    write_u64(&w, q->until);
    write_bytes(&w, q->label, LIMIT_LABEL);
    signed_text(out, text);
    return ed25519_sign(id_private, bytes_of(text, sizeof(text)), out + MIGRATION_REQUEST_FIELDS);
}

enum err migration_request_read(struct bytes in, struct migration_request *out)
{
    const uint8_t *at = in.data;
    uint8_t text[TEXT];
    struct migration_request q = { .made = 0 };
    struct byte_reader r = reader_of(in);
    const enum err prefix_error = read_prefix(&r, KIND_MIGRATION_REQUEST, &q.hybrid);
    const bool has_offer = q.hybrid && in.size == MIGRATION_REQUEST + LIMIT_KEM_OFFER;
    if (in.size != MIGRATION_REQUEST && !has_offer) {
        return ERR_MALFORMED;
    }
    TRY(prefix_error);
    read_bytes(&r, q.cluster_id, ID_SIZE);
    read_bytes(&r, q.core_id, ID_SIZE);
    read_bytes(&r, q.request_id, ID_SIZE);
    read_bytes(&r, q.id_pub, 32);
    read_bytes(&r, q.ak_pub, 32);
    q.made = read_u64(&r);
    q.until = read_u64(&r);
    read_label(&r, q.label, LIMIT_LABEL);
    if (r.bad || q.until <= q.made || q.until - q.made > LIMIT_MIGRATION_S) {
        return ERR_MALFORMED;
    }
    signed_text(at, text);
    TRY(ed25519_verify(q.id_pub, bytes_of(text, sizeof(text)), at + MIGRATION_REQUEST_FIELDS));
    if (has_offer) {
        struct suite_offer offer;
        TRY(suite_offer_read_signed(bytes_of(at + MIGRATION_REQUEST, LIMIT_KEM_OFFER), q.id_pub,
                                    &offer));
    }
    *out = q;
    return ERR_OK;
}

enum err migration_proof(const uint8_t ts[32], struct bytes data, uint8_t out[MIGRATION_PROOF])
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&data, 1, hash);
    return crypt_hk(bytes_of(ts, 32), bytes_of(NULL, 0), "house-proof",
                    bytes_of(hash, sizeof(hash)), out, MIGRATION_PROOF);
}
