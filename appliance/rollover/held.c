/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the ids of the core's current and next SMK in raft/smk-ids, because `cluster recover` runs
 * while the core is stopped. Two zero ids stand for a core that was erased. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "appliance/rollover/internal.h"
#include "appliance/task/core_port.h"
#include "base/file.h"

#define HELD_PATH (SETTINGS_PATH + 16u)
#define IDS_SIZE (2 * (size_t)ID_SIZE)

static const uint8_t erased[2][ID_SIZE];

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

bool rollover_is_erased(const struct settings *s)
{
    uint8_t ids[2][ID_SIZE];
    return read_held(s, ids) && memcmp(ids, erased, IDS_SIZE) == 0;
}

/* Compares with the file itself, so that a damaged or lost one is written again. */
static void save(const struct settings *s, const void *ids)
{
    uint8_t saved[2][ID_SIZE];
    char path[HELD_PATH];
    if (read_held(s, saved) && memcmp(ids, saved, IDS_SIZE) == 0) {
        return;
    }
    const enum err e = file_replace(path_of(s, path), bytes_of(ids, IDS_SIZE), 0600);
    (void)e; /* the next call tries again */
}

void rollover_save_held(const struct appliance *a)
{
    const struct core_status *core = core_port_status(a->port);
    uint8_t ids[2][ID_SIZE];
    char path[HELD_PATH];
    if (a->rollover == NULL || a->settings->raft[0] == '\0' || a->restoring ||
        !core_port_answering(a->port)) {
        return;
    }
    if (appliance_state(a) == CORE_AUTHORIZED) {
        memcpy(ids[0], core->smk_id, ID_SIZE);
        memcpy(ids[1], a->rollover->usable, ID_SIZE);
        save(a->settings, ids);
    } else if (core->state < CORE_MEMBER && core->unhealthy == 0) {
        save(a->settings, erased);
    } else if (core->state >= CORE_MEMBER && rollover_is_erased(a->settings)) {
        (void)unlink(path_of(a->settings, path)); /* the core is back, with an unknown SMK */
    }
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
