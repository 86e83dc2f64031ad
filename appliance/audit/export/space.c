/* SPDX-License-Identifier: Apache-2.0 */
/* Measures and forecasts the space for exported audit files. */
#include "appliance/audit/export/space.h"
#include "base/disk_space.h"

#include <sys/stat.h>

#define HOUR_S UINT64_C(3600)

/* Compares sizes too, because subvolumes of one file system have different device numbers. */
static bool share_space(const char *a, const char *b)
{
    struct stat file[2];
    struct disk_space disk[2];
    if (stat(a, &file[0]) != 0 || stat(b, &file[1]) != 0 || !disk_space_of(a, &disk[0]) ||
        !disk_space_of(b, &disk[1])) {
        return true;
    }
    return file[0].st_dev == file[1].st_dev || disk[0].total == disk[1].total;
}

/* Below twice disk_floor a member avoids leadership and receives no snapshot, so on the disk of its
 * data the export stops well before that. */
uint64_t export_space_left(const struct settings *s)
{
    struct disk_space disk;
    if (!disk_space_of(s->audit, &disk)) {
        return EXPORT_UNKNOWN;
    }
    uint64_t reserve = s->disk_floor;
    if (share_space(s->audit, s->raft) || share_space(s->audit, s->store)) {
        reserve = 2 * s->disk_floor + s->disk_floor / 2;
    }
    if (disk.available <= reserve) {
        return 0;
    }
    return disk.available - reserve;
}

uint64_t export_days_left(struct export_growth *g, uint64_t now_s, uint64_t offset, uint64_t left)
{
    const struct export_sample now = { now_s, offset };
    if (!g->begun || offset < g->newer.offset) {
        *g = (struct export_growth){ true, now, now };
    }
    if (now_s - g->newer.time_s >= 12 * HOUR_S) {
        g->older = g->newer;
        g->newer = now;
    }
    /* A burst just after the start counts as an hour's growth. */
    const uint64_t passed_s = now_s - g->older.time_s;
    const uint64_t per_day =
        (offset - g->older.offset) * 24 * HOUR_S / (passed_s > HOUR_S ? passed_s : HOUR_S);
    if (per_day == 0 || left == EXPORT_UNKNOWN) {
        return EXPORT_UNKNOWN;
    }
    return left / per_day;
}
