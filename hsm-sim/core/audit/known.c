/* SPDX-License-Identifier: Apache-2.0 */
/* A set-associative cache of hashes, so that a few busy keys do not keep evicting each other. */
#include "hsm-sim/core/audit/known.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/crypt/crypt.h"
#include "hsm-sim/limits.h"

#define WAYS 16u
#define SETS (LIMIT_AUDIT_FIRSTS_KNOWN / WAYS)

struct audit_known_uses {
    uint64_t seed; /* secret, because clients choose object ids and could make two collide */
    uint32_t tag[SETS][WAYS]; /* the newest first; 0 is free */
};

enum err audit_known_open(struct audit_known_uses **out)
{
    uint64_t seed = 0;
    TRY(crypt_random(&seed, sizeof seed));
    *out = calloc(1, sizeof **out);
    REQUIRE(*out != NULL, ERR_NOMEM);
    (*out)->seed = seed;
    return ERR_OK;
}

static uint64_t mix(uint64_t sum, const uint8_t *data, size_t size)
{
    for (size_t i = 0; i < size; i += 8) {
        sum = (sum ^ get_u64(data + i)) * HASH_FACTOR;
        sum = (sum ^ sum >> 32) * HASH_FACTOR;
        sum = (sum ^ sum >> 29) * HASH_FACTOR;
    }
    return sum ^ sum >> 32;
}

/* Returns the use's tag. Tickets are bound to a client, so it stands for the login. */
static uint32_t locate(const struct audit_known_uses *known, const struct audit_use *u, size_t *set)
{
    uint64_t sum = mix(known->seed + u->role, u->client, sizeof u->client);
    sum = mix(sum, u->keyring, ID_SIZE);
    sum = mix(sum, u->object, ID_SIZE);
    *set = (size_t)(sum % SETS);
    return (uint32_t)(sum >> 32) | 1;
}

bool audit_known_has(const struct audit_known_uses *known, const struct audit_use *use)
{
    size_t set = 0;
    const uint32_t tag = locate(known, use, &set);
    for (unsigned i = 0; i < WAYS; i++) {
        if (known->tag[set][i] == tag) {
            return true;
        }
    }
    return false;
}

void audit_known_add(struct audit_known_uses *known, const struct audit_use *use)
{
    size_t set = 0;
    const uint32_t tag = locate(known, use, &set);
    memmove(&known->tag[set][1], &known->tag[set][0], (WAYS - 1) * sizeof tag);
    known->tag[set][0] = tag;
}

/* The old tags match nothing under another seed, and are the first to be evicted. */
void audit_known_forget(struct audit_known_uses *known)
{
    known->seed += HASH_FACTOR;
}
