/* SPDX-License-Identifier: Apache-2.0 */
/* A holder's key file, and the text form that all PED files share (docs/internals/ped.md). No I/O;
 * thread-safe. */
#ifndef RINGKEEP_PROTO_PED_KEY_FILE_H
#define RINGKEEP_PROTO_PED_KEY_FILE_H

#include "proto/ped/quorum.h"

#define PED_KIND_KEY "ringkeep-ped-key"
#define PED_KIND_PUBLIC "ringkeep-ped-public" /* a name and a key, as in struct ped_holder */
#define PED_KIND_QUORUM "ringkeep-ped-quorum"
#define PED_PUBLIC (PED_NAME + 32u)

/* Formats a PED file: a line with its kind, then the content and its checksum in hex. */
enum err ped_file_encode(const char *kind, struct bytes content, struct buf *out) MUST_USE;
/* Parses a PED file. Returns ERR_UNSUPPORTED for another kind, and ERR_MALFORMED if damaged. */
enum err ped_file_decode(const char *kind, const char *text, struct buf *out) MUST_USE;

enum ped_protection { PED_PASSPHRASE = 1, PED_TOKEN, PED_FIDO2 };
#define PED_PASSPHRASE_LOG_N 17u
struct ped_key_file {
    uint8_t box[PED_BOX];
    uint8_t format, protection;
    char name[PED_NAME];
    uint8_t key[32], salt[32];
    char label[128]; /* "TOKEN/KEY" for PED_TOKEN, zero-padded */
    uint8_t locator_size[2];
    uint8_t locator[1024]; /* the encrypted factor, or the FIDO2 credential id */
};
struct bytes ped_key_locator(const struct ped_key_file *f);
struct bytes ped_key_bytes(const struct ped_key_file *f);
enum err ped_key_decode(struct bytes in, struct ped_key_file *out) MUST_USE;
/* Sets f->key and encrypts the private key into f->box under `factor`, the key that the passphrase
 * or device yields. f->salt must be new, because it is also the IV. */
enum err ped_key_lock(struct ped_key_file *f,
                      const uint8_t factor[CRYPT_KEY],
                      const uint8_t private_key[32]) MUST_USE;
/* Decrypts the private key. Returns ERR_BAD_TAG for a wrong factor or an altered file. */
enum err ped_key_unlock(const struct ped_key_file *f,
                        const uint8_t factor[CRYPT_KEY],
                        uint8_t private_key[32]) MUST_USE;

#endif
