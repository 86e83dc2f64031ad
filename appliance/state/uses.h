/* SPDX-License-Identifier: Apache-2.0 */
/* Records each key's use count and last use since this member started, for keyrings that enable
 * usage counting (policy 63). Beyond LIMIT_USES keys, the least recently used are evicted. The loop
 * thread writes; any thread may read. */
#ifndef RINGKEEP_APPLIANCE_STATE_USES_H
#define RINGKEEP_APPLIANCE_STATE_USES_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/random.h"

struct uses;
struct use {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    uint64_t count, last_s; /* count is 0 in a free slot */
};

enum err uses_open(const struct random_source *random, struct uses **out) MUST_USE;
void uses_add(struct uses *u,
              const uint8_t keyring_id[ID_SIZE],
              const uint8_t object_id[ID_SIZE],
              uint64_t now_s);
/* Copies up to `capacity` rows of one keyring, or of all if keyring_id is NULL, starting at slot
 * *from. Returns their number, and sets *from to the next slot, or to 0 at the end. */
unsigned uses_copy(
    struct uses *u, const uint8_t *keyring_id, struct use *out, unsigned capacity, unsigned *from);

#endif
