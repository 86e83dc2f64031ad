/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks how stale this member's state may be (docs/internals/replication.md 14). Once a minute it
 * requests a read index, which confirms that it has everything committed earlier. The time is saved
 * in a file, so that a restart does not make stale state look fresh. A sole voter confirms itself.
 * Loop thread. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/time_file.h"
#include "cluster/limits.h"
#include "cluster/log/internal.h"

static void path_of(const struct cluster *c, const char *name, char out[CLUSTER_PATH + 16])
{
    (void)snprintf(out, CLUSTER_PATH + 16, "%s/%s", c->tls_dir, name);
}

/* Saves the time of the last confirmation as text. The file is not synced, because losing it can
 * only make the state look older. */
static void save_contact_time(struct cluster *c)
{
    char path[CLUSTER_PATH + 16];
    path_of(c, "confirmed", path);
    if (time_file_save(path, c->log->contact.wall_s) != ERR_OK) {
        log_warn("cannot write %s (%s): after a restart, this member may consider its state staler "
                 "than it is",
                 path, strerror(errno));
    }
}

void contact_open(struct cluster *c)
{
    char path[CLUSTER_PATH + 16];
    path_of(c, "confirmed", path);
    if (time_file_read(path, &c->log->contact.wall_s) == ERR_CORRUPT) {
        log_warn("%s is damaged: the state counts as stale until a majority confirms it", path);
    }
}

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    struct contact *t = &c->log->contact;
    (void)index;
    t->asking = false;
    if (e == ERR_OK && !c->stopped) {
        t->heard = true;
        t->boot_ms = t->asked_ms;
        t->wall_s = clock_wall_s(c->o.clock);
        save_contact_time(c);
    }
    cluster_release(c);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    if (e == ERR_OK) {
        e = visible_wait(c, index, LIMIT_REQUEST_MS, on_confirmed, c);
    }
    if (e != ERR_OK) {
        on_confirmed(c, e, 0);
    }
}

void contact_tick(struct cluster *c, uint64_t now_ms)
{
    struct contact *t = &c->log->contact;
    if (t->asking || now_ms < t->next_ms || c->phase != CLUSTER_MEMBER) {
        return;
    }
    t->next_ms = now_ms + (t->heard ? LIMIT_CONTACT_MS : CLUSTER_ALIVE_MS);
    t->asked_ms = clock_boot_ms(c->o.clock);
    t->asking = true;
    cluster_hold(c);
    const enum err e = reads_index(c, LIMIT_REQUEST_MS, on_index, c);
    if (e != ERR_OK) {
        on_confirmed(c, e, 0);
    }
}

uint64_t contact_stale_s(const struct contact *t, const struct clock *clock)
{
    const uint64_t wall_s = clock_wall_s(clock);
    if (t->heard) {
        return (clock_boot_ms(clock) - t->boot_ms) / 1000u;
    }
    if (t->wall_s == 0) {
        return UINT64_MAX;
    }
    if (wall_s <= t->wall_s) {
        return 0;
    }
    return wall_s - t->wall_s;
}
