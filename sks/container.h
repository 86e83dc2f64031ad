/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens containers (docs/internals/blob-formats.md). As in sks/smk/seal.h, inputs must be
 * in private memory, and the caller wipes the plaintext. A key belongs to one thread. */
#ifndef RINGKEEP_SKS_CONTAINER_H
#define RINGKEEP_SKS_CONTAINER_H

#include "proto/key/container.h"
#include "sks/smk/seal.h"

struct container_key {
    uint8_t id[ID_SIZE];
    uint8_t lock[CRYPT_KEY]; /* for containers with passwords */
    struct xaes *xaes;       /* for containers without passwords; NULL if no key is set */
};
#define CONTAINER_KEY_SCOPED __attribute__((cleanup(container_key_drop))) struct container_key
enum err container_key_open(const uint8_t id[ID_SIZE],
                            const uint8_t key[CRYPT_KEY],
                            struct container_key *out) MUST_USE;
void container_key_drop(struct container_key *key); /* wipes the key; accepts {0} */

/* The caller sets purpose, count and object_id in *h; this fills in the rest, and writes
 * container_size(h) bytes. passwords may be NULL. */
enum err container_seal(const struct container_key *key,
                        const struct container_passwords *passwords,
                        struct container_header *h,
                        struct bytes body,
                        uint8_t *out,
                        size_t capacity) MUST_USE;
/* h is from container_parse. Writes h->body_size bytes. ERR_BLOB_INVALID, ERR_BLOB_PASSWORDS. */
enum err container_open(const struct container_key *key,
                        const struct container_passwords *passwords,
                        const struct container_header *h,
                        struct bytes sealed,
                        uint8_t *body) MUST_USE;

/* Appends an object, opened with both sections, that container_load_add has accepted. */
enum err container_put(const struct seal_opened *object, uint8_t *body, size_t *size) MUST_USE;
/* Takes the next object off an opened body. Of its header, only kind and id are set. Section A is
 * validated when the object is sealed again. ERR_BLOB_INVALID. */
enum err container_next(struct bytes *body, struct seal_opened *out) MUST_USE;

#endif
