/* SPDX-License-Identifier: Apache-2.0 */
/* The annex sections of a CA rotation, and its ticket and login keys
 * (docs/internals/ca-rotation.md). Thread-safe. */
#ifndef RINGKEEP_SKS_CA_ROTATION_H
#define RINGKEEP_SKS_CA_ROTATION_H

#include "proto/ca.h"
#include "sks/annex.h"
#include "sks/smk/smk.h"

#define CA_KEY_HASH 32u

/* The cluster record's annex section. The struct is its own encoding, and all zero if absent. */
struct ca_rotation {
    uint8_t generation[4];
    uint8_t phase; /* enum ca_phase */
    uint8_t for_cause;
    uint8_t started_s[8];
    uint8_t lk_pub[32]; /* the login key that this rotation replaces */
    uint8_t salt[32];
    uint8_t key[1 + LIMIT_CA_EARLIER][CA_KEY_HASH]; /* hashes of the CA keys, newest first */
    uint8_t tk_id[2][ID_SIZE];                      /* old and next ticket key; zero if for_cause */
    uint8_t first_tk_id[ID_SIZE]; /* the ticket key from which routine rotations derived both */
};
void ca_rotation_wipe(struct ca_rotation *r);
#define CA_ROTATION_SCOPED __attribute__((cleanup(ca_rotation_wipe))) struct ca_rotation
enum err ca_rotation_decode(struct bytes section, struct ca_rotation *out) MUST_USE;
enum err ca_rotation_next_keys(const struct ca_rotation *r,
                               const uint8_t cluster_id[ID_SIZE],
                               const struct smk_set *set,
                               struct smk_set *next) MUST_USE;

/* A keyring record's annex section, stored as is: the secrets that the keyring held when a rotation
 * for cause began, and which are therefore exposed. */
struct ca_exposure {
    uint8_t ca_key[CA_KEY_HASH]; /* identifies that rotation */
    uint8_t masking_keys;        /* how many of the oldest masking keys may be exposed */
    uint8_t domain[LIMIT_DOMAINS][ID_SIZE];
};
/* Reads the keyring's exposure. Without a section for this rotation, all secrets are exposed. */
enum err ca_exposure_read(const struct ca_rotation *r,
                          const struct annex *annex,
                          struct ca_exposure *out) MUST_USE;
/* Call these before a keyring's domains, or the number of its masking keys, change. */
enum err ca_exposure_note_domains(const struct annex *cluster, struct annex *keyring) MUST_USE;
enum err ca_exposure_note_masking(const struct annex *cluster,
                                  struct annex *keyring,
                                  unsigned before,
                                  unsigned after) MUST_USE;

#endif
