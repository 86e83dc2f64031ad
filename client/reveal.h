/* SPDX-License-Identifier: Apache-2.0 */
/* The request and the reply of ringkeep_reveal, which the queue uses too. */
#ifndef RINGKEEP_CLIENT_REVEAL_H
#define RINGKEEP_CLIENT_REVEAL_H

#include "client/ops.h"

struct Ringkeep__Reveal;
/* Completes a request that has only its keyring_id. It then points to the other arguments. */
enum err client_reveal_request(const struct ringkeep_key *key,
                               uint8_t request_id[ID_SIZE],
                               struct Ringkeep__KeyRef *ref,
                               struct Ringkeep__Reveal *m,
                               struct client_request *r) MUST_USE;
/* Decrypts the reply's value. *out_size is the capacity, and becomes the value's size. */
enum err client_reveal_open(struct ringkeep_client *c,
                            const struct client_request *r,
                            const uint8_t request_id[ID_SIZE],
                            void *out,
                            size_t *out_size) MUST_USE;

#endif
