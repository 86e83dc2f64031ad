/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each limit of capacity.def its error message, its log line and its step in `status`. It
 * enforces none of them. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_CAPACITY_H
#define RINGKEEP_APPLIANCE_TASK_CAPACITY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct appliance;

enum capacity_id {
#define CAPACITY(id, ...) CAPACITY_##id,
#include "appliance/task/capacity.def"
    CAPACITY_COUNT
};

/* When this member last met each limit, on the boot clock. Initialize with {0}. */
struct capacity {
    struct capacity_event {
        uint64_t reached_ms, quiet_until_ms;
        char text[LIMIT_ERROR_TEXT]; /* empty if it never has */
    } event[CAPACITY_COUNT];
};

/* Notes and logs that a limit is reached, and returns the message, which lasts until the next call.
 * `name` is the owner's, or NULL. A `maximum` of 0 stands for the table's. */
const char *capacity_reached(struct appliance *a,
                             enum capacity_id id,
                             const char *name,
                             unsigned maximum);
/* The same for a refused new keyring. Returns NULL if only a lower HSM policy 33 was reached,
 * through which the core enforces both. */
const char *capacity_explain_keyring(struct appliance *a);
/* The same for the limit behind an administrative command's ERR_FULL, or for a full disk. Returns
 * NULL if the table lacks the command. `applied` says that the error is the command's outcome. */
const char *capacity_explain_command(struct appliance *a,
                                     const char *command,
                                     const char *name,
                                     bool applied);
/* The same for a client's request in this keyring. Returns NULL if the cause is another. */
const char *capacity_explain_request(struct appliance *a,
                                     unsigned frame_type,
                                     const uint8_t *keyring_id);
/* Calls `put` for each limit that is near, or was reached recently. */
void capacity_each_finding(const struct appliance *a,
                           void (*put)(void *arg, enum capacity_id id, const char *text),
                           void *arg);

#endif
