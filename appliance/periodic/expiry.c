/* SPDX-License-Identifier: Apache-2.0 */
/* Searches the deleted objects in passes. The file has the measured time and its checksum. */
#include "appliance/periodic/expiry.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/checksum.h"
#include "base/file.h"
#include "base/log.h"
#include "keyring/store/deleted_space.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define TIME_SIZE 8u

void object_expiry_open(struct object_expiry *x, const char *directory, const struct clock *clock)
{
    uint8_t file[TIME_SIZE + CHECKSUM_SIZE];
    size_t size = 0;
    *x = (struct object_expiry){ .oldest_s = UINT64_MAX };
    (void)snprintf(x->path, sizeof x->path, "%s/key-grace", directory);
    x->counted_ms = clock_boot_ms(clock);
    FD_SCOPED fd = open(x->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (file_read(fd, file, sizeof file, &size) != ERR_OK || size != sizeof file ||
        get_u64(file + TIME_SIZE) != checksum_of(0, bytes_of(file, TIME_SIZE))) {
        log_warn("%s is damaged or unreadable, which delays the purge of deleted keys", x->path);
        return;
    }
    x->measured_ms = get_u64(file);
}

void object_expiry_save(struct object_expiry *x)
{
    uint8_t file[TIME_SIZE + CHECKSUM_SIZE];
    put_u64(file, x->measured_ms);
    put_u64(file + TIME_SIZE, checksum_of(0, bytes_of(file, TIME_SIZE)));
    x->save_ms = x->counted_ms + LIMIT_GRACE_SAVE_MS;
    if (x->measured_ms != 0 && file_replace(x->path, bytes_of(file, sizeof file), 0600) != ERR_OK) {
        log_warn("cannot write %s: %s; a restart will delay the purge of deleted keys", x->path,
                 strerror(errno));
    }
}

struct step {
    struct object_expiry *x;
    const struct store_view *view;
    struct expired_objects *out;
    unsigned examined;
    bool skips; /* the cursor has moved on to the next keyring */
};

static enum err examine(void *arg, struct bytes key, const Ringkeep__DeletedObjectRow *row)
{
    struct step *s = arg;
    struct expired_objects *out = s->out;
    struct deleted_space space;
    const struct bytes id = bytes_of(key.data, ID_SIZE);
    const uint64_t now_s = s->x->measured_ms / 1000u;
    REQUIRE(key.size == DELETED_KEY, ERR_CORRUPT);
    s->x->cursor = rows_key_pair(key, bytes_of(NULL, 0));
    if (s->examined++ == LIMIT_PURGE_BATCH ||
        (out->count > 0 && !id_equal(out->keyring_id, key.data))) {
        return ERR_FULL;
    }
    s->x->oldest_s = MIN(s->x->oldest_s, row->deleted_s);
    /* The objects of a deleted keyring wait until it is recovered, or are erased with it. */
    const bool waits = rows_exist(s->view, STORE_KEYRINGS, id) != ERR_OK;
    if (!waits && row->until_s <= now_s) {
        memcpy(out->keyring_id, key.data, ID_SIZE);
        out->number[out->count++] = rows_get_be64(key.data + ID_SIZE);
        return ERR_OK;
    }
    TRY(deleted_space_get(s->view, id, &space));
    s->skips = waits || now_s < row->deleted_s + space.period_s; /* later objects are younger */
    if (s->skips) {
        s->x->cursor = deleted_key_after(key.data);
        return ERR_FULL;
    }
    return ERR_OK;
}

static void measure(struct object_expiry *x,
                    const struct store_view *view,
                    const struct clock *clock)
{
    const uint64_t passed_ms = clock_boot_ms(clock) - x->counted_ms;
    x->counted_ms += passed_ms;
    if (x->measured_ms == 0) {
        return;
    }
    x->measured_ms = MIN(x->measured_ms + passed_ms, clock_wall_s(clock) * 1000u + 999u);
    if (store_count(view, STORE_DELETED_OBJECTS) == 0) {
        x->measured_ms = x->pass_ms = 0;
        (void)unlink(x->path);
    } else if (x->counted_ms >= x->save_ms) {
        object_expiry_save(x);
    }
}

void object_expiry_step(struct object_expiry *x,
                        const struct store_view *view,
                        const struct clock *clock,
                        struct expired_objects *out)
{
    struct step s = { .x = x, .view = view, .out = out };
    enum err e = ERR_OK;
    out->count = 0;
    measure(x, view, clock);
    if (x->counted_ms < x->pass_ms) {
        return;
    }
    do {
        const struct rows_key from = x->cursor;
        s.skips = false;
        e = query_each_deleted_object_from(view, bytes_of(NULL, 0), rows_key_bytes(&from), examine,
                                           &s);
    } while (s.skips);
    if (e != ERR_OK) {
        return; /* the next step resumes at the cursor */
    }
    if (x->oldest_s != UINT64_MAX) {
        x->measured_ms = MAX(x->measured_ms, x->oldest_s * 1000u);
        x->pass_ms = x->counted_ms + LIMIT_EXPIRY_PASS_MS;
    }
    x->cursor.size = 0;
    x->oldest_s = UINT64_MAX;
}

/* -- purges and drops, which are audited like commands; after a failure, the next pass repeats --
 */

struct purge {
    struct task task;
    struct expired_objects due;
    bool dropped; /* the objects are gone already, and only their record is missing */
    uint8_t longest_lived[ID_SIZE];
    uint8_t id[ID_SIZE];
};

static enum err audit(struct purge *p, unsigned command, enum err result, core_reply_cb cb)
{
    char note[96], hex[2 * ID_SIZE + 1];
    struct core_request q = { .command = command, .number = result };
    if (p->dropped) {
        (void)snprintf(note, sizeof note, "objects=%zu longest_lived=%s", p->due.count,
                       hex_from(bytes_of(p->longest_lived, ID_SIZE), hex));
    } else {
        (void)snprintf(note, sizeof note, "objects=%zu", p->due.count);
    }
    q.section[CORE_IN(AUDIT_ADMIT, command)] =
        bytes_of_text(p->dropped ? "key drop" : "key expiry");
    q.section[CORE_IN(AUDIT_ADMIT, keyring_id)] = bytes_of(p->due.keyring_id, ID_SIZE);
    q.section[CORE_IN(AUDIT_ADMIT, arguments)] = bytes_of_text(note);
    memcpy(q.request_id, p->id, sizeof p->id);
    return task_ask(&p->task, &q, cb, p);
}

static void on_recorded(void *arg, enum err e, const struct core_reply *reply)
{
    (void)e, (void)reply;
    free(arg);
}

/* If it gets no report, the core records an unknown outcome by itself. */
static void on_purged(void *arg, enum err e, const struct outcome *outcome)
{
    struct purge *p = arg;
    (void)e;
    if (outcome != NULL && outcome->error == ERR_OK) {
        p->due.count = outcome->number;
        memcpy(p->longest_lived, outcome->object_ids[0], ID_SIZE);
        log_info("deleted objects %s: %zu",
                 p->dropped ? "dropped to free space for others"
                            : "purged after their grace period",
                 p->due.count);
    }
    task_extend(&p->task, LIMIT_REQUEST_MS);
    if (outcome == NULL || audit(p, CORE_AUDIT_OUTCOME, outcome->error, on_recorded) != ERR_OK) {
        free(p);
    }
}

static enum err propose(struct purge *p)
{
    Ringkeep__ObjectsPurge m = RINGKEEP__OBJECTS_PURGE__INIT;
    Ringkeep__DropsAudited audited = RINGKEEP__DROPS_AUDITED__INIT;
    m.keyring_id = audited.keyring_id = wire_array(p->due.keyring_id, ID_SIZE);
    if (p->dropped) {
        return task_send(&p->task, NULL, RINGKEEP__COMMAND__OP_DROPS_AUDITED, &audited, on_purged,
                         p);
    }
    m.n_numbers = p->due.count;
    m.numbers = p->due.number;
    return task_send(&p->task, NULL, RINGKEEP__COMMAND__OP_OBJECTS_PURGE, &m, on_purged, p);
}

static void on_admitted(void *arg, enum err e, const struct core_reply *reply)
{
    (void)reply;
    if (e != ERR_OK || propose(arg) != ERR_OK) {
        free(arg);
    }
}

static void begin(const struct task *t, const struct purge *found)
{
    struct purge *p = malloc(sizeof *p);
    if (p == NULL) {
        return;
    }
    *p = *found;
    task_begin(&p->task, t->a, LIMIT_REQUEST_MS, p);
    random_fill(t->a->random, p->id, sizeof p->id);
    if (audit(p, CORE_AUDIT_ADMIT, ERR_OK, on_admitted) != ERR_OK) {
        free(p);
    }
}

/* The pause after a pass keeps a keyring that drops keys all day from filling the audit log. */
static enum err find_drops(struct object_expiry *x,
                           const struct store_view *view,
                           struct purge *out)
{
    static const uint8_t lowest[ID_SIZE];
    ROW_SCOPED Ringkeep__DropsRow *row = NULL;
    const struct bytes from =
        x->drops.size > 0 ? rows_key_bytes(&x->drops) : bytes_of(lowest, ID_SIZE);
    struct bytes key, value;
    REQUIRE(x->counted_ms >= x->drops_ms, ERR_NOTFOUND);
    const enum err e = store_seek(view, STORE_DROPS, bytes_of(NULL, 0), from, &key, &value);
    if (e == ERR_NOTFOUND && x->drops.size > 0) {
        x->drops.size = 0;
        x->drops_ms = x->counted_ms + LIMIT_EXPIRY_PASS_MS;
    }
    TRY(e);
    REQUIRE(key.size == ID_SIZE, ERR_CORRUPT);
    x->drops = deleted_key_after(key.data);
    TRY(rows_unpack(STORE_DROPS, value, &row));
    out->dropped = true;
    out->due.count = row->objects;
    memcpy(out->due.keyring_id, key.data, ID_SIZE);
    if (row->object_id.len == ID_SIZE) {
        memcpy(out->longest_lived, row->object_id.data, ID_SIZE);
    }
    return ERR_OK;
}

void object_expiry_round(struct object_expiry *x,
                         const struct task *t,
                         const struct store_view *view,
                         bool leads)
{
    struct purge found = { .dropped = false };
    object_expiry_step(x, view, t->a->clock, &found.due);
    if (leads && found.due.count > 0) {
        begin(t, &found);
    }
    if (leads && find_drops(x, view, &found) == ERR_OK) {
        begin(t, &found);
    }
}
