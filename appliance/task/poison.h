/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks clients whose requests crashed a core worker (docs/internals/replication.md 11). After
 * three crashes in a minute, the client's key operations are refused for a minute, so that it
 * cannot crash one worker after another. core_client's request quarantine refuses the request
 * itself. The table is bounded and evicts its oldest row. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_POISON_H
#define RINGKEEP_APPLIANCE_TASK_POISON_H

#include <stdbool.h>
#include <stdint.h>

#define POISON_ROWS 64u
#define POISON_DEATHS 3u

struct poison_row {
    uint8_t client[32];
    unsigned deaths;
    uint64_t last;     /* number of the death counted last */
    uint64_t since_ms; /* of the first death counted; 0: free */
};
struct poison {
    struct poison_row row[POISON_ROWS];
    uint64_t deaths; /* in all */
};

/* death: its number at this member. One death fails every call that the worker held, and
 * counts once. */
void poison_note(struct poison *p, const uint8_t client[32], uint64_t death, uint64_t now_ms);
bool poison_paused(struct poison *p, const uint8_t client[32], uint64_t now_ms);

#endif
