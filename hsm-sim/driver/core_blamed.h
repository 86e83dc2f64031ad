/* SPDX-License-Identifier: Apache-2.0 */
/* Quarantines requests that crashed a worker: the latest LIMIT_QUARANTINE of them are refused for a
 * while. Requests are passed in their ring encoding. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_BLAMED_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_BLAMED_H

#include "base/crypt/digest.h"
#include "hsm-sim/limits.h"

/* Initialize with zeros. */
struct core_blamed {
    struct {
        uint8_t hash[DIGEST_SIZE];
        uint64_t until_ms;
    } one[LIMIT_QUARANTINE];
    unsigned next;
    uint64_t until_ms; /* no entry is in force after this */
};

void core_blamed_add(struct core_blamed *b, struct bytes request, uint64_t now_ms);
bool core_blamed_has(const struct core_blamed *b, struct bytes request, uint64_t now_ms);

#endif
