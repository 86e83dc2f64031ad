/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens the keys and record that a keyring migration carries to another cluster's
 * core. */
#include "sks/migration.h"

#include "base/codec.h"
#include "base/crypt/key_box.h"

#define FIXED ((size_t)4 * CRYPT_KEY)
_Static_assert(HYBRID_SHARE + CRYPT_TAG + FIXED + LIMIT_RECORD <= LIMIT_BACKUP_BOX, "it fits");

void migration_box_wipe(struct migration_box *b)
{
    bytes_wipe(b, sizeof(*b));
}

size_t migration_box_size(const struct migration_box *b, bool hybrid)
{
    return key_box_around(hybrid) + FIXED + b->record_size;
}

enum err migration_box_seal(const struct migration_box *b,
                            struct hybrid_public to,
                            struct bytes clear,
                            uint8_t *out)
{
    SECRET_SCOPED plain = { 0 };
    TRY(secret_alloc(&plain, FIXED + b->record_size));
    struct byte_writer w = writer_of(plain.data, plain.size);
    write_bytes(&w, b->rows_key, sizeof b->rows_key);
    write_bytes(&w, b->record_key, sizeof b->record_key);
    write_bytes(&w, b->ks, sizeof b->ks);
    write_bytes(&w, b->pub, sizeof b->pub);
    write_bytes(&w, b->record, b->record_size);
    const struct hybrid_use use = { .label = "house" };
    return key_box_seal(&use, to, NULL, clear, secret_bytes(&plain), out);
}

enum err migration_box_open(struct bytes sealed,
                            struct hybrid_private own,
                            struct bytes clear,
                            struct migration_box *out)
{
    SECRET_SCOPED plain = { 0 };
    const size_t overhead = key_box_around(own.seed != NULL);
    if (sealed.size <= overhead + FIXED || sealed.size > overhead + FIXED + LIMIT_RECORD) {
        return ERR_MALFORMED;
    }
    const size_t size = sealed.size - overhead;
    TRY(secret_alloc(&plain, size));
    const struct hybrid_use use = { .label = "house" };
    TRY(key_box_open(&use, own, clear, sealed, plain.data));
    struct byte_reader r = reader_of(secret_bytes(&plain));
    read_bytes(&r, out->rows_key, sizeof out->rows_key);
    read_bytes(&r, out->record_key, sizeof out->record_key);
    read_bytes(&r, out->ks, sizeof out->ks);
    read_bytes(&r, out->pub, sizeof out->pub);
    out->record_size = r.left;
    read_bytes(&r, out->record, out->record_size);
    return ERR_OK;
}
