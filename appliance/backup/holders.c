/* SPDX-License-Identifier: Apache-2.0 */
/* Tells which of this member's backups may hold a purged key: those that were made while it
 * existed. That needs only their headers, which each scan of the directory keeps. */
#include "appliance/backup/internal.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "appliance/backup/overview.h"
#include "client.pb-c.h"
#include "peer.pb-c.h"
#include "proto/frame.h"
#include "proto/wire.h"

#define HOUR_S 3600u

struct dated {
    char name[BACKUP_NAME];
    uint64_t time, index;
    bool scheduled;
};

struct scan {
    struct backup_owner owner;
    struct backup_headers *out;
};

static bool add_header(void *arg, struct backup_file *f)
{
    const struct scan *s = arg;
    struct dated d = { .time = f->head.time,
                       .index = f->head.index,
                       .scheduled = backup_is_scheduled(f, &s->owner) };
    memcpy(d.name, f->name, sizeof d.name);
    if (backup_is_own(&f->head, &s->owner)) {
        s->out->complete = buf_append(&s->out->files, bytes_of(&d, sizeof d),
                                      LIMIT_BACKUPS_ROTATED * sizeof d) == ERR_OK;
    }
    return s->out->complete;
}

void backup_headers_read(const struct appliance *a, struct backup_headers *out)
{
    struct scan s = { .out = out };
    backup_owner_read(a, &s.owner);
    buf_clear(&out->files);
    out->complete = access(a->settings->backup_directory, R_OK | X_OK) == 0;
    backup_each(a->settings, add_header, &s);
}

/* Indexes are exact, but only within one recovery epoch, so an earlier time counts too. */
static bool may_hold(const struct dated *d, const Ringkeep__PurgeSpan *q)
{
    const bool precedes = q->index != 0 ? d->index < q->index || d->time < q->purged_s
                                        : d->time <= q->purged_s + LIMIT_BACKUP_SKEW_S;
    return precedes && d->time + LIMIT_BACKUP_SKEW_S >= q->created_s;
}

/* When the schedule will have displaced a backup that `later` ones follow, or 0 if never. */
static uint64_t displaced_at(const struct backups *b, uint64_t later)
{
    struct backups_overview o;
    const uint64_t every_s = backups_every_h(b->a, b) * HOUR_S, keep = backups_kept(b->a, b);
    backups_overview(b->a, &o);
    if (every_s == 0 || o.key_unproved) { /* retention then keeps a backup of the earlier key */
        return 0;
    }
    const uint64_t next_s = MAX(b->known.scheduled_s + every_s, clock_wall_s(b->a->clock));
    return next_s + (keep > later ? keep - later - 1 : 0) * every_s;
}

enum err backup_holders_serve(struct appliance *a, const Ringkeep__PurgeSpan *q, struct buf *out)
{
    Ringkeep__BackupHolder m = RINGKEEP__BACKUP_HOLDER__INIT;
    char *names[LIMIT_HOLDERS_NAMED];
    uint64_t later = 0;
    bool all_scheduled = true;
    const struct backups *b = a->backups;
    REQUIRE(b != NULL, ERR_BUSY);
    struct dated *files = (void *)b->headers.files.data;
    m.member = wire_text("");
    m.names = names;
    for (size_t i = 0; i < b->headers.files.size / sizeof *files; i++) {
        if (!may_hold(&files[i], q)) {
            later += files[i].scheduled && files[i].index >= q->index && m.count == 0 ? 1 : 0;
            continue;
        }
        all_scheduled = all_scheduled && files[i].scheduled;
        if (m.count++ < LIMIT_HOLDERS_NAMED) {
            names[m.n_names++] = files[i].name;
        }
    }
    m.until_s = m.count > 0 && all_scheduled ? displaced_at(b, later) : 0;
    m.has_until_s = m.until_s != 0;
    if (b->busy || b->scanning) {
        m.unknown = wire_text("is busy with its backup directory");
    } else if (!b->headers.complete) {
        m.unknown = wire_text("cannot list all of its backup directory");
    }
    return message_pack(out, &m, LIMIT_FRAME_ADMIN);
}
