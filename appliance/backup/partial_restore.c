/* SPDX-License-Identifier: Apache-2.0 */
/* Cleans up after an unfinished restore of the whole cluster, so that the member is empty again and
 * the restore can be repeated.
 *
 * This never deletes the data of a member that was in use. A marker in the store's directory
 * identifies removable data:
 *   - It is written durably while this member's store and log are both empty.
 *   - While it exists, the member serves nobody, whatever its core's state (appliance_state).
 *   - It is removed durably before the member starts to serve.
 * Data next to a marker has therefore never been used. The marker also names the recovery epoch
 * that the restore generated, so it has no effect on other data that someone copied here.
 *
 * libraft cannot be closed (raft-glue/workarounds/workarounds.def, B16), and its open files cannot
 * be removed. So the daemon exits, and removes the partial data at the next start, before it opens
 * anything. The same happens if it was killed. Loop thread. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "appliance/backup/internal.h"
#include "appliance/task/core_port.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "cluster/link/identity.h"
#include "keyring/store/directory.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"
#include "raft-glue/log_names.h"

#define RESTART_DELAY_MS 1000u /* lets the caller read the error first */
#define MARK_TEXT (2u * ID_SIZE + 1u)

/* The marker's stages: rows are being written, all rows are stored, the data is being removed. */
enum marker { MARKER_ROWS, MARKER_COMPLETE, MARKER_REMOVING, MARKER_NONE };
static const char *const names[] = { "restore.rows", "restore.whole", "restore.going" };

static void path_of(const struct settings *s, const char *name, char out[BACKUP_PATH])
{
    (void)snprintf(out, BACKUP_PATH, "%s/%s", s->store, name);
}

static enum marker find(const struct settings *s)
{
    char path[BACKUP_PATH];
    for (unsigned i = 0; i < MARKER_NONE; i++) {
        path_of(s, names[i], path);
        if (access(path, F_OK) == 0) {
            return (enum marker)i;
        }
    }
    return MARKER_NONE;
}

static enum err move(const struct settings *s, enum marker from, enum marker to)
{
    char old[BACKUP_PATH], new[BACKUP_PATH];
    path_of(s, names[from], old);
    path_of(s, names[to], new);
    REQUIRE(rename(old, new) == 0, syserr("rename %s", old));
    return file_sync_directory(s->store);
}

static enum err drop(const struct settings *s, enum marker mark)
{
    char path[BACKUP_PATH];
    path_of(s, names[mark], path);
    REQUIRE(unlink(path) == 0, syserr("remove %s", path));
    return file_sync_directory(s->store);
}

/* -- during a restore -- */

static enum err check_empty(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    char name[LOG_NAME_SIZE];
    TRY(store_view_open(a->store, &view));
    const enum err e = query_cluster(view, &row);
    const bool empty = e == ERR_NOTFOUND && store_view_index(view) == 0 &&
                       log_find_file(a->settings->raft, name) != ERR_OK;
    REQUIRE(empty, ERR_EXISTS);
    return ERR_OK;
}

static enum err write_mark(const struct settings *s, const uint8_t recovery_epoch[ID_SIZE])
{
    char path[BACKUP_PATH], text[MARK_TEXT];
    path_of(s, names[MARKER_ROWS], path);
    (void)hex_from(bytes_of(recovery_epoch, ID_SIZE), text);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool good =
        fd >= 0 && write(fd, text, sizeof text - 1) == (ssize_t)sizeof text - 1 && fsync(fd) == 0;
    const bool closed = fd >= 0 && close(fd) == 0;
    if (!good || !closed || file_sync_directory(s->store) != ERR_OK) {
        (void)unlink(path);
        return ERR_FULL;
    }
    return ERR_OK;
}

enum err partial_restore_begin(struct backups *b, const uint8_t recovery_epoch[ID_SIZE])
{
    TRY(check_empty(b->a));
    TRY(write_mark(b->a->settings, recovery_epoch));
    b->a->restoring = true;
    return ERR_OK;
}

enum err partial_restore_complete(const struct backups *b)
{
    return move(b->a->settings, MARKER_ROWS, MARKER_COMPLETE);
}

static void restart_daemon(struct backups *b, const char *reason)
{
    if (b->a->restart != NULL) {
        b->a->restart(NULL, reason);
    }
}

void partial_restore_end(struct backups *b)
{
    if (drop(b->a->settings, MARKER_COMPLETE) == ERR_OK) {
        b->a->restoring = false;
    } else {
        restart_daemon(b,
                       "cannot write to the store directory"); /* partial_restore_check retries */
    }
}

void partial_restore_abandon(struct backups *b)
{
    const size_t used = strlen(b->text);
    (void)snprintf(b->text + used, sizeof b->text - used, "; this member restarts with no data");
    b->restart_pending = true;
    uv_timer_set_repeat(&b->timer, RESTART_DELAY_MS);
    (void)uv_timer_again(&b->timer); /* fails only if the timer was never started */
}

/* -- after a restart -- */

/* Resolves a restore that was interrupted after all rows were stored. It is complete if the core
 * has the keys. Otherwise nothing can open the rows, so the daemon restarts to discard them. */
static void evaluate(struct backups *b)
{
    const struct core_status *core = core_port_status(b->a->port);
    uint8_t id[ID_SIZE];
    cluster_id(b->a->cluster, id);
    if (core->state >= CORE_MEMBER && memcmp(core->cluster_id, id, ID_SIZE) == 0) {
        partial_restore_end(b);
        log_info("backup: the interrupted restore is complete");
    } else if (move(b->a->settings, MARKER_COMPLETE, MARKER_ROWS) == ERR_OK) {
        restart_daemon(b, "a restore was interrupted before the core received the keys");
    }
}

void partial_restore_check(struct backups *b)
{
    if (b->restart_pending) {
        restart_daemon(b, "a restore failed: its partial data is removed");
    } else if (b->a->restoring && !b->busy && core_port_answering(b->a->port) &&
               cluster_is_member(b->a->cluster)) {
        evaluate(b);
    }
}

bool partial_restore_exists(const struct settings *s)
{
    return find(s) != MARKER_NONE;
}

/* -- at startup, before the store is opened -- */

static enum err read_mark(const struct settings *s, uint8_t recovery_epoch[ID_SIZE])
{
    char path[BACKUP_PATH], text[MARK_TEXT] = "";
    path_of(s, names[MARKER_ROWS], path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = -1;
    if (fd >= 0) {
        n = read(fd, text, sizeof text - 1);
    }
    (void)(fd < 0 ? 0 : close(fd));
    REQUIRE(n >= 0, syserr("read %s", path));
    return hex_to(text, recovery_epoch, ID_SIZE);
}

/* Returns ERR_NOTFOUND if the store belongs to another recovery epoch than the marker. A store
 * without a cluster row has applied nothing, so it counts as a match. */
static enum err compare(struct store *store, const uint8_t recovery_epoch[ID_SIZE])
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    TRY(store_view_open(store, &view));
    const enum err e = query_cluster(view, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    REQUIRE(bytes_equal(wire_bytes(row->recovery_epoch), bytes_of(recovery_epoch, ID_SIZE)),
            ERR_NOTFOUND);
    return ERR_OK;
}

static enum err check_mark(const struct settings *s)
{
    struct store *store = NULL;
    uint8_t recovery_epoch[ID_SIZE];
    const enum err read = read_mark(s, recovery_epoch);
    if (read != ERR_OK) {
        /* a torn marker, so the restore wrote nothing else */
        REQUIRE(read == ERR_IO, ERR_NOTFOUND);
        return read;
    }
    TRY(store_open(s->store, &store));
    const enum err e = compare(store, recovery_epoch);
    store_close(store);
    return e;
}

/* Deletes the Raft log. None existed when the marker was written, so the restore created it. */
static enum err empty_log(const struct settings *s)
{
    char name[LOG_NAME_SIZE], path[SETTINGS_PATH + sizeof name];
    while (log_find_file(s->raft, name) == ERR_OK) {
        (void)snprintf(path, sizeof path, "%s/%s", s->raft, name);
        if (remove(path) != 0) {
            return syserr("remove %s", path);
        }
    }
    return file_sync_directory(s->raft);
}

enum err backups_clear_partial_restore(const struct settings *s)
{
    enum marker mark = find(s);
    if (mark == MARKER_ROWS) {
        const enum err e = check_mark(s);
        if (e == ERR_NOTFOUND) {
            return drop(s, MARKER_ROWS);
        }
        TRY(e);
        TRY(move(s, MARKER_ROWS, MARKER_REMOVING));
        mark = MARKER_REMOVING;
    }
    if (mark != MARKER_REMOVING) {
        return ERR_OK;
    }
    TRY(empty_log(s));
    TRY(identity_forget((struct identity_dirs){ s->store, s->raft }));
    TRY(store_directory_clear(s->store));
    log_warn("backup: removed the partial data of an interrupted restore; run the restore again");
    return drop(s, MARKER_REMOVING);
}
