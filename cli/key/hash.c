/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the CLI hash a file itself and send the core only the digest. */
#include "cli/key/hash.h"

#include <unistd.h>

#include "base/file.h"
#include "base/os/command.h"
#include "proto/key/pkcs11_numbers.h"

#define INPUT_MAX 128u

bool key_hash_find(uint64_t mechanism, struct key_hash *out)
{
    const struct mechanism_row *row = mechanism_find(mechanism);
    if (row == NULL || row->hash == HASH_NONE || row->result != RESULT_KEY) {
        return false; /* a MAC, or a mechanism that does not hash */
    }
    out->hash = hash_row(row->hash);
    switch (row->key_type[0]) {
        case CKK_EC: out->raw = CKM_ECDSA; break;
        case CKK_ML_DSA: out->raw = CKM_HASH_ML_DSA; break;
        case CKK_SLH_DSA: out->raw = CKM_HASH_SLH_DSA; break;
        default:
            out->raw = row->parameter == PARAMETER_pss ? CKM_RSA_PKCS_PSS : CKM_RSA_PKCS;
            break;
    }
    return true;
}

enum err key_hash_input(const struct key_hash *h, const uint8_t *digest, struct buf *out)
{
    if (h->raw == CKM_RSA_PKCS) {
        TRY(buf_append(out, bytes_of(h->hash->prefix, h->hash->prefix_size), INPUT_MAX));
    }
    return buf_append(out, bytes_of(digest, h->hash->size), INPUT_MAX);
}

enum err key_hash_parameter(const struct key_hash *h, bool digested, struct buf *out)
{
    const uint64_t hash = h->hash->number[HASH_BY_DIGEST];
    const struct mechanism_pss pss = { hash, h->hash->number[HASH_BY_MGF], h->hash->size };
    const struct mechanism_hash_signing over = { .hedge = CKH_HEDGE_PREFERRED, .hash = hash };
    buf_clear(out);
    if (digested && (h->raw == CKM_HASH_ML_DSA || h->raw == CKM_HASH_SLH_DSA)) {
        return mechanism_hash_signing_append(out, &over);
    }
    if (h->raw != CKM_RSA_PKCS_PSS) {
        return ERR_OK;
    }
    return mechanism_pss_append(out, &pss);
}

enum err key_hash_file(int fd, enum digest_kind kind, uint8_t out[DIGEST_KIND_SIZE])
{
    uint8_t chunk[16384];
    size_t size = sizeof chunk;
    struct digest_run *run = digest_run_begin(kind);
    const int64_t start = os_file_seek(fd, 0, SEEK_CUR);
    enum err e = start >= 0 ? ERR_OK : ERR_IO;
    while (e == ERR_OK && size == sizeof chunk) {
        e = file_read(fd, chunk, sizeof chunk, &size);
        digest_run_add(run, bytes_of(chunk, e == ERR_OK ? size : 0));
    }
    digest_run_end(run, out);
    bytes_wipe(chunk, sizeof chunk);
    if (e == ERR_OK && os_file_seek(fd, start, SEEK_SET) != start) {
        return ERR_IO;
    }
    return e;
}
