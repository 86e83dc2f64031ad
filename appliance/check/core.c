/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of a stopped member's core. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "sks/smk/smk.h"

#define REMEDY "start the member: the core uses its other state file, if that is intact"

/* Checks a core state file. Returns 1 if intact, 0 if empty or missing, -1 if damaged, -2 if
 * unreadable. */
static int check_slot(const char *path)
{
    static uint8_t data[SMK_SLOT_MAX];
    uint8_t core_id[ID_SIZE];
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return access(path, F_OK) == 0 ? -2 : 0;
    }
    const ssize_t n = read(fd, data, sizeof data);
    (void)close(fd);
    if (n <= 0) {
        return n == 0 ? 0 : -2;
    }
    return smk_slot_core_id(smk_slot_of_file(bytes_of(data, (size_t)n)), core_id) == ERR_OK ? 1
                                                                                            : -1;
}

/* Checks the framing of the core's two state files, which are written alternately. Only the core
 * can open their sealed content. */
void check_core(struct check_report *r, const char *dir)
{
    static const char *const words[] = { "not to be read", "damaged", "empty", "whole" };
    char path[PATH_MAX];
    int slot[2];
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof path, "%s/core/state.%u", dir, i);
        slot[i] = check_slot(path);
        check_field(r, i == 0 ? "core_state_0" : "core_state_1", words[slot[i] + 2]);
        if (slot[i] == -1) {
            check_damage(r, REMEDY, "core: state.%u has a corrupt frame", i);
        }
    }
    if (slot[0] == -2 || slot[1] == -2) {
        check_problem(r, CHECK_UNREADABLE, "core: cannot read its state: run as root");
    }
}
