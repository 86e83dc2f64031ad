/* SPDX-License-Identifier: Apache-2.0 */
/* How much more the exported audit files may take, and how long that lasts. One thread. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_SPACE_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_SPACE_H

#include "appliance/task/settings.h"

#define EXPORT_UNKNOWN UINT64_MAX

/* The free bytes beyond those that the export leaves to others, or EXPORT_UNKNOWN. */
uint64_t export_space_left(const struct settings *s);

/* Two earlier ends of the log, from which its growth is measured. Starts as {0}. */
struct export_growth {
    bool begun;
    struct export_sample {
        uint64_t time_s, offset;
    } older, newer;
};
/* Notes the log's end, and returns the whole days that `left` bytes last at the rate of the last 12
 * to 24 hours, or EXPORT_UNKNOWN if the log does not grow. now_s is from a monotonic clock. */
uint64_t export_days_left(struct export_growth *g, uint64_t now_s, uint64_t offset, uint64_t left);

#endif
