/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the ids of the core's current and next SMK in raft/smk-ids, because `cluster recover` runs
 * while the core is stopped. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "appliance/rollover/internal.h"
#include "appliance/task/core_port.h"
#include "base/file.h"

#define HELD_PATH (SETTINGS_PATH + 16u)
#define IDS_SIZE (2 * (size_t)ID_SIZE)

static const char *path_of(const struct settings *s, char out[HELD_PATH])
{
    (void)snprintf(out, HELD_PATH, "%s/smk-ids", s->raft);
    return out;
}

static bool read_held(const struct settings *s, uint8_t ids[2][ID_SIZE])
{
    char path[HELD_PATH];
    size_t size = 0;
    FD_SCOPED fd = open(path_of(s, path), O_RDONLY | O_CLOEXEC);
    return fd >= 0 && file_read(fd, ids, IDS_SIZE, &size) == ERR_OK && size == IDS_SIZE;
}

/* Compares with the file itself, so that a damaged or lost one is written again. */
void rollover_save_held(const struct appliance *a)
{
    const struct rollover *s = a->rollover;
    uint8_t ids[2][ID_SIZE], saved[2][ID_SIZE];
    char path[HELD_PATH];
    if (s == NULL || a->settings->raft[0] == '\0') {
        return;
    }
    memcpy(ids[0], core_port_status(a->port)->smk_id, ID_SIZE);
    memcpy(ids[1], s->usable, ID_SIZE);
    if (read_held(a->settings, saved) && memcmp(ids, saved, sizeof ids) == 0) {
        return;
    }
    const enum err e = file_replace(path_of(a->settings, path), bytes_of(ids, sizeof ids), 0600);
    (void)e; /* the next call tries again */
}

enum err rollover_check_held(const struct settings *s, const struct Ringkeep__ClusterRow *c)
{
    uint8_t ids[2][ID_SIZE];
    REQUIRE(read_held(s, ids), ERR_NOTFOUND);
    const uint8_t *needed = rollover_smk(c);
    REQUIRE(memcmp(ids[0], needed, ID_SIZE) == 0 || memcmp(ids[1], needed, ID_SIZE) == 0,
            ERR_WRONG_KEY);
    return ERR_OK;
}
