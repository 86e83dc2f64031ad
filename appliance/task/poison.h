/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks clients whose requests crashed a core worker (docs/internals/replication.md 11). After
 * three crashes in a minute, the client's session requests are refused for the rest of that minute,
 * so that it cannot crash one worker after another. core_client's quarantine blocks the crashing
 * request itself. The table is bounded and evicts its oldest row. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_POISON_H
#define RINGKEEP_APPLIANCE_TASK_POISON_H

#include <stdbool.h>
#include <stdint.h>

#define POISON_ROWS 64u
#define POISON_DEATHS 3u

struct poison_row {
    uint8_t client[32];
    unsigned deaths;
    uint64_t last;     /* sequence number of the last crash counted */
    uint64_t since_ms; /* time of the first crash counted; 0 in a free row */
};
struct poison {
    struct poison_row row[POISON_ROWS];
    uint64_t deaths; /* total calls of poison_note */
};

/* Counts a worker crash against a client. `death` is the crash's sequence number, so that it counts
 * once even though it fails all of the worker's calls. */
void poison_note(struct poison *p, const uint8_t client[32], uint64_t death, uint64_t now_ms);
bool poison_paused(struct poison *p, const uint8_t client[32], uint64_t now_ms);

#endif
