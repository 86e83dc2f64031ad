/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the metrics that do not depend on the loop thread, from the store, files and this
 * process. */
#include <dirent.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "appliance/backup/overview.h"
#include "appliance/state/attempts.h"
#include "appliance/monitoring/internal.h"
#include "base/clock.h"
#include "base/crypt/x509.h"
#include "base/disk_space.h"
#include "base/parse.h"
#include "base/repair.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

/* -- the store -------------------------------------------------------------------------- */

struct locked {
    const struct store_view *view;
    uint64_t now_s, count;
    uint8_t last[ID_SIZE]; /* the previous keyring, since each may have several login rows */
};

static enum err note_locked(void *arg, struct bytes key, const Ringkeep__LoginRow *counters)
{
    struct locked *l = arg;
    char text[ROLES_LOCKOUT_TEXT];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    (void)counters;
    if (key.size < ID_SIZE || memcmp(key.data, l->last, ID_SIZE) == 0 ||
        query_keyring(l->view, key.data, &row) != ERR_OK) {
        return ERR_OK;
    }
    memcpy(l->last, key.data, ID_SIZE);
    if (roles_describe_lockouts(l->view, row, l->now_s, text)) {
        l->count++;
    }
    return ERR_OK;
}

/* -- expiring client certificates -- */

static void count_if_expiring(struct monitoring_ending *e, struct bytes value, uint64_t now_s)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    int64_t left_s = 0;
    if (rows_unpack(STORE_CLIENTS, value, &row) != ERR_OK || row->revoked ||
        x509_cert_remaining_s(wire_bytes(row->cert), now_s, &left_s) != ERR_OK ||
        left_s >= LIMIT_EXPIRING_DAYS * DAY_S) {
        return;
    }
    if (e->count < MONITORING_ENDING) {
        (void)snprintf(e->row[e->count].name, sizeof e->row[0].name, "%s", row->name);
        e->row[e->count].left_s = (double)left_s;
    }
    e->count++;
}

static void end_walk(struct monitoring_walk *k)
{
    k->last = k->now;
    k->complete = true;
    k->now.count = 0;
    k->from_size = 0;
}

const struct monitoring_ending *monitoring_ending(const struct monitoring_walk *k)
{
    if (k->complete) {
        return &k->last;
    }
    return &k->now;
}

/* Scans the next LIMIT_EXPIRING_ROWS clients. At 20 us each, all 10,000 would take too long. */
static void walk_clients(struct monitoring_walk *k, const struct store_view *view, uint64_t now_s)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    const struct bytes from = bytes_of(k->from, k->from_size);
    if (store_cursor_open(view, STORE_CLIENTS, bytes_of(NULL, 0), from, &cursor) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_EXPIRING_ROWS; i++) {
        if (store_cursor_next(cursor, &key, &value) != ERR_OK || key.size > sizeof k->from) {
            end_walk(k);
            return;
        }
        count_if_expiring(&k->now, value, now_s);
    }
    if (store_cursor_next(cursor, &key, &value) != ERR_OK || key.size > sizeof k->from) {
        end_walk(k);
        return;
    }
    memcpy(k->from, key.data, key.size); /* the next call resumes here */
    k->from_size = key.size;
}

static void collect_store(struct monitoring *w, struct monitoring_seen *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct locked l = { .now_s = clock_wall_s(w->a->clock) };
    size_t limit = 0;
    out->store_size = store_size(w->a->store, &limit);
    out->store_limit = limit;
    if (store_view_open(w->a->store, &view) != ERR_OK) {
        return;
    }
    l.view = view;
    if (query_each_login(view, bytes_of(NULL, 0), note_locked, &l) == ERR_OK) {
        out->locked = l.count;
    }
    out->keyrings = store_count(view, STORE_KEYRINGS);
    out->deleted = store_count(view, STORE_SOFT_DELETED);
    out->objects = store_count(view, STORE_OBJECTS);
    out->in_grace = store_count(view, STORE_DELETED_OBJECTS);
    ROW_SCOPED Ringkeep__DropsRow *drops = NULL;
    if (rows_get_drops(view, DROPS_OF_CLUSTER, &drops) == ERR_OK) {
        out->dropped = drops->objects;
    }
    out->clients = store_count(view, STORE_NAMES);
    if (store_view_stamp(view) > l.now_s) {
        out->clock_ahead_s = store_view_stamp(view) - l.now_s;
    } else {
        out->clock_ahead_s = 0;
    }
    walk_clients(&w->walk, view, l.now_s);
    out->ending = monitoring_ending(&w->walk)->count;
}

/* -- files and this process ------------------------------------------------------------------ */

static double certificate_left(const struct appliance *a, const char *name)
{
    char path[SETTINGS_PATH + 64];
    BUF_SCOPED der = { 0 };
    int64_t left_s = 0;
    settings_tls_path(a->settings, name, path, sizeof path);
    if (x509_cert_read(path, &der) != ERR_OK ||
        x509_cert_remaining_s(buf_bytes(&der), clock_wall_s(a->clock), &left_s) != ERR_OK) {
        return (double)NAN;
    }
    return (double)left_s;
}

static uint64_t open_files(void)
{
    DIR *directory = opendir("/proc/self/fd");
    uint64_t count = 0;
    if (directory == NULL) {
        return 0;
    }
    for (const struct dirent *d = readdir(directory); d != NULL; d = readdir(directory)) {
        if (d->d_name[0] != '.') {
            count++;
        }
    }
    (void)closedir(directory);
    return count - 1; /* excludes the descriptor that opendir used */
}

/* Returns the resident set size in bytes. The second field of statm gives it in pages. */
static uint64_t memory(void)
{
    char text[128] = "";
    const int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    const ssize_t size = read(fd, text, sizeof text - 1);
    (void)close(fd);
    const char *second = NULL;
    if (size > 0) {
        second = strchr(text, ' ');
    }
    if (second == NULL) {
        return 0;
    }
    return decimal_prefix(second, NULL) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static double seconds(struct timeval t)
{
    return (double)t.tv_sec + (double)t.tv_usec / 1e6;
}

static void collect_process(struct monitoring_seen *out)
{
    struct rusage used = { 0 };
    struct rlimit files = { 0 };
    (void)getrusage(RUSAGE_SELF, &used);
    (void)getrlimit(RLIMIT_NOFILE, &files);
    out->cpu_s = seconds(used.ru_utime) + seconds(used.ru_stime);
    out->memory = memory();
    out->files = open_files();
    out->files_limit = files.rlim_cur;
}

static void collect_backups(const struct monitoring *w, struct monitoring_seen *out)
{
    const double now_s = (double)clock_wall_s(w->a->clock);
    struct backups_known known;
    struct backups_overview overview;
    backups_scan(w->a, &known);
    backups_overview(w->a, &overview);
    backups_merge_drill(&overview, &known);
    const bool expected = backups_every_h(w->a, w->a->backups) != 0 || known.future_dated;
    const double none = expected ? (double)INFINITY : (double)NAN;
    out->backup_s = known.last_s == 0 ? none : now_s - (double)known.last_s;
    if (known.drill_s == 0) {
        out->drill_s = (double)NAN;
    } else {
        out->drill_s = now_s - (double)known.drill_s;
    }
    if (known.drill_s == 0) {
        out->drill_succeeded = (double)NAN;
    } else {
        out->drill_succeeded = known.drill_succeeded;
    }
    if (known.drill_s == 0) {
        out->drill_opened = (double)NAN;
    } else {
        out->drill_opened = (double)known.drill_opened;
    }
}

static double repair_age_s(const struct appliance *a)
{
    const uint64_t last_s = repair_last_s();
    if (last_s == 0) {
        return (double)INFINITY;
    }
    return fmax(0, (double)clock_wall_s(a->clock) - (double)last_s);
}

void monitoring_collect(struct monitoring *w, struct monitoring_seen *out)
{
    const struct settings *s = w->a->settings;
    struct disk_space disk;
    *out = (struct monitoring_seen){ 0 };
    out->logins_refused = counts_logins_refused(w->a->counts);
    collect_store(w, out);
    collect_process(out);
    if (disk_space_of(s->raft, &disk)) {
        out->disk_free = disk.available;
    }
    out->server_left_s = certificate_left(w->a, "server.crt");
    out->ca_left_s = certificate_left(w->a, "ca.crt");
    out->repair_s = repair_age_s(w->a);
    collect_backups(w, out);
}
