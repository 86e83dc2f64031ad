/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a member's directories before `cluster create` and `member join`. */
#include "appliance/admin/preflight.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/disk_space.h"
#include "base/syserr.h"
#include "raft-glue/log_names.h"

static enum err check_writable(const char *dir, uint64_t free_bytes)
{
    struct disk_space disk;
    if (access(dir, R_OK | W_OK | X_OK) != 0 || !disk_space_of(dir, &disk)) {
        return syserr("write to the directory %s as user %u", dir, (unsigned)geteuid());
    }
    if (disk.available < free_bytes) {
        return syserr_code(ENOSPC, "keep %llu bytes ([raft] disk_floor) free in %s",
                           (unsigned long long)free_bytes, dir);
    }
    return ERR_OK;
}

bool admin_preflight(struct admin_request *r, uint64_t free_bytes)
{
    const struct settings *s = r->a->settings;
    char name[LOG_NAME_SIZE], text[SETTINGS_PATH + LOG_NAME_SIZE + 128];
    if (s->raft[0] == '\0') {
        return true; /* a unit test's member, which has no log on disk */
    }
    enum err e = check_writable(s->raft, free_bytes);
    if (e == ERR_OK) {
        e = check_writable(s->store, free_bytes);
    }
    if (e == ERR_OK) {
        e = log_find_file(s->raft, name);
    }
    if (e == ERR_OK) {
        (void)snprintf(text, sizeof text,
                       "%s/%s belongs to an earlier Raft log: move that log away, then try again",
                       s->raft, name);
        admin_fail(r, ERR_EXISTS, text);
    } else if (e != ERR_NOTFOUND) {
        /* Avoid ERR_IO, which would leave the caller unsure whether the cluster was created. */
        enum err refusal = ERR_REFUSED;
        if (syserr_classify(e) == ERR_FULL) {
            refusal = ERR_FULL;
        }
        admin_fail(r, refusal, syserr_text(e));
    }
    return e == ERR_NOTFOUND;
}
