/* SPDX-License-Identifier: Apache-2.0 */
/* How often this member used a key since it started, and when last, for keyrings whose policy 63
 * asks for it. Of LIMIT_USES keys: where there are more, those go that were used longest ago.
 * The loop thread counts; any thread may read. */
#ifndef RINGKEEP_APPLIANCE_STATE_USES_H
#define RINGKEEP_APPLIANCE_STATE_USES_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/random.h"

struct uses;
struct use {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    uint64_t count, last_s; /* count 0: a free place */
};

enum err uses_open(const struct random_source *random, struct uses **out) MUST_USE;
void uses_close(struct uses *u); /* NULL is fine */
void uses_add(struct uses *u,
              const uint8_t keyring_id[ID_SIZE],
              const uint8_t object_id[ID_SIZE],
              uint64_t now_s);
/* Rows from place *from on, at most `most`; of one keyring, or (NULL) of all. *from becomes the
 * place to go on at; 0: that was all. */
unsigned uses_copy(
    struct uses *u, const uint8_t *keyring_id, struct use *out, unsigned most, unsigned *from);

#endif
